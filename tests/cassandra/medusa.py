"""Medusa on the nodes of a cluster, as the yardstick of `backup_bench.py`."""

import concurrent.futures
import shlex
import subprocess
from pathlib import Path

from cluster import Cluster
from install import digest, fetch_from_conda, locked, run
from node import Node, NodeFault
from s3 import BUCKET, HOST, REGION, Store

PACKAGE = "cassandra-medusa==0.31.0"
# Medusa refuses any newer Python.
PYTHON = "python=3.12"

# An empty bandwidth means no limit. Medusa's default is one file at a time; rclone's is four.
# The harness's nodetool takes no options for the JVM.
SETTINGS = """\
[cassandra]
config_file = {node.yaml}
start_cmd = service cassandra start
stop_cmd = service cassandra stop
nodetool_flags =
resolve_ip_addresses = False
use_sudo = False

[storage]
storage_provider = s3_compatible
host = {host}
port = {store.port}
secure = False
region = {region}
s3_addressing_style = path
key_file = {key_file}
bucket_name = {bucket}
prefix = medusa
fqdn = {node.address}
transfer_max_bandwidth =
concurrent_transfers = 4
use_sudo_for_restore = False

[monitoring]
monitoring_provider = None
"""


def install_medusa(cache: Path) -> Path:
    """Returns the program, which comes from PyPI at the first call."""
    venv = cache / f"medusa-{digest(PACKAGE, PYTHON)}"
    with locked(cache):
        if not (venv / "complete").is_file():
            print("installing Medusa with pip", flush=True)
            python = fetch_from_conda(cache / f"python-{digest(PYTHON)}", PYTHON, with_dependencies=True) / "python"
            run([python, "-m", "venv", "--clear", venv], cache / "venv.log")
            run([venv / "bin" / "pip", "install", "--quiet", PACKAGE], cache / "pip.log")
            (venv / "complete").touch()
    return venv / "bin" / "medusa"


class Medusa:
    """Has the methods of `BackupCommands` that the benchmark needs. Each logs in to the nodes by SSH."""

    def __init__(self, program: Path, cluster: Cluster, store: Store):
        self.program = program
        self.cluster = cluster
        key_file = store.directory / "medusa-credentials"
        keys = f"aws_access_key_id = {store.access_key}\naws_secret_access_key = {store.secret_key}\n"
        key_file.write_text(f"[default]\n{keys}")
        for node in cluster.nodes:
            text = SETTINGS.format(node=node, store=store, host=HOST, region=REGION, bucket=BUCKET, key_file=key_file)
            (node.directory / "home" / "medusa.ini").write_text(text)

    def call(self, node: Node, *args: str) -> None:
        # boto asks no metadata service, whatever happens to the keys. Each node needs its own
        # marker in TMPDIR.
        variables = ["AWS_EC2_METADATA_DISABLED=true", f"TMPDIR={node.directory}/tmp"]
        settings = node.directory / "home" / "medusa.ini"
        words = ["env", *variables, str(self.program), "--config-file", str(settings), *args]
        ssh = ["ssh", "-F", self.cluster.ssh_config, node.address, shlex.join(words)]
        log = node.directory / "log" / "medusa.log"
        with open(log, "a") as out:
            code = subprocess.call(ssh, stdin=subprocess.DEVNULL, stdout=out, stderr=out, timeout=1200)
        if code != 0:
            raise NodeFault(f"{node}: medusa {args[0]} ended with {code}: {log}")

    def warm_up(self) -> None:
        """Reads Medusa's modules into the page cache."""
        self.call(self.cluster.nodes[0], "list-backups")

    def backup(self, label: str) -> str:
        """Backs up all nodes at the same time, and returns the backup's name."""
        args = ("backup-node", "--backup-name", label, "--mode", "differential")
        with concurrent.futures.ThreadPoolExecutor(len(self.cluster.nodes)) as pool:
            list(pool.map(lambda node: self.call(node, *args), self.cluster.nodes))
        return label

    def restore_node(self, name: str, node: Node) -> None:
        """Returns when Cassandra's process has been started."""
        self.call(node, "restore-node", "--backup-name", name, "--in-place", "--temp-dir", str(node.directory / "tmp"))
