"""A cluster with its ledger and its operator."""

import contextlib
import shutil
import time
from collections.abc import Iterator
from pathlib import Path

from install import Installation
from node import Node
from ring_commands import fresh_host
from scenarios import say
from shape import Shape

from tests.ledger.console import Console
from tests.ledger.fault_cluster import LOGIN, WRITE_TIMEOUT_SECONDS, FaultCluster, link_cut
from tests.ledger.placement import Placement
from tests.ledger.tables import KEYSPACE, SINGLE_KEYSPACE, IndexedTable, MapTable, Table
from tests.ledger.workload import Ledger
from tests.support import native
from tests.support.paths import QUORATE
from tests.support.waits import wait_for


def schema_version(node: Node) -> str:
    with native.connect(node.address, LOGIN) as connection:
        return connection.execute("SELECT JSON schema_version FROM system.local")[0]["schema_version"]


class Testbed:
    # It is no class of tests.
    __test__ = False

    def __init__(self, cluster: FaultCluster, seed: int) -> None:
        self.cluster = cluster
        self.seed = seed
        self.console = Console(QUORATE, cluster)
        # The data center of the clients.
        self.data_center = cluster.nodes[0].data_center
        self.ledger = Ledger(cluster.tables, LOGIN, self.client_addresses, seed)
        self.is_intact = True

    @property
    def nodes(self) -> list[Node]:
        """The live members, as of the last finished operation."""
        return self.cluster.nodes

    def client_addresses(self) -> list[str]:
        """Clients use any node that opens its port, as they would with an old list of contact points."""
        return [node.address for node in self.cluster.all_nodes if node.data_center == self.data_center]

    def access_flags(self) -> list[str]:
        password = f"file:{self.file('password', LOGIN[1])}"
        return ["-F", str(self.cluster.ssh_config), "--cql-username", LOGIN[0], "--cql-password-from", password]

    def file(self, name: str, text: str) -> Path:
        path = self.cluster.directory / name
        path.touch(mode=0o600)
        path.write_text(f"{text}\n")
        return path

    def execute(self, *statements: str) -> None:
        """Returns once the schemas agree. Until then, nodes acknowledge writes to a table that is being dropped."""
        with native.connect(self.nodes[0].address, LOGIN, timeout=120) as connection:
            for statement in statements:
                connection.execute(statement, native.ALL)
        wait_for("the schemas to agree", lambda: len({schema_version(node) for node in self.nodes}) == 1)

    def start_over(self, tables: list[Table], statements: list[str]) -> None:
        """Drops the ledger's keyspaces, and begins a new ledger of the tables that these statements create."""
        drops = [f"DROP KEYSPACE IF EXISTS {keyspace}" for keyspace in (KEYSPACE, SINGLE_KEYSPACE)]
        self.execute(*drops, *statements)
        self.ledger = Ledger(tables, LOGIN, self.client_addresses, self.seed)

    def placement(self) -> Placement:
        return Placement.read(self.nodes[0], self.ledger.tables)

    def new_host(self, data_center: str | None = None) -> Node:
        host = fresh_host(self.cluster, self.nodes[0])
        host.data_center = data_center or self.data_center
        return host

    def lose(self, node: Node) -> None:
        """Stops a member and deletes its data. After SIGKILL, the others would take longer to notice."""
        node.service("stop")
        node.wipe()
        self.nodes.remove(node)
        self.cluster.wait_shown({other.address: "UN" for other in self.nodes} | {node.address: "DN"}, self.nodes[:1])

    def leave_writes_on_two_replicas(self, one: Node, other: Node) -> None:
        """Writes through two nodes that do not reach each other. Only such writes show a lost replica."""
        plain = (Table, MapTable, IndexedTable)
        tables = [table for table in self.ledger.tables if type(table) in plain and table.keyspace == KEYSPACE]
        with link_cut(one, other):
            self.ledger.fill(40, tables, through=[one.address, other.address])
            # A replica drops the writes that arrive later than this.
            time.sleep(WRITE_TIMEOUT_SECONDS)


@contextlib.contextmanager
def new_testbed(
    installation: Installation,
    size: int,
    seed: int,
    upgrades: tuple[str, ...] = (),
    is_empty: bool = False,
    name: str = Shape().name,
) -> Iterator[Testbed]:
    """Yields a new cluster, with some data unless it is to be empty. Its logs stay if a trial has failed."""
    cluster = FaultCluster(installation, size, seed, upgrades, is_empty, name)
    say(f"{time.strftime('%H:%M:%S')} {size} nodes of {installation.version} in {cluster.directory}")
    with cluster:
        bed = Testbed(cluster, seed)
        if not is_empty:
            cluster.add_ballast()
            bed.ledger.fill(80)
        bed.console.save_cluster(*bed.access_flags())
        yield bed
    if bed.is_intact:
        shutil.rmtree(cluster.directory)
