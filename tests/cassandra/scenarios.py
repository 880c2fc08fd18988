"""What must hold on a real cluster. Each scenario finds all nodes up and says so by ending without an exception."""
from __future__ import annotations

import concurrent.futures
import functools
import os
import re
import subprocess
import time
from collections.abc import Callable
from typing import NamedTuple

from cluster import Cluster, Shape
from events import JSON, beyond_stable, events, spread
from node import Node, NodeFault
from quorate import Quorate, Running
from stress import stress_without_failure
from traffic import RATE, Traffic
from watch import Watch

from tests.ledger.beside import no_write_lost

# Generous: the machine may be busy with something else. What is slow shows in the times that are
# printed.
RUN_TIMEOUT = 600
RESTART_TIMEOUT = 1200

# Processes that make a machine busy. A round of quorate's brings four to each of two cores.
BUSY_PER_CORE = 25

LEDGER_SHAPE = Shape(own_reads=True, views=True)


class Scenario(NamedTuple):
    """A name that says what holds, what tries it, and on what."""

    name: str
    run: Callable[[Cluster, Quorate], None]
    shape: Shape = Shape()


def say(text: str) -> None:
    print(f"    {text}", flush=True)


def make_guarded_keyspace(cluster: Cluster) -> str:
    """Makes three nodes each other's neighbours, without a load; gives the keyspace's name."""
    replication = {"class": "NetworkTopologyStrategy", "dc1": 3}
    cluster.execute(f"CREATE KEYSPACE IF NOT EXISTS guarded WITH replication = {replication}")
    return "guarded"


def both_stopped_costs_requests(cluster: Cluster, _: Quorate) -> None:
    """Without this, a load that never fails proves nothing."""
    victims = cluster.nodes[1:]
    with Traffic(cluster, "two-stopped") as traffic:
        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            list(pool.map(lambda node: node.service("stop"), victims))
        time.sleep(3)
    for node in victims:
        node.service("start")
    cluster.wait_up()
    for name in ("retrying", "plain"):
        report = traffic.report[name]
        assert report["failed"] > 0, f"two of three replicas were stopped and no {name} request failed"
        assert report["succeeded"] > 0, f"no {name} request succeeded before"


def busy_machine_costs_nothing(cluster: Cluster, _: Quorate) -> None:
    """Without this, a request that fails may be the machine's fault. A node that has just started suffers most."""
    fresh, seconds = cluster.nodes[-1], 20
    fresh.service("restart")
    cluster.wait_up()
    with Traffic(cluster, "busy") as traffic:
        # Each in a session of its own, as a nodetool is that came over SSH.
        words = ["timeout", str(seconds), "sh", "-c", "while :; do :; done"]
        count = BUSY_PER_CORE * len(os.sched_getaffinity(0))
        for process in [subprocess.Popen(words, start_new_session=True) for _ in range(count)]:
            process.wait()
    traffic.check_unharmed(seconds)


def run_reaches_all(cluster: Cluster, quorate: Quorate) -> None:
    before = quorate.jobs()
    with Traffic(cluster, "run") as traffic, Watch(cluster.nodes) as watch:
        with quorate.start("run", "--seed-host", cluster.nodes[0].address, "--command", "nodetool version") as run:
            seconds = run.succeeds(RUN_TIMEOUT)
    say(f"quorate run took {seconds:.1f} s")
    (job,) = quorate.jobs() - before
    for node in cluster.nodes:
        out = (job / node.address / "out").read_text()
        version = cluster.installation.version
        assert re.search(rf"^ReleaseVersion: {re.escape(version)}$", out, re.M), f"{node}: it printed {out!r}"
    traffic.check_unharmed(seconds)
    watch.check_nothing_happened()


