"""JMX and nodetool give the same answers on every release line. The tests of a line run in order, on one cluster.

The first node is a stock one, at 127.0.0.1:7199. The second serves JMX at its own address and wants a password. So
every new session for the second node meets the wrong Cassandra first.
"""

import contextlib
import dataclasses
import os
import re
import signal
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest
import warm_nodetool
from cluster import Cluster, Shape
from install import ALL_VERSIONS, DEFAULT_CACHE, Installation, install
from jmx_reader import QUICK_READS, Reader, driver, open_reader
from jmx_server import JMX_PORT, LOOPBACK, JmxServer
from node import CQL_SUPERUSER, Node
from quorate import INSTEAD_OF_JMX
from tls import Authority

from tests.support import native
from tests.support.network import enter_network_namespace
from tests.support.waits import wait_for

SHAPE = Shape(racks=1, stock_jmx=True, slow_streams=True, waits_for_peers=False, leaving_seconds=15)
OTHER_PORT = 7299
# Before 4.0, nodetool does not print these factors, so the operator gives them.
FACTORS = {"shop": 2, "system_auth": 1, "system_distributed": 3, "system_traces": 2}
TABLE_DEFINITION = "(id int PRIMARY KEY, filler text) WITH compression = {'enabled': false}"


@dataclasses.dataclass
class Pair:
    cluster: Cluster
    first: Node
    second: Node
    reader: Reader

    def is_before(self, *release: int) -> bool:
        return tuple(map(int, self.cluster.shape.version.partition("-")[0].split("."))) < release

    def set_jmx(self, node: Node, server: JmxServer) -> None:
        """Takes effect at the node's next start."""
        node.jmx = server
        node.write_command_lines(self.cluster.releases, self.cluster.flags)
        warm_nodetool.equip(node, self.cluster.releases)

    def wait_for_second(self, status: str | None) -> None:
        """Compares the first node's view until it shows the second one like this."""

        def is_shown() -> bool:
            members = self.reader.agreed(self.first, "poll_ring_members").value
            return bool(members) and members.get(self.second.address, [None])[0] == status

        wait_for(f"{self.second} to be {status}", is_shown, 120)

    def check_fallback(self, node: Node, advice: str, **settings: object) -> None:
        """With these settings, nodetool answers after one warning. If JMX is required, the read fails."""
        with open_reader(self.cluster, **settings) as reader:
            expected = reader.ask("nodetool", node, "own_state")
            assert expected.value, expected
            for _ in range(2):
                answer = reader.ask("jmx", node, "own_state")
                assert answer == expected and answer.jvms
            (warning,) = reader.warnings
            assert INSTEAD_OF_JMX in warning and advice in warning
        with open_reader(self.cluster, required=True, **settings) as reader:
            answer = reader.ask("jmx", node, "ring_members")
            assert answer.error not in (None, "Stopped", "Starting") and advice in answer.message


def insert_rows(node: Node, table: str, ids: range, row_bytes: int) -> None:
    with native.connect(node.address, CQL_SUPERUSER) as client:
        for row in ids:
            client.execute(f"INSERT INTO {table} (id, filler) VALUES ({row}, '{'x' * row_bytes}')")


def write_rows(cluster: Cluster) -> None:
    """Writes so much that a slow stream takes two minutes."""
    with native.connect(cluster.nodes[0].address, CQL_SUPERUSER) as client:
        client.execute("CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2}")
        client.execute(f"CREATE TABLE shop.rows {TABLE_DEFINITION}")
    insert_rows(cluster.nodes[0], "shop.rows", range(150), 100_000)


@pytest.fixture(scope="session")
def installations(request: pytest.FixtureRequest) -> dict[str, Installation]:
    """Fetches and builds what the chosen tests need, and then leaves the machine's network."""
    driver()
    versions = {test.callspec.params["pair"] for test in request.session.items}
    installed = {version: install(DEFAULT_CACHE, version) for version in versions}
    enter_network_namespace()
    return installed


