"""A real S3 server for a cluster, and rclone on the nodes to reach it."""

import contextlib
import shutil
import tempfile
from collections.abc import Iterator
from pathlib import Path

from cluster import Cluster
from install import digest, fetch_from_conda, locked
from node import Node

from tests.support.s3_server import BUCKET, HOST, PACKAGES, REGION, S3Server

__all__ = ["BUCKET", "HOST", "REGION", "Store", "install_programs", "s3_store"]


def install_programs(cache: Path) -> Path:
    """Returns the directory with `weed` and `rclone`, which come from conda-forge at the first call."""
    with locked(cache):
        return fetch_from_conda(cache / f"s3-{digest(*PACKAGES)}", *PACKAGES)


class Store(S3Server):
    def equip(self, node: Node) -> None:
        """Gives the node's logins `rclone`, with this server as the remote `s3`."""
        link, conf = node.directory / "bin" / "rclone", node.directory / "home/.config/rclone/rclone.conf"
        link.unlink(missing_ok=True)
        link.symlink_to(self.programs / "rclone")
        conf.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(self.rclone_conf, conf)


@contextlib.contextmanager
def s3_store(cluster: Cluster) -> Iterator[Store]:
    """Runs a server with an empty bucket for all hosts that the cluster has now. Later ones need `Store.equip`."""
    directory = Path(tempfile.mkdtemp(prefix="s3-", dir=cluster.directory))
    store = Store(directory, install_programs(cluster.installation.cache))
    try:
        store.start()
        for node in cluster.all_nodes:
            store.equip(node)
        yield store
    finally:
        store.stop()