def restart_by_hand(cluster: Cluster, *, same_steps: bool = False) -> list[float]:
    """A careful person's rolling restart; gives the seconds of each node, from drain to UN everywhere.

    `same_steps` adds quorate's other calls of nodetool. It reads the ring and then polls all nodes, which counts for
    the first node. For each node it closes the clients' connections, and verifies the stop.
    """
    times = []
    wanted = {node.address: "UN" for node in cluster.nodes}
    for node in cluster.nodes:
        began = time.monotonic()
        if same_steps and node is cluster.nodes[0]:
            node.tell("status")
            with concurrent.futures.ThreadPoolExecutor() as pool:
                polls = [pool.submit(node.tell, "info"), *(pool.submit(it.tell, "status") for it in cluster.nodes)]
            for poll in polls:
                poll.result()
        if same_steps:
            node.tell("disablebinary", "--force")
        drained = node.nodetool("drain")
        if drained.returncode != 0:
            raise NodeFault(f"{node}: drain: {drained.stderr}")
        at_drained = time.monotonic()
        node.service("stop")
        if same_steps:
            assert node.nodetool("info").returncode != 0, f"{node} still answers after its stop"
        at_stopped = time.monotonic()
        node.service("start")
        cluster.wait_serving([node])
        cluster.wait_shown(wanted, cluster.nodes)
        times.append(time.monotonic() - began)
        say(
            f"by hand {node}: drain {at_drained - began:.1f} s, stop {at_stopped - at_drained:.1f} s, "
            f"start to UN {time.monotonic() - at_stopped:.1f} s"
        )
    return times


def restart_under_load(via: str, cluster: Cluster, quorate: Quorate, rate: int) -> tuple[Running, float, Traffic]:
    """Restarts every node and checks what that cost. Returns the run, its seconds and its load."""
    with Traffic(cluster, f"restart-{via}", rate=rate) as traffic, Watch(cluster.nodes) as watch:
        with quorate.start("restart", "--seed-host", cluster.nodes[0].address, "--via", via, *JSON) as run:
            seconds = run.succeeds(RESTART_TIMEOUT)
    say(f"quorate restart: {watch}")
    run.check_no_fallback()
    watch.check_one_restart_each()
    traffic.check_goodbyes_alone(seconds)
    cluster.wait_up()
    return run, seconds, traffic


