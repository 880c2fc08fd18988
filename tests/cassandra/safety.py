"""Faults that would cost a quorum or data, each provoked on real nodes."""

import contextlib
import json
import os
import re
import shlex
import shutil
import time
from collections.abc import Iterator
from pathlib import Path

from cluster import Cluster, Shape
from cql_logins import login
from events import JSON, pattern
from node import Node
from oracle import KEYSPACE, Oracle
from procedures import SHAPE
from quorate import Quorate, Running
from scenarios import RESTART_TIMEOUT, RUN_TIMEOUT, Scenario, kill_until_seen, make_guarded_keyspace, say

DAY = 24 * 3600


def program(path: Path, text: str) -> str:
    path.write_text(f"#!/bin/sh\n{text}\n")
    path.chmod(0o755)
    return str(path)


def wait_for_file(path: Path, run: Running) -> None:
    while not path.exists():
        assert run.process.poll() is None and time.monotonic() < run.began + RUN_TIMEOUT, run.tail()
        time.sleep(0.05)


def is_drained(node: Node) -> bool:
    return "Mode: NORMAL" not in node.tell("netstats")


def outage_holds_the_drain(cluster: Cluster, quorate: Quorate) -> None:
    """A neighbour dies after the target's first action has begun, and before its drain."""
    make_guarded_keyspace(cluster)
    target, _, neighbour = cluster.nodes
    reached, gate = cluster.directory / "reached", cluster.directory / "gate"
    wrapper = program(
        cluster.directory / "slow-nodetool",
        f"""case " $* " in *" disablebinary "*)
            touch {shlex.quote(str(reached))}
            until [ -e {shlex.quote(str(gate))} ]; do sleep 0.1; done ;;
        esac
        exec nodetool "$@" """,
    )
    before = target.pid()
    with quorate.start("restart", "--host", target.address, "--nodetool", wrapper, "--stable", "2s") as run:
        try:
            wait_for_file(reached, run)
            neighbour.kill()
            run.until(rf"{re.escape(neighbour.address)}.*counts? as unavailable", RUN_TIMEOUT)
        finally:
            gate.touch()
        say(run.until(rf"{re.escape(target.address)} .*waiting.*{re.escape(neighbour.address)}\b", 120))
        assert target.pid() == before and not is_drained(target), f"{target} went down too: {run.tail()}"
        # `cluster.restore` would also restart the target, whose CQL port is closed.
        neighbour.service("start")
        run.succeeds(RESTART_TIMEOUT)
    assert target.pid() not in (None, before), f"{target} was not restarted"


def closed_port_is_noticed(cluster: Cluster, quorate: Quorate) -> None:
    """From 4.0 on, `disablebinary` closes only the connections that have sent STARTUP."""
    make_guarded_keyspace(cluster)
    target, _, neighbour = cluster.nodes
    args = ["--host", target.address, "--via", "cql", "--stable", "20s", "--command", "true"]
    args += login(cluster) if cluster.shape.cql_login else []
    with quorate.start("run", *args, *JSON) as run:
        run.succeeds(RUN_TIMEOUT)
    assert not run.matching(pattern("suspected")), f"a healthy node was suspected: {run.log}"
    with quorate.start("run", *args, *JSON) as run:
        run.until(pattern("healthy"), RUN_TIMEOUT)
        try:
            neighbour.tell("disablebinary")
            # A peer's event could name the node too; the closed connection has to.
            line = run.until(rf'{pattern("suspected")}.*"{re.escape(neighbour.address)}".*(closed|refuse)', 15)
            say(json.dumps(json.loads(line)["suspects"]))
        finally:
            neighbour.tell("enablebinary")
            run.ended(RUN_TIMEOUT)


def backdate(node: Node, seconds: float) -> None:
    then = time.time() - seconds
    for path in [*node.directory.glob("commitlog/*"), *node.directory.glob("log/*")]:
        os.utime(path, (then, then))


def long_dead_node_is_refused(cluster: Cluster, quorate: Quorate) -> None:
    keyspace, dead = make_guarded_keyspace(cluster), cluster.nodes[-1]
    cluster.execute(f"CREATE TABLE {keyspace}.brief (k int PRIMARY KEY) WITH gc_grace_seconds = {2 * DAY}")
    kill_until_seen(cluster, dead)
    backdate(dead, 3 * DAY + 60)
    refused = quorate.perform("restart", "--host", dead.address, code=3)
    for text in ("down for 3 days", f"{keyspace}.brief", "--allow-long-down"):
        assert refused.matching(re.escape(text)), f"no {text!r}: {refused.tail()}"
    assert dead.pid() is None, f"{dead} was started"
    backdate(dead, DAY)
    started = quorate.perform("restart", "--host", dead.address)
    assert started.matching("needs a repair") and dead.serves(), started.tail()
    cluster.execute(f"DROP TABLE {keyspace}.brief")


