"""A tarball of a few kilobytes that installs like Cassandra's. Its jars stay in the shared cache."""

import shutil
import tarfile
from pathlib import Path

import jvm
from install import Installation
from node import NODETOOL_LOG, SERVER_LOG, Node, yaml_lines

from tests.support.paths import ROOT

HOME = Path("/opt/cassandra")

# Parts of the names of the settings that make a node small and patient.
TUNING = ("_in_mb", "memtable_", "concurrent_", "_threads", "_timeout_", "disk_access_mode")

# A login then costs a millisecond, not a tenth of a second. The prober logs in all the time.
CHEAP_HASHES = "-Dcassandra.auth_bcrypt_gensalt_log2_rounds=4"


def write_tree(installation: Installation, tree: Path) -> None:
    shutil.copytree(ROOT / "tests/lifecycle/files", tree)
    for name in ("home", "lib", "tmp"):
        (tree / name).mkdir()
    node, conf = Node(HOME, "127.0.0.1", "dc1", "rack1"), tree / "conf"
    tuning = {key: value for key, value in node.settings([], 1).items() if any(part in key for part in TUNING)}
    with open(conf / "cassandra.yaml", "a") as yaml:
        yaml.writelines(f"{line}\n" for line in yaml_lines(tuning))
    (conf / "jvm-server.options").write_text(jvm.OPTIONS)
    (conf / "cassandra-env.sh").write_text(jvm.ENVIRONMENT)
    (conf / "server-log.xml").write_text(SERVER_LOG.format(file=HOME / "logs" / "system.log"))
    (conf / "nodetool-log.xml").write_text(NODETOOL_LOG)
    (jar,) = (jar for jar in installation.jars if jar.name.startswith("cassandra-all-"))
    (tree / "lib" / f"apache-cassandra-{installation.version}.jar").symlink_to(jar)
    jvm.write_args(tree / "lib" / "server.args", jvm.server(node, installation, [CHEAP_HASHES]))
    jvm.write_args(tree / "lib" / "nodetool.args", jvm.nodetool(node, installation))


def pack(tree: Path, tarball: Path) -> None:
    """Replaces a directory with a tarball of it."""
    with tarfile.open(tarball, "w:gz", compresslevel=1) as archive:
        archive.add(tree, "apache-cassandra")
    shutil.rmtree(tree)


def write_image(image: Path, has_priority: bool) -> None:
    """Writes the provider's image, which schedules servers as `tests/cassandra/bin/server` does."""
    (image / "etc/default").mkdir(parents=True, exist_ok=True)
    shutil.copy(ROOT / "tests/cassandra/bin/prioritize", image / "etc")
    priority = "/etc/prioritize $$\n" if has_priority else ""
    (image / "etc/default/cassandra").write_text(f"{priority}echo 1000000 >/proc/$$/timerslack_ns\n")
