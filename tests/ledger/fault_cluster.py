"""A cluster on loopback whose links can be cut and whose disks can fill. It needs namespaces of its own."""

import contextlib
import random
import re
import shutil
import subprocess
from collections.abc import Iterator

import warm_nodetool
from cluster import Cluster
from install import Installation
from node import CQL_SUPERUSER, STORAGE_PORT, Node
from shape import Shape

from tests.ledger import tables
from tests.support import native
from tests.support.processes import run
from tests.support.waits import wait_for

LOGIN = ("ledger", "Vb7nQ4xTe2")
WRITE_TIMEOUT_SECONDS = 4
DISKS, DISK_SIZE = ("data", "commitlog"), "4G"
FIRST_GROUP = 61_000
FLAGS = (
    "-Dcassandra.auth_bcrypt_gensalt_log2_rounds=4",
    # A node that serves before gossip has settled would not know of a join, and send it no writes.
    "-Dcassandra.skip_wait_for_gossip_to_settle=-1",
    "-Dcassandra.gossip_settle_min_wait_ms=1000",
    # A fault outlasts the time after which members drop a silent joining node.
    "-Dcassandra.failed_bootstrap_timeout_ms=10000",
    # Otherwise a thread wakes every 2 ms to read the clock.
    "-Dcassandra.approximate_time_precision_ms=50",
)
SETTINGS = {
    # An acknowledged write is on disk, so that SIGKILL loses none.
    "commitlog_sync": "batch",
    "write_request_timeout_in_ms": WRITE_TIMEOUT_SECONDS * 1000,
    "stream_throughput_outbound": "256KiB/s",
    "entire_sstable_stream_throughput_outbound": "256KiB/s",
    # As in the stock cassandra.yaml.
    "disk_failure_policy": "stop",
}
BALLAST = f"{tables.KEYSPACE}.ballast"
# The bytes of each row. Sessions take turns at the throttle, with one file or 64 KiB each. So the
# partition 0 needs more such pieces than another session has files.
BALLAST_SIZES = {(0, row): 500_000 for row in range(10)} | {(partition, 0): 40_000 for partition in range(1, 41)}


