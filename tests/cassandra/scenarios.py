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
from events import JSON, seconds_out
from node import Node, NodeFault
from nodetool_calls import Calls, counted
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

JMX_RECHECK_SECONDS = 20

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


def restart_by_hand(cluster: Cluster) -> list[float]:
    """A careful person's rolling restart; gives the seconds of each node, from drain to UN everywhere."""
    times = []
    wanted = {node.address: "UN" for node in cluster.nodes}
    for node in cluster.nodes:
        began = time.monotonic()
        drained = node.nodetool("drain")
        if drained.returncode != 0:
            raise NodeFault(f"{node}: drain: {drained.stderr}")
        at_drained = time.monotonic()
        node.service("stop")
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


class Restart(NamedTuple):
    run: Running
    seconds: float
    traffic: Traffic
    calls: Calls

    @property
    def reading_jvms(self) -> int:
        return self.calls.other_than("disablebinary", "drain")


def restart_under_load(name: str, cluster: Cluster, quorate: Quorate, rate: int, *flags: str) -> Restart:
    """Restarts every node and checks what that cost the clients."""
    with Traffic(cluster, name, rate=rate) as traffic, Watch(cluster.nodes) as watch, counted(cluster) as calls:
        with quorate.start("restart", "--seed-host", cluster.nodes[0].address, *flags, *JSON) as run:
            seconds = run.succeeds(RESTART_TIMEOUT)
    say(f"quorate restart took {seconds:.1f} s and {calls}: {watch}")
    run.check_no_fallback()
    assert calls["drain"] == len(cluster.nodes), f"not one drain for each node: {calls}"
    watch.check_one_restart_each()
    traffic.check_goodbyes_alone(seconds)
    cluster.wait_up()
    return Restart(run, seconds, traffic, calls)


def restart_costs_nothing(cluster: Cluster, quorate: Quorate) -> None:
    with no_write_lost(cluster), stress_without_failure(cluster, quorate):
        # Beside `stress`, the full rate would leave nodetool almost no processor time.
        restart = restart_under_load("restart", cluster, quorate, RATE // 3)
    # A wait for a slow start asks nodetool too, in case the port has changed.
    allowed = len(cluster.nodes) + sum(seconds // JMX_RECHECK_SECONDS for seconds in seconds_out(restart.run))
    assert restart.reading_jvms <= allowed, f"more than {allowed:.0f} JVMs for reads: {restart.calls}"


def restart_without_jmx(via: str, cluster: Cluster, quorate: Quorate) -> None:
    restart = restart_under_load(f"restart-{via}", cluster, quorate, RATE, "--via", via, "--jmx", "off")
    assert restart.calls["status"] >= len(cluster.nodes), f"nodetool did not poll the ring: {restart.calls}"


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
    Scenario("restart_by_cql_costs_no_request", functools.partial(restart_without_jmx, "auto")),
    Scenario("restart_by_nodetool_costs_no_request", functools.partial(restart_without_jmx, "nodetool")),
    Scenario("a_restart_that_was_killed_goes_on", killed_restart_goes_on),
    Scenario("a_dead_node_holds_the_others", dead_node_holds_others, LEDGER_SHAPE),
    Scenario("restart_brings_a_dead_node_back", restart_revives),
]