def wrong_service_drains_nothing(cluster: Cluster, quorate: Quorate) -> None:
    node = cluster.nodes[-1]
    before, service = node.pid(), ("--service", "no-such-program {verb} cassandra")
    refused = quorate.perform("restart", "--host", node.address, *service, code=3)
    assert refused.matching("no-such-program"), refused.tail()
    assert node.pid() == before and node.serves() and not is_drained(node), f"{node} was touched"
    doctor = quorate.look("doctor", *service, code=1)
    assert "no-such-program" in doctor.stdout, doctor.stdout


def idle_stop_is_reported_and_corrected(cluster: Cluster, quorate: Quorate) -> None:
    """The service command ends with 0 and stops nothing, as for a server that was started by hand."""
    node, jobs = cluster.nodes[-1], quorate.jobs()
    before = node.pid()
    failed = quorate.perform("restart", "--host", node.address, "--service", "true {verb}", code=1)
    assert failed.matching("still runs"), failed.tail()
    (job,) = quorate.jobs() - jobs
    quorate.call("continue", job.name, "--retry-failed", "--service", "service cassandra {verb}")
    assert node.pid() not in (None, before) and node.serves(), f"{node} was not restarted"


@contextlib.contextmanager
def without_second_disk(yaml: Path) -> Iterator[None]:
    text = yaml.read_text()
    yaml.write_text("".join(line for line in text.splitlines(keepends=True) if '/data2"' not in line))
    try:
        assert yaml.read_text() != text
        yield
    finally:
        yaml.write_text(text)


def half_a_backup_fails(cluster: Cluster, quorate: Quorate) -> None:
    """The yaml that the backup reads names one of the two data directories that the server uses."""
    Oracle(cluster)
    # The test of `flatten` leaves the last node with one directory.
    node, store = cluster.nodes[0], cluster.directory / "half-store"
    node.settle(KEYSPACE)
    there = f'{shlex.quote(str(store))}/"$REMOTE_DIR"'
    args = ("--host", node.address, "--upload", f'mkdir -p {there} && cp -R "$LOCAL_DIR/." {there}')
    snapshots = node.snapshots()
    with without_second_disk(node.yaml):
        stale = shutil.copytree(node.yaml.parent, node.directory / "stale-conf")
        edited = quorate.perform("backup", *args, code=1)
    assert edited.matching("is incomplete"), edited.tail()
    unused = quorate.perform("backup", *args, "--conf-dir", str(stale), code=1)
    assert unused.matching("no running Cassandra uses"), unused.tail()
    assert not store.exists() and node.snapshots() == snapshots, "files were stored, or a snapshot was left"


def backup_runs_beside_a_dead_node(cluster: Cluster, quorate: Quorate) -> None:
    Oracle(cluster)
    *live, dead = cluster.nodes
    store, snapshots = cluster.directory / "partial-store", [node.snapshots() for node in live]
    there = f'{shlex.quote(str(store))}/"$REMOTE_DIR"'
    kill_until_seen(cluster, dead)
    run = quorate.perform("backup", "--upload", f'mkdir -p {there} && cp -R "$LOCAL_DIR/." {there}', code=1)
    assert dead.address in run.tail(), run.tail()
    assert len(list(store.glob("**/files.txt"))) == len(live), f"the store has {list(store.glob('*/*'))}"
    assert [node.snapshots() for node in live] == snapshots, "snapshots were left"


LONG = [
    Scenario("safety_outage_holds_the_drain", outage_holds_the_drain, SHAPE),
    Scenario("safety_closed_cql_port_is_noticed", closed_port_is_noticed, SHAPE),
    Scenario("safety_wrong_service_drains_nothing", wrong_service_drains_nothing, SHAPE),
    Scenario("safety_idle_stop_is_reported_and_corrected", idle_stop_is_reported_and_corrected, SHAPE),
    Scenario("safety_half_a_backup_fails", half_a_backup_fails, SHAPE),
    Scenario("safety_backup_runs_beside_a_dead_node", backup_runs_beside_a_dead_node, SHAPE),
    Scenario("safety_long_dead_node_is_refused", long_dead_node_is_refused, SHAPE),
    Scenario("safety_closed_cql_port_is_noticed_with_a_login", closed_port_is_noticed, Shape(cql_login=True)),
]
