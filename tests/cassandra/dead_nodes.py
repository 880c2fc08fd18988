"""A real Cassandra that ends at its start."""

import os

from cluster import Cluster, Shape
from quorate import Quorate
from scenarios import RESTART_TIMEOUT, Scenario

CAUSE = "Invalid yaml. Please remove properties [concurent_writes] from your cassandra.yaml"


def failed_start_names_its_cause(cluster: Cluster, quorate: Quorate) -> None:
    """`restart` meets a misspelt key in one node's cassandra.yaml, and has no time limit."""
    first, broken, last = cluster.nodes
    others = (first.pid(), last.pid())
    good = broken.yaml.read_text()
    broken.yaml.write_text(f"{good}\nconcurent_writes: 64\n")
    # The process may have started with so old a file, so the check before the stop only warns.
    os.utime(broken.yaml, (0, 0))
    try:
        with quorate.start("restart", "--seed-host", first.address, "--host", broken.address, "--stable", "2s") as run:
            assert CAUSE in run.until("failed.*Cassandra has exited", RESTART_TIMEOUT), run.tail()
            assert run.ended(RESTART_TIMEOUT) == 1, run.tail()
        assert broken.pid() is None
        explanation = quorate.call("explain", "last", broken.address).stdout
        assert CAUSE in explanation, explanation
    finally:
        broken.yaml.write_text(good)
    # The log still ends with the error when the next start begins.
    with quorate.spawn("continue", [str(quorate.binary), "continue", "last", "--plain", "--retry-failed"]) as retry:
        retry.succeeds(RESTART_TIMEOUT)
    assert broken.serves()
    assert (first.pid(), last.pid()) == others


LONG = [Scenario("failed_start_names_its_cause", failed_start_names_its_cause, Shape())]
