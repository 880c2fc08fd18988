"""How soon a job knows that a node is gone, and how soon it goes on after one is back."""
from __future__ import annotations

import functools
import json
import os
import re
import signal
import time

from cluster import Cluster, Shape
from events import JSON, beyond_stable, pattern, spread, when
from quorate import Quorate
from scenarios import RUN_TIMEOUT, Scenario, make_guarded_keyspace, say

REPEATS = 3
STEPS = 50

# Longer than noticing takes. Without CQL, rounds go on for all that time.
STABLE = {"cql": "15s", "nodetool": "60s"}


def seconds_until_known(via: str, blow: signal.Signals, cluster: Cluster, quorate: Quorate) -> float:
    """A node that is no target gets the signal, in the stable time of a job's first node."""
    *targets, victim = cluster.of("dc1")
    args = ["--via", via, "--stable", STABLE[via], "--command", "true"]
    args += [word for node in targets for word in ("--host", node.address)]
    knows = rf'{pattern("suspected", "looked")}.*"{re.escape(victim.address)}"'
    with quorate.start("run", *args, *JSON) as run:
        run.until(pattern("healthy"), RUN_TIMEOUT)
        try:
            assert not run.matching(knows), f"{victim} is well: {run.matching(knows)}"
            pid, began = victim.pid(), time.time()
            os.kill(pid, blow)
            known = json.loads(run.until(knows, RUN_TIMEOUT))
        finally:
            # A job that ends in order leaves no lease to the next test.
            run.interrupt()
            if blow == signal.SIGSTOP:
                os.kill(victim.pid(), signal.SIGCONT)
            else:
                victim.kill()
            cluster.restore()
            code = run.ended(RUN_TIMEOUT)
    assert code == 4, f"stopped on request it ends with {code}: {run.tail()}"
    assert known["event"] == ("suspected" if via == "cql" else "looked"), f"--via {via} learnt it by {known}"
    run.check_no_fallback()
    say(f"after {when(known) - began:.3f} s: {known.get('suspects') or known['not_up']}")
    return when(known) - began


def is_noticed(via: str, blow: signal.Signals, repeats: int, cluster: Cluster, quorate: Quorate) -> None:
    make_guarded_keyspace(cluster)
    seconds = [seconds_until_known(via, blow, cluster, quorate) for _ in range(repeats)]
    say(f"FIGURES {blow.name} to the guard's knowing --via {via}: {spread(seconds)}")


def starts_follow_health(cluster: Cluster, quorate: Quorate) -> None:
    make_guarded_keyspace(cluster)
    args = ["--seed-host", cluster.nodes[0].address, "--via", "cql", "--stable", "1s", "--command", "true"]
    steps: list[float] = []
    while len(steps) < STEPS:
        with quorate.start("run", *args, *JSON) as run:
            run.succeeds(RUN_TIMEOUT)
        run.check_no_fallback()
        more = beyond_stable(run)
        assert len(more) == len(cluster.nodes) - 1, f"{len(more)} steps: {run.log}"
        steps += more
    say(f"FIGURES healthy to the next start, beyond --stable: {spread(steps)}")


SHORT = [Scenario("a_killed_node_is_suspected_between_rounds", functools.partial(is_noticed, "cql", signal.SIGKILL, 1))]
LONG = [
    # On six nodes: of three, with one out and one dead, too few observers are left for a round.
    *(
        Scenario(name, functools.partial(is_noticed, via, blow, REPEATS), Shape(data_centers=2))
        for name, via, blow in (
            ("kills_are_noticed_by_cql", "cql", signal.SIGKILL),
            ("kills_are_noticed_by_nodetool", "nodetool", signal.SIGKILL),
            ("freezes_are_noticed_by_cql", "cql", signal.SIGSTOP),
        )
    ),
    Scenario("fifty_starts_each_follow_a_healthy_node", starts_follow_health),
]
