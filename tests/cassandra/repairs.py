"""`repair` with 256 tokens: joined ranges, incremental segments, retries and tables that are left out."""

import re
import time

from cluster import Cluster, Shape
from oracle import KEYSPACE, TABLE
from procedures import repairs_begun, write_past_the_last_node
from quorate import Quorate
from scenarios import RUN_TIMEOUT, Scenario

SHAPE = Shape(tokens=256, own_reads=True)

FAST = ("--intensity", "1")


def joined_ranges_bring_missed_writes(cluster: Cluster, quorate: Quorate) -> None:
    oracle = write_past_the_last_node(cluster)
    twcs = {"class": "TimeWindowCompactionStrategy"}
    cluster.execute(f"CREATE TABLE {KEYSPACE}.events (id int PRIMARY KEY) WITH compaction = {twcs}")
    earlier = repairs_begun(cluster)
    run = quorate.perform("repair", "--keyspace-name", KEYSPACE, "--skip-twcs", "--in-dc", "dc1", *FAST)
    oracle.check()
    assert repairs_begun(cluster) == earlier + 1, f"768 ranges with equal replicas took several repairs: {run.log}"
    assert run.matching("leaving out tables of oracle: events"), run.tail()
    run = quorate.perform("repair", "--keyspace-name", KEYSPACE, "--skip-twcs", "--via", "nodetool", *FAST)
    assert run.matching("leaving out tables of oracle: events"), run.tail()
    logs = "".join(node.log.read_text() for node in cluster.nodes)
    tables = re.findall(r"ColumnFamilies: \[(.*?)]", logs)
    assert tables == ["rows", "rows"], tables


def incremental_segments_mark_all_data(cluster: Cluster, quorate: Quorate) -> None:
    oracle = write_past_the_last_node(cluster)
    earlier = repairs_begun(cluster)
    quorate.perform("repair", *TABLE, "--incremental", "--segments", "2", *FAST)
    oracle.check()
    assert repairs_begun(cluster) == earlier + 6
    for node in cluster.nodes:
        # Cassandra marks the SSTables of a finished session in the background.
        until = time.monotonic() + RUN_TIMEOUT
        while "Percent repaired: 100.0" not in (stats := node.tell("tablestats", f"{KEYSPACE}.rows")):
            assert time.monotonic() < until, f"{node} has unrepaired data: {stats}"


def retry_keeps_finished_segments(cluster: Cluster, quorate: Quorate) -> None:
    oracle, lagging = write_past_the_last_node(cluster), cluster.nodes[-1]
    jobs, earlier = quorate.jobs(), repairs_begun(cluster)
    # The pauses leave time to stop a node between two segments.
    args = ("--segments", "2", "--intensity", "0.5", "--max-wait", "1s")
    with quorate.start("repair", "--seed-host", cluster.nodes[0].address, *TABLE, *args) as run:
        while repairs_begun(cluster) < earlier + 3:
            assert run.process.poll() is None and time.monotonic() < run.began + RUN_TIMEOUT, run.tail()
            time.sleep(0.02)
        lagging.service("stop")
        assert run.ended(RUN_TIMEOUT) == 1, run.tail()
    cluster.restore()
    assert oracle.missing_on(lagging) > 0, "the first try has repaired everything"
    (job,), earlier = quorate.jobs() - jobs, repairs_begun(cluster)
    quorate.call("continue", job.name, "--retry-failed")
    oracle.check()
    # Each node divides what it has left like the whole, so two finished segments of six stay
    # finished.
    assert 0 < repairs_begun(cluster) - earlier <= 4


LONG = [
    Scenario("repair_joins_256_ranges_and_skips_twcs", joined_ranges_bring_missed_writes, SHAPE),
    Scenario("repair_retry_keeps_finished_segments", retry_keeps_finished_segments, SHAPE),
    Scenario("repair_incremental_segments_mark_all_data", incremental_segments_mark_all_data, SHAPE),
]