class FaultCluster(Cluster):
    """Nodes in one rack, so that each streams with several others. Their data directories are mount points."""

    def __init__(
        self, installation: Installation, size: int, seed: int, upgrades: tuple[str, ...], is_empty: bool, name: str
    ) -> None:
        self.dice = random.Random(seed)
        self.has_hints = False
        self.ballast = {key: random.randbytes(size) for key, size in BALLAST_SIZES.items()}
        self.tables = [] if is_empty else tables.all_tables(installation.version, has_logins=True)
        shape = Shape(size, version=installation.version, upgrades=upgrades, leaving_seconds=5, waits_for_peers=False)
        super().__init__(installation, shape._replace(name=name, cql_login=True, own_reads=True, views=True), FLAGS)

    def node_settings(self, node: Node, bootstrap: bool) -> dict[str, object]:
        settings = super().node_settings(node, bootstrap) | SETTINGS
        # Hints can hide writes that an operation has left behind.
        settings["hinted_handoff_enabled"] = self.has_hints
        del settings["commitlog_sync_period_in_ms"]
        if not bootstrap:
            tokens = (self.dice.randrange(-(2**63) + 1, 2**63) for _ in range(self.shape.tokens))
            settings["initial_token"] = ",".join(map(str, tokens))
        return settings

    def write_node(self, node: Node, bootstrap: bool) -> None:
        node.rack = "rack1"
        super().write_node(node, bootstrap)
        warm_nodetool.equip(node, self.releases)
        (node.directory / "group").write_text(str(group_of(node)))
        for disk in DISKS:
            run("mount", "--mkdir", "-t", "tmpfs", "-o", f"size={DISK_SIZE},mode=755", "tmpfs", node.directory / disk)

    def make_roles(self) -> None:
        """Also creates the schema, which is quickest while the first node is alone."""
        first = self.nodes[0]
        first.wait_logged("Created default superuser role")
        replication = {"class": "NetworkTopologyStrategy", first.data_center: 3}
        with native.connect(first.address, CQL_SUPERUSER, timeout=120) as connection:
            role, password = LOGIN
            connection.execute(f"CREATE ROLE {role} WITH SUPERUSER = true AND LOGIN = true AND PASSWORD = '{password}'")
            ballast = f"CREATE TABLE {BALLAST} (p int, c int, v blob, PRIMARY KEY (p, c)) {tables.OPTIONS}"
            for statement in [*tables.schema(self.tables, first.data_center), ballast] if self.tables else []:
                connection.execute(statement)
            # On every node at first, since the others join without streaming.
            everywhere = replication | {first.data_center: len(self.nodes)}
            connection.execute(f"ALTER KEYSPACE system_auth WITH replication = {everywhere}")

    def set_hints(self, are_on: bool) -> None:
        """Also holds for the nodes that start later."""
        if are_on != self.has_hints:
            self.has_hints = are_on
            for node in self.nodes:
                node.tell("enablehandoff" if are_on else "disablehandoff")
                text = re.sub(r"(?<=hinted_handoff_enabled: )\w+", str(are_on).lower(), node.yaml.read_text())
                node.yaml.write_text(text)

    def add_ballast(self) -> None:
        """Writes partitions of different sizes, so that stream sessions last, and end at different times."""
        first = self.nodes[0]
        with native.connect(first.address, LOGIN, timeout=120) as connection:
            replication = {"class": "NetworkTopologyStrategy", first.data_center: 3}
            connection.execute(f"ALTER KEYSPACE system_auth WITH replication = {replication}")

            def insert(statement: str) -> bool:
                with contextlib.suppress(native.CqlError):
                    return not connection.execute(statement, native.ALL)
                return False

            for key, value in self.ballast.items():
                statement = f"INSERT INTO {BALLAST} (p, c, v) VALUES ({key[0]}, {key[1]}, 0x{value.hex()})"
                wait_for("all nodes to have the schema", lambda statement=statement: insert(statement))

    def check_ballast(self) -> None:
        """It has most of the streamed bytes, so a fault most likely strikes one of its files."""
        for node in self.nodes:
            with native.connect(node.address, LOGIN) as connection:
                for key, value in self.ballast.items():
                    query = f"SELECT v FROM {BALLAST} WHERE p = {key[0]} AND c = {key[1]}"
                    rows = connection.raw_rows(query, native.LOCAL_ONE)
                    assert rows == [[value]], f"{BALLAST} {key} is missing or wrong through {node}"

    def down(self) -> None:
        super().down()
        for node in self.all_nodes:
            run("umount", "--lazy", *(node.directory / disk for disk in DISKS))


def allow_many_streams(node: Node) -> None:
    """From its next start, the node can receive all tables at once, with a buffer of 2 MiB for each file."""
    (node.yaml.parent / "cassandra-env.sh").write_text('JVM_OPTS="$JVM_OPTS -XX:MaxDirectMemorySize=768M"\n')


def group_of(node: Node) -> int:
    return FIRST_GROUP + int(node.address.rpartition(".")[2])


@contextlib.contextmanager
def link_cut(one: Node, other: Node, allows_new_connections: bool = False) -> Iterator[None]:
    """Drops the packets between two servers. Clients, SSH and nodetool still reach both."""
    ports = f"tcp dport {STORAGE_PORT}"
    if allows_new_connections:
        connections = run("ss", "-Htn", "state", "established", f"dport = :{STORAGE_PORT}").splitlines()
        open_ports = {line.split()[2].rpartition(":")[2] for line in connections}
        ports += f" tcp sport {{ {', '.join(open_ports)} }}"
    rules = [
        f"meta skgid {group_of(source)} ip daddr {target} {ports} drop"
        for source, target in ((one, other), (other, one))
    ]
    lines = ["table ip cut {", "chain out {", "type filter hook output priority 0", *rules, "}", "}", ""]
    subprocess.run(["nft", "--file", "-"], input="\n".join(lines), text=True, check=True)
    try:
        yield
    finally:
        run("nft", "delete", "table", "ip", "cut")


@contextlib.contextmanager
def disk_full(node: Node) -> Iterator[None]:
    """Shrinks the data disk to what it holds."""
    disk = node.directory / "data"

    def resize(size: object) -> bool:
        words = ["mount", "-o", f"remount,size={size}", disk]
        return subprocess.run(words, capture_output=True, check=False).returncode == 0

    # It fails if Cassandra has just written more. The size 0 would mean no limit.
    wait_for(f"{disk} to be full", lambda: resize(shutil.disk_usage(disk).used or 1), 10)
    try:
        yield
    finally:
        assert resize(DISK_SIZE), f"cannot enlarge {disk}"
