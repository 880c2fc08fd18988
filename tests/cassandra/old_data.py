"""A node with old or missing data must neither overwrite counters nor bring deleted rows back."""

import contextlib
import subprocess
import time
from collections.abc import Iterator

from cluster import Cluster, Shape
from install import HERE
from node import Node
from oracle import KEYSPACE, Oracle
from quorate import Quorate
from scenarios import Scenario

SHAPE = Shape(own_reads=True)
COUNTERS = f"{KEYSPACE}.counters"
COUNTER_KEYS = 8
GRACE_SECONDS = 30


def select_all(cluster: Cluster, query: str) -> list[str]:
    """Returns the sorted rows of a read at ALL."""
    words = [cluster.installation.python, HERE / "select_rows.py", cluster.cql_access, cluster.nodes[0].address, query]
    return sorted(subprocess.check_output(words, text=True, stdin=subprocess.DEVNULL, timeout=180).splitlines())


class Counters:
    """Counters that all have the same value. Their client uses the first node."""

    def __init__(self, cluster: Cluster):
        cluster.execute(f"CREATE TABLE {COUNTERS} (id int PRIMARY KEY, hits counter)")
        self.cluster = cluster
        self.value = 0

    @contextlib.contextmanager
    def counting(self, amount: int = 1, level: str = "QUORUM") -> Iterator[None]:
        """Counts while the `with` runs, and at least ten times, so that every node leads some writes."""
        cluster = self.cluster
        words = [cluster.installation.python, HERE / "count.py", cluster.cql_access, cluster.nodes[0].address]
        words += [COUNTERS, str(COUNTER_KEYS), str(amount), level, "10"]
        with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as client:
            yield
            rounds, _ = client.communicate(timeout=180)
        assert client.returncode == 0, "a counter write has failed, so the right value is unknown"
        self.value += amount * int(rounds)

    def add_ten_times(self, amount: int) -> None:
        with self.counting(amount, "ALL"):
            pass

    def check(self) -> None:
        """The values are right, also after every node has led writes again."""
        self.cluster.wait_up()
        self.add_ten_times(1)
        found = select_all(self.cluster, f"SELECT id, hits FROM {COUNTERS}")
        assert found == [f"{key} {self.value}" for key in range(COUNTER_KEYS)], f"not all are {self.value}: {found}"


def back_up(cluster: Cluster, quorate: Quorate, node: Node) -> list[str]:
    """Backs up all nodes, and returns the command line that restores this one."""
    directory = cluster.directory / "old-data-store"
    directory.mkdir(exist_ok=True)
    store, earlier = ("--store", f"file://{directory}"), quorate.jobs()
    quorate.perform("backup", *store, "--bandwidth", "off", "--strategy", "all", "--transfers", "3")
    (job,) = quorate.jobs() - earlier
    return ["restore-node", *store, "--tag", f"backup-{job.name}", "--host", node.address, "--yes-through", "install"]


def stop(cluster: Cluster, node: Node) -> None:
    node.service("stop")
    shown = {other.address: "DN" if other is node else "UN" for other in cluster.nodes}
    cluster.wait_shown(shown, [other for other in cluster.nodes if other is not node])


def counters_survive(cluster: Cluster, quorate: Quorate) -> None:
    Oracle(cluster)
    counters, node = Counters(cluster), cluster.nodes[-1]
    counters.add_ten_times(1)
    restore = back_up(cluster, quorate, node)
    counters.add_ten_times(100)
    oracle = Oracle(cluster)
    stop(cluster, node)
    node.wipe()
    refused = quorate.perform(*restore, "--no-repair", code=1)
    assert refused.matching("has counters"), refused.tail()
    with counters.counting():
        quorate.perform(*restore)
    assert node.count_logged("Not joining ring as requested"), "peers could read from the node before its repair"
    counters.check()
    oracle.check()

    # A drain can fail a write that the node leads, so the client begins after the stop.
    node.tell("flush", KEYSPACE)
    stop(cluster, node)
    table = ("--host", node.address, "--keyspace-name", KEYSPACE, "--table", "counters")
    with counters.counting():
        quorate.perform("scrub", *table, "--mode", "delete", "--all-sstables", "--yes-through", "delete")
    counters.check()
    cluster.execute(f"DROP TABLE {COUNTERS}")


def deleted_rows_stay_deleted(cluster: Cluster, quorate: Quorate) -> None:
    oracle, node, table = Oracle(cluster), cluster.nodes[-1], f"{KEYSPACE}.deleted"
    cluster.execute(f"CREATE TABLE {table} (id int PRIMARY KEY)")
    cluster.execute(*(f"INSERT INTO {table} (id) VALUES ({key})" for key in range(50)))
    assert len(select_all(cluster, f"SELECT id FROM {table}")) == 50
    restore = back_up(cluster, quorate, node)
    cluster.execute(f"ALTER TABLE {table} WITH gc_grace_seconds = {GRACE_SECONDS}")
    cluster.execute(*(f"DELETE FROM {table} WHERE id = {key}" for key in range(50)))
    assert not select_all(cluster, f"SELECT id FROM {table}")
    time.sleep(GRACE_SECONDS + 2)
    for other in cluster.nodes:
        other.tell("flush", KEYSPACE)
        other.tell("compact", KEYSPACE, "deleted")
    newer = back_up(cluster, quorate, node)
    stop(cluster, node)
    node.wipe()

    # On a slow machine, the check of the node's downtime would refuse first.
    refused = quorate.perform(*restore, "--allow-long-down", code=1)
    assert refused.matching(f"{GRACE_SECONDS} in {table}"), refused.tail()
    assert node.pid() is None, f"{node} was started"
    quorate.perform(*newer, "--allow-long-down", "--allow-old-backup")
    cluster.wait_up()
    back = select_all(cluster, f"SELECT id FROM {table}")
    assert not back, f"deleted rows are back: {back}"
    oracle.check()
    cluster.execute(f"DROP TABLE {table}")


LONG = [
    Scenario("old_data_overwrites_no_counter", counters_survive, SHAPE),
    Scenario("old_data_brings_no_deleted_row_back", deleted_rows_stay_deleted, SHAPE),
]
