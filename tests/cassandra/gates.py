"""Gates, read from what real nodes tell."""
from __future__ import annotations

import concurrent.futures
import contextlib
import functools
import shutil
from collections.abc import Iterator

from cluster import Cluster
from node import Node
from quorate import WAYS, Quorate
from scenarios import RUN_TIMEOUT, Scenario, make_guarded_keyspace, say

GATES = ("pending-compactions<20", "hints<1", "no-repair", "no-streams", "schema-agreed")

# Of a megabyte, which a throttled node streams in a second.
COPIES = 100


def on_one_node(cluster: Cluster, via: str, *gates: str) -> list[str]:
    return ["--host", cluster.nodes[0].address, "--via", via, "--command", "true", *(f"--gate={g}" for g in gates)]


def all_pass(via: str, cluster: Cluster, quorate: Quorate) -> None:
    make_guarded_keyspace(cluster)
    with quorate.start("run", *on_one_node(cluster, via, *GATES)) as run:
        say(f"quorate run took {run.succeeds(RUN_TIMEOUT):.1f} s")
    run.check_no_fallback()


def give_alone(cluster: Cluster, node: Node, keyspace: str, table: str) -> None:
    """Gives the node its one SSTable of a table many times over, and leaves the others none."""
    copies = node.directory / "tmp" / keyspace / table
    copies.mkdir(parents=True)
    for part in (node.directory / "data" / keyspace).glob(f"{table}-*/*-big-*"):
        version, _, rest = part.name.split("-", 2)
        for number in range(1, COPIES + 1):
            shutil.copy(part, copies / f"{version}-{number}-{rest}")
    cluster.execute(f"TRUNCATE {keyspace}.{table}")
    node.tell("import", "--quick", keyspace, table, str(copies))


def throttle(node: Node, rate: int) -> None:
    """MiB/s for streams of parts of SSTables and of whole ones; 0 is no limit."""
    for kind in ("-m", "-e"):
        node.tell("setstreamthroughput", kind, str(rate))


@contextlib.contextmanager
def repairing(cluster: Cluster, table: str) -> Iterator[None]:
    """The last node repairs a new table, throttled to last minutes, until the `with` ends."""
    node, keyspace = cluster.nodes[-1], make_guarded_keyspace(cluster)
    name = f"{keyspace}.{table}"
    cluster.execute(
        f"CREATE TABLE {name} (id int PRIMARY KEY, filler text) WITH compression = {{'enabled': false}}",
        *(f"INSERT INTO {name} (id, filler) VALUES ({row}, '{'x' * 100_000}')" for row in range(10)),
    )
    node.tell("flush", keyspace, table)
    node.tell("disableautocompaction", keyspace, table)
    give_alone(cluster, node, keyspace, table)
    throttle(node, 1)
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        repair = pool.submit(node.tell, "repair", "--full", keyspace, table, timeout=RUN_TIMEOUT)
        try:
            node.wait_logged(f"Requesting merkle trees for {table}")
            yield
            assert not repair.done(), "the repair ended while it was looked at"
        finally:
            throttle(node, 0)
        repair.result()
    cluster.execute(f"DROP TABLE {name}")


def repair_holds(via: str, cluster: Cluster, quorate: Quorate) -> None:
    with contextlib.ExitStack() as stack:
        with repairing(cluster, f"repaired_{via}"):
            run = stack.enter_context(quorate.start("run", *on_one_node(cluster, via, "no-repair")))
            first = run.until(r"waiting: .*is taking part in a repair|\d work begun", RUN_TIMEOUT)
            started = run.matching(r"\d work begun")
        run.succeeds(RUN_TIMEOUT)
    assert not started, f"it started beside a repair: {run.log}"
    run.check_no_fallback()
    say(f"held: {first}")


LONG = [
    Scenario(f"{name}_by_{via}", functools.partial(test, via))
    for name, test in (("all_gates_pass_on_a_quiet_cluster", all_pass), ("a_repair_holds_a_start", repair_holds))
    for via in WAYS
]