@pytest.fixture(scope="module", params=ALL_VERSIONS)
def pair(request: pytest.FixtureRequest, installations: dict[str, Installation]) -> Iterator[Pair]:
    cluster = Cluster(installations[request.param], SHAPE._replace(version=request.param))
    (first,), failures = cluster.nodes, request.session.testsfailed
    print(f"logs, kept after a failure: {cluster.directory}")
    warm_nodetool.equip(first, cluster.releases)
    given = {name: {"Simple": {"all": factor, "transient": 0}} for name, factor in FACTORS.items()}
    with cluster:
        second = cluster.add_spare(first)
        (second.directory / "conf/cassandra-rackdc.properties").write_text("dc=dc1\nrack=rack2\n")
        with open_reader(cluster, replication=given if request.param.startswith("3.") else {}) as reader:
            pair = Pair(cluster, first, second, reader)
            pair.set_jmx(second, JmxServer(login=True))
            write_rows(cluster)
            yield pair
    if request.session.testsfailed == failures:
        cluster.remove()


@pytest.fixture(autouse=True)
def both_ways_agree(pair: Pair) -> Iterator[None]:
    yield
    pair.reader.check()


@contextlib.contextmanager
def frozen(node: Node) -> Iterator[None]:
    os.kill(node.pid(), signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(node.pid(), signal.SIGCONT)


def test_stock_node(pair: Pair) -> None:
    values = pair.reader.values(pair.first)
    assert values["mode"] == "NORMAL" and values["own_state"]["serving"]
    with open_reader(pair.cluster, user=None, required=True) as reader:
        assert reader.ask("jmx", pair.first, "own_state").value == values["own_state"]


def test_pending_compactions(pair: Pair) -> None:
    """Each MiB above four in level 0 counts as a task, even while compaction is off."""
    leveled = "{'class': 'LeveledCompactionStrategy', 'sstable_size_in_mb': 1, 'enabled': false}"
    with native.connect(pair.first.address, CQL_SUPERUSER) as client:
        client.execute(f"CREATE TABLE shop.backlog {TABLE_DEFINITION} AND compaction = {leveled}")
        insert_rows(pair.first, "shop.backlog", range(60), 100_000)
        pair.first.tell("flush", "shop", "backlog")
        assert pair.reader.agreed(pair.first, "gauge_compactions").value >= 2
        client.execute("DROP TABLE shop.backlog")


def test_sshd_refuses_tunnels(pair: Pair) -> None:
    sshd = pair.cluster.sshd(pair.first)
    try:
        sshd.allow_forwarding(False)
        pair.check_fallback(pair.first, "AllowTcpForwarding")
        if not pair.is_before(3, 11):
            sshd.allow_forwarding(True, f"{LOOPBACK}:{JMX_PORT}")
            pair.check_fallback(pair.first, "rmi.port")
    finally:
        sshd.allow_forwarding(True)


def test_stopped_node_is_not_taken_for_its_neighbour(pair: Pair) -> None:
    assert {answer.error for answer in pair.reader.compare(pair.second).values()} == {"Stopped"}


def test_join(pair: Pair) -> None:
    pair.cluster.nodes.append(pair.second)
    pair.second.service("start")
    pair.wait_for_second("UJ")
    pair.second.wait_logged("Prepare completed")
    assert pair.reader.values(pair.first)["streams"] == ["Bootstrap"]
    # 5.0.4 registers its beans only after the join.
    streams = pair.reader.compare(pair.second)["streams"]
    assert streams.value == ["Bootstrap"] or (pair.cluster.shape.version, streams.error) == ("5.0.4", "Starting")
    pair.first.tell("setstreamthroughput", "200")
    pair.wait_for_second("UN")


def test_two_nodes_on_one_machine(pair: Pair) -> None:
    pair.cluster.wait_up()
    assert len({pair.reader.values(node)["own_state"]["host_id"] for node in pair.cluster.nodes}) == 2


def test_wrong_password(pair: Pair) -> None:
    for settings in ({"password": "wrong"}, {"user": None}):
        with open_reader(pair.cluster, **settings) as reader:
            answer = reader.ask("jmx", pair.second, "own_state")
            assert answer == reader.ask("nodetool", pair.second, "own_state") and "--jmx-" in answer.message


def test_freeze(pair: Pair) -> None:
    with open_reader(pair.cluster, timeout=3) as impatient:
        assert impatient.agreed(pair.second, "own_state").value
        with frozen(pair.second):
            # The first read has an open session, and the second needs a new one.
            for read in ("poll_own_state", "ring_members"):
                assert impatient.agreed(pair.second, read).error not in (None, "Stopped", "Starting")
            pair.wait_for_second("DN")
            # Hints for the next test. At this rate, their delivery takes five minutes.
            pair.first.tell("sethintedhandoffthrottlekb", "1")
            insert_rows(pair.first, "shop.rows", range(1000, 1300), 1000)
            pair.reader.values(pair.first)
        pair.wait_for_second("UN")
        assert impatient.agreed(pair.second, "own_state").value
        impatient.check()


def test_hints(pair: Pair) -> None:
    """A file of hints counts while it is delivered. From 4.1, it also counts while it waits."""

    def hints_beside(deliveries: int) -> int:
        # Only the column of active tasks counts: before 4.0, an active task is also pending.
        row = rf"HintsDispatcher +{deliveries} "
        wait_for(f"{deliveries} deliveries of hints", lambda: re.search(row, pair.first.nodetool("tpstats").stdout), 90)
        return pair.reader.agreed(pair.first, "gauge_hints").value

    try:
        assert hints_beside(deliveries=1) > 0
    finally:
        pair.first.tell("pausehandoff")
    waiting = hints_beside(deliveries=0)
    assert (waiting == 0) if pair.is_before(4, 1) else (waiting > 0)
    pair.first.tell("truncatehints")


def test_drain(pair: Pair) -> None:
    pair.first.tell("disablebinary")
    state = pair.reader.agreed(pair.first, "own_state").value
    assert not state["serving"] and state["generation"]
    pair.first.tell("drain")
    values = pair.reader.values(pair.first, (*QUICK_READS, "schema_versions"))
    assert values["mode"] == "DRAINED"
    assert values["own_state"]["generation"] == (state["generation"] if pair.is_before(3, 11) else 0)
    assert pair.reader.compare(pair.second)["ring_members"].value[pair.first.address][0] == "DN"


def test_stop_and_start(pair: Pair) -> None:
    """The node comes back with another second port."""
    assert pair.reader.agreed(pair.first, "poll_own_state").value
    pair.first.service("stop")
    answer = pair.reader.agreed(pair.first, "poll_own_state")
    assert (answer.error, answer.jvms) == ("Stopped", 0)
    assert {answer.error for answer in pair.reader.compare(pair.first).values()} == {"Stopped"}
    pair.first.service("start")
    errors, deadline = set(), time.monotonic() + 240
    while not pair.first.serves():
        assert pair.first.pid() and time.monotonic() < deadline
        errors.add(pair.reader.agreed(pair.first, "poll_own_state").error)
        time.sleep(0.2)
    assert "Starting" in errors and errors <= {"Stopped", "Starting", None}
    pair.cluster.wait_up()
    assert pair.reader.values(pair.first)["own_state"]["generation"]


def test_leave(pair: Pair) -> None:
    if not pair.is_before(6):
        # Without a ring delay, only a slow stream keeps the node leaving.
        with native.connect(pair.first.address, CQL_SUPERUSER) as client:
            client.execute("ALTER KEYSPACE shop WITH replication = {'class':'SimpleStrategy', 'replication_factor':1}")
        pair.second.tell("setstreamthroughput", "1")
    with ThreadPoolExecutor(1) as pool:
        leaving = pool.submit(pair.second.tell, "decommission", *([] if pair.is_before(4) else ["--force"]))
        pair.wait_for_second("UL")
        assert pair.reader.compare(pair.second)["mode"].value == "LEAVING"
        pair.reader.compare(pair.first)
        pair.second.tell("setstreamthroughput", "200")
        pair.wait_for_second(None)
        leaving.result()
    assert pair.reader.compare(pair.second, QUICK_READS)["mode"].value == "DECOMMISSIONED"
    pair.reader.values(pair.first, QUICK_READS)


def test_tls_on_another_port(pair: Pair) -> None:
    """Cassandra's own server encrypts its registry too. 3.0 has none, and uses the JVM's agent."""
    cluster, node = pair.cluster, pair.first
    pair.second.kill()
    node.service("stop")
    tls = Authority(cluster.directory / "tls", cluster.installation.java)
    kind = "agent" if pair.is_before(3, 11) else "remote"
    pair.set_jmx(node, JmxServer(kind, OTHER_PORT, login=True, stores=tls.jmx_stores(node)))
    node.service("start")
    cluster.wait_serving([node])
    with open_reader(cluster, port=OTHER_PORT, ca=tls.ca, cert=tls.client_certificate, key=tls.client_key) as reader:
        reader.values(node, (*QUICK_READS, "schema_versions"))
        reader.check()
    pair.check_fallback(node, "--jmx-port")
    pair.check_fallback(node, "--jmx-ca", port=OTHER_PORT)
    pair.check_fallback(node, "--jmx-cert", port=OTHER_PORT, ca=tls.ca)