def restart_costs_nothing(cluster: Cluster, quorate: Quorate) -> None:
    with no_write_lost(cluster), stress_without_failure(cluster, quorate):
        # Beside `stress`, the full rate would leave nodetool almost no processor time.
        restart_under_load("auto", cluster, quorate, RATE // 3)


def restart_beside_one_by_hand(via: str, cluster: Cluster, quorate: Quorate) -> None:
    # Under the same load, or the comparison would flatter the hand.
    with Traffic(cluster, f"restart-by-hand-{via}") as by_hand:
        floor = sum(restart_by_hand(cluster))
    run, seconds, traffic = restart_under_load(via, cluster, quorate, RATE)
    say(f"quorate restart took {seconds:.1f} s, by hand {floor:.1f} s: ratio {seconds / floor:.2f}")
    say(f"FIGURES quorate {seconds:.0f} s, ratio {seconds / floor:.2f}, {traffic.figures()}")
    say(f"FIGURES by hand {floor:.0f} s, {by_hand.figures()}")
    stable = events(run, "created")[0]["policy"]["stable_ms"] / 1000
    net = seconds - stable * len(cluster.nodes)
    say(f"FIGURES --via {via} {net:.1f} s without the stable time: {net / floor:.2f} times by hand")
    if via == "auto":
        with Traffic(cluster, "restart-by-hand-same-steps") as same_traffic:
            same = sum(restart_by_hand(cluster, same_steps=True))
        say(f"FIGURES by hand with the same steps {same:.1f} s: quorate takes {net / same:.2f} times that")
        say(f"FIGURES by hand with the same steps, {same_traffic.figures()}")
    say(f"FIGURES healthy to the next start, beyond --stable: {spread(beyond_stable(run))}")


def killed_restart_goes_on(cluster: Cluster, quorate: Quorate) -> None:
    """quorate is gone while a node is stopped: nobody starts it, until the job goes on."""
    before = quorate.jobs()
    with Traffic(cluster, "killed") as traffic, Watch(cluster.nodes) as watch:
        began = time.monotonic()
        with quorate.start("restart", "--seed-host", cluster.nodes[0].address) as run:
            stopping = run.until(r"\S+ stopping$", RESTART_TIMEOUT)
            stopped = next(node for node in cluster.nodes if f" {node.address} " in stopping)
            # The line comes before the action, which a quorate that is gone wouldn't send any more.
            while stopped.pid() is not None:
                time.sleep(0.01)
            run.kill()
        wanted = {node.address: "DN" if node is stopped else "UN" for node in cluster.nodes}
        cluster.wait_shown(wanted, [node for node in cluster.nodes if node is not stopped])
        time.sleep(10)
        assert stopped.pid() is None, f"{stopped} was started by somebody"
        (job,) = quorate.jobs() - before
        run = quorate.go_on(job)
        seconds = time.monotonic() - began
        goes_on = run.matching(rf"{re.escape(stopped.address)}: continuing where it was interrupted")
        assert goes_on, run.tail()
    say(f"killed while {stopped} was stopped; continued, all took {seconds:.1f} s")
    watch.check_one_restart_each()
    traffic.check_goodbyes_alone(seconds)
    cluster.wait_up()


def kill_until_seen(cluster: Cluster, dead: Node) -> None:
    """kill -9, and wait until the others show it down."""
    dead.kill()
    wanted = {node.address: "DN" if node is dead else "UN" for node in cluster.nodes}
    cluster.wait_shown(wanted, [node for node in cluster.nodes if node is not dead])


def dead_node_holds_others(cluster: Cluster, quorate: Quorate) -> None:
    target, _, dead = cluster.nodes
    make_guarded_keyspace(cluster)
    kill_until_seen(cluster, dead)
    before = quorate.jobs()
    with quorate.start("run", "--host", target.address, "--command", "echo ran") as run:
        held = run.until(rf"{re.escape(target.address)} waiting: .*{re.escape(dead.address)}\b", RUN_TIMEOUT)
        say(f"held: {held}")
        # Long enough for further looks at the cluster, of which none may let it through.
        time.sleep(10)
        run.interrupt()
        code = run.ended(120)
    assert code == 4, f"stopped on request it ends with {code}: {run.tail()}"
    ran = [out for job in quorate.jobs() - before for out in job.glob("*/out") if "ran" in out.read_text()]
    assert not ran, f"it ran all the same: {ran}"
    started = run.matching(rf"{re.escape(target.address)} work begun")
    assert not started, f"it was started all the same: {started}"


def restart_revives(cluster: Cluster, quorate: Quorate) -> None:
    dead = cluster.nodes[2]
    kill_until_seen(cluster, dead)
    others = cluster.nodes[:2]
    with Traffic(cluster, "revive", connected=2) as traffic, Watch(others) as watch:
        with quorate.start("restart", "--seed-host", others[0].address, "--host", dead.address) as run:
            seconds = run.succeeds(RESTART_TIMEOUT)
        # Its end says that the node is back: no waiting here.
        shown = [node.statuses() for node in cluster.nodes]
    say(f"quorate restart of the dead node took {seconds:.1f} s")
    wanted = {node.address: "UN" for node in cluster.nodes}
    assert all(statuses == wanted for statuses in shown), f"quorate had ended and the nodes showed {shown}"
    watch.check_nothing_happened()
    traffic.check_unharmed(seconds)


SCENARIOS = [
    Scenario("two_nodes_stopped_at_once_cost_requests", both_stopped_costs_requests),
    Scenario("a_busy_machine_costs_no_request", busy_machine_costs_nothing),
    Scenario("run_reaches_every_node_and_costs_no_request", run_reaches_all),
    Scenario("restart_takes_one_node_at_a_time_and_costs_no_request", restart_costs_nothing, LEDGER_SHAPE),
    Scenario("restart_by_cql_costs_no_request", functools.partial(restart_beside_one_by_hand, "auto")),
    Scenario("restart_by_nodetool_costs_no_request", functools.partial(restart_beside_one_by_hand, "nodetool")),
    Scenario("a_restart_that_was_killed_goes_on", killed_restart_goes_on),
    Scenario("a_dead_node_holds_the_others", dead_node_holds_others, LEDGER_SHAPE),
    Scenario("restart_brings_a_dead_node_back", restart_revives),
]
