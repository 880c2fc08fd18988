"""A decommission and a join that are interrupted after one of their stream sessions has finished.

Each node has one token. The fourth exchanges all rows of the oracles with the first node, in a short session. Its
session with the second node carries one large partition, and is throttled.
"""

import concurrent.futures
import os
import time

from cluster import Cluster
from node import STORAGE_PORT, Node
from oracle import Oracle
from quorate import JOB_TIMEOUT, Quorate
from ring_commands import SHAPES, fresh_host
from scenarios import Scenario

# The fourth node's primary range ends here, and has the key 3.
TOKEN = 9_100_000_000_000_000_000
# Members ignore an address for two ring delays after they have dropped it.
QUARANTINE_SECONDS = 10


def create_keyspaces(cluster: Cluster) -> None:
    """Creates a keyspace with one replica, and a partition that streams for half a minute at 1 Mbit/s."""
    create = "CREATE KEYSPACE IF NOT EXISTS {} WITH replication = {}"
    insert = "INSERT INTO ballast.blobs (id, part, value) VALUES ({}, {}, 0x{})"
    cluster.execute(
        create.format("single", {"class": "NetworkTopologyStrategy", "dc1": 1}),
        create.format("ballast", {"class": "SimpleStrategy", "replication_factor": 2}),
        "CREATE TABLE IF NOT EXISTS ballast.blobs (id int, part int, value blob, PRIMARY KEY (id, part))",
        # With keys of other ranges, the SSTable is not sent as a whole, which has another throttle.
        *(insert.format(key, 0, "00") for key in (1, 6)),
    )
    for first in range(0, 80, 10):
        cluster.execute(*(insert.format(3, part, os.urandom(50_000).hex()) for part in range(first, first + 10)))


def write_rows(cluster: Cluster) -> list[Oracle]:
    """Gives every row a new value, with three replicas and with one."""
    return [Oracle(cluster), Oracle(cluster, "single")]


def kill_after_first_session(cluster: Cluster, node: Node) -> None:
    short, long = (f"{peer}:{STORAGE_PORT} is complete" for peer in cluster.nodes[:2])
    node.wait_logged(short)
    node.tell("flush", "system")
    node.kill()
    assert not node.count_logged(long), f"the throttled session of {node} has finished too"


def throttled_leaver(cluster: Cluster) -> Node:
    leaver = cluster.add_spare(cluster.nodes[0])
    settings = leaver.yaml.read_text().replace("auto_bootstrap: true", "auto_bootstrap: false")
    leaver.yaml.write_text(f"{settings}initial_token: {TOKEN + len(cluster.all_nodes)}\n")
    cluster.nodes.append(leaver)
    cluster.restore()
    create_keyspaces(cluster)
    write_rows(cluster)
    leaver.tell("setstreamthroughput", "1")
    return leaver


def shrink_flags(leaver: Node) -> list[str]:
    return ["--node", leaver.address, "--keep-seeds", "--disk-margin", "0", "--yes-through", "leave"]


def second_shrink(cluster: Cluster, quorate: Quorate) -> None:
    leaver = throttled_leaver(cluster)
    with quorate.start("shrink", "--seed-host", cluster.nodes[0].address, *shrink_flags(leaver)) as run:
        kill_after_first_session(cluster, leaver)
        assert run.ended(JOB_TIMEOUT) == 1, run.tail()
    cluster.restore()
    quorate.call("cancel", "last")
    for node in cluster.nodes:
        node.tell("cleanup")
    oracles = write_rows(cluster)
    run = quorate.perform("shrink", *shrink_flags(leaver))
    cluster.nodes.remove(leaver)
    for oracle in oracles:
        oracle.check()
    assert run.matching("cleared system.transferred_ranges_v2"), run.tail()


def shrink_without_cql(cluster: Cluster, quorate: Quorate) -> None:
    """The first decommission is by hand. The operator follows the advice of the refusal."""
    leaver = throttled_leaver(cluster)
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        pool.submit(leaver.nodetool, "decommission", "--force")
        kill_after_first_session(cluster, leaver)
    cluster.restore()
    oracles, flags = write_rows(cluster), [*shrink_flags(leaver), "--via", "nodetool"]
    statements = ["TRUNCATE system.transferred_ranges", "TRUNCATE system.transferred_ranges_v2"]
    refused = quorate.perform("shrink", *flags, code=1)
    assert refused.matching("; ".join(statements)), refused.tail()
    cluster.execute(*statements)
    quorate.perform("shrink", *flags)
    cluster.nodes.remove(leaver)
    for oracle in oracles:
        oracle.check()


def restarted_join(cluster: Cluster, quorate: Quorate) -> None:
    """quorate does not run during the restart, as between two of the probes of a long join."""
    create_keyspaces(cluster)
    write_rows(cluster)
    first, second = cluster.nodes[:2]
    second.tell("setstreamthroughput", "1")
    new, jobs = fresh_host(cluster, first), quorate.jobs()
    script = cluster.directory / "set-token"
    script.write_text(f'#!/bin/sh\necho "initial_token: {TOKEN}" >>"$CONF_DIR/cassandra.yaml"\n')
    flags = ["--new-host", f"{new} rack={new.rack}", "--config-script", str(script), "--keep-seeds"]
    with quorate.start("grow", "--seed-host", first.address, "--stable", "2s", *flags) as run:
        while not new.count_logged("JOINING: sleeping"):
            assert run.process.poll() is None and time.monotonic() < run.began + JOB_TIMEOUT, run.tail()
            time.sleep(0.1)
        run.kill()
    kill_after_first_session(cluster, new)
    cluster.wait_up()
    oracles = write_rows(cluster)
    second.tell("setstreamthroughput", "0")
    time.sleep(QUARANTINE_SECONDS)
    cluster.nodes.append(new)
    cluster.restore()
    (job,) = quorate.jobs() - jobs
    run = quorate.go_on(job)
    for oracle in oracles:
        oracle.check()
    assert run.matching("streamed all ranges again") and run.matching("cleaned up"), run.tail()


LONG = [
    Scenario(f"second_try_{name}", test, SHAPES[version]._replace(tokens=1, even_tokens=True, waits_for_peers=False))
    for name, test, version in (
        ("of_shrink_keeps_all_rows", second_shrink, "5.0.4"),
        ("of_shrink_is_refused_without_cql", shrink_without_cql, "5.0.4"),
        ("of_a_join_keeps_all_rows", restarted_join, "4.1.9"),
    )
]
