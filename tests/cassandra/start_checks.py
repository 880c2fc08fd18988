"""The checks before a stop and a start, judged by the rows and requests that they save.

Where quorate allows a harmful step, a test goes on as the operator would, so that its failure
shows the harm. It looks at exit codes and messages only afterwards.
"""

import contextlib
import json
import re
import shlex
import shutil
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from cluster import Cluster, Shape
from emergencies import check_matches, operator_of, wait_shown_down
from node import Node, NodeFault
from old_data import GRACE_SECONDS, select_all
from oracle import RATE, ROWS, Oracle
from quorate import JOB_TIMEOUT, Quorate, Running
from safety import is_drained, program, wait_for_file
from scenarios import RUN_TIMEOUT, Scenario, say
from traffic import Traffic

SHAPE = Shape(name="start checks", own_reads=True, second_disk=True)
REFUSED = 3
DELETED_ROWS = 50
MARKED = "in maintenance until"


def start(quorate: Quorate, line: str, *args: str) -> Running:
    """Starts the words of `line` and then `args` on the saved cluster."""
    operator_of(quorate)
    words = [str(quorate.binary), *line.split(), *args]
    return quorate.spawn(words[1], words if words[1] == "continue" else [*words, "-c", "prod"])


def attempt(quorate: Quorate, line: str, *args: str) -> Running:
    """Runs a command to its end, whatever its exit code."""
    with start(quorate, line, *args) as run:
        run.ended(JOB_TIMEOUT)
    return run


def check_ended(run: Running, code: int, *patterns: str) -> None:
    assert run.process.returncode == code, f"exit code {run.process.returncode}: {run.tail()}"
    check_matches("\n".join(run.lines), *patterns)


def succeed(quorate: Quorate, line: str, *args: str) -> Running:
    run = attempt(quorate, line, *args)
    check_ended(run, 0)
    return run


def wait_until(has_happened: Callable[[], bool], what: str) -> None:
    deadline = time.monotonic() + RUN_TIMEOUT
    while not has_happened():
        assert time.monotonic() < deadline, f"timed out waiting until {what}"
        time.sleep(0.05)


def is_marked(quorate: Quorate, node: Node) -> bool:
    return bool(attempt(quorate, f"node show {node}").matching(MARKED))


def write_to_disks(cluster: Cluster, keyspace: str) -> Oracle:
    """Writes rows, and flushes them into both data directories of each node that serves."""
    oracle = Oracle(cluster, keyspace)
    for node in filter(Node.serves, cluster.nodes):
        node.tell("flush", keyspace)
    return oracle


@contextlib.contextmanager
def unmarked_after_failure(quorate: Quorate, node: Node) -> Iterator[None]:
    """Keeps the mark of a failed test from failing the later ones."""
    try:
        yield
    except (AssertionError, NodeFault):
        quorate.cluster.restore()
        attempt(quorate, f"node start {node} --allow-long-down")
        raise


@contextlib.contextmanager
def second_disk_removed(node: Node) -> Iterator[Path]:
    """Moves the second data directory away and yields its path. Afterwards it is back."""
    disk = node.directory / "data2"
    removed = disk.rename(node.directory / "removed-disk")
    try:
        yield disk
    finally:
        if node.serves():
            node.kill()
        if disk.is_dir():
            shutil.rmtree(disk)
        disk.unlink(missing_ok=True)
        removed.rename(disk)


def healthy_nodes_get_no_warning(cluster: Cluster, quorate: Quorate) -> None:
    oracle, node = Oracle(cluster, "healthy"), cluster.nodes[-1]
    with unmarked_after_failure(quorate, node):
        lines = ("restart", f"node stop {node}", f"node start {node}", f"node stop {node}")
        runs = [succeed(quorate, line) for line in lines]
        # This time it starts by itself, as at a boot.
        cluster.restore()
        # Afterwards, no SSTable is older than that start.
        node.tell("compact")
        runs.append(succeed(quorate, f"node start {node}"))
    for run in runs:
        # The harness leaves `system_auth` with one replica.
        warnings = run.matching("warning: (?!system_auth has too few replicas)")
        assert not warnings, f"{warnings} ({run.log})"
    assert not is_marked(quorate, node), f"{node} is still marked"
    oracle.check()


def misspelt_key_stops_nothing(cluster: Cluster, quorate: Quorate) -> None:
    node, before = cluster.nodes[1], [node.pid() for node in cluster.nodes]
    good = node.yaml.read_text()
    node.yaml.write_text(f"{good}\nconcurent_writes: 64\n")
    try:
        restart = attempt(quorate, "restart")
    finally:
        node.yaml.write_text(good)
    assert [node.pid() for node in cluster.nodes] == before, f"a node was stopped: {restart.tail()}"
    assert node.serves() and not is_drained(node), f"{node} was drained: {restart.tail()}"
    check_ended(restart, REFUSED, f"{node}.*concurent_writes")


def write_without(cluster: Cluster, absent: Node, keyspace: str) -> Oracle:
    """Writes rows at QUORUM that one node misses, and gets no hints for."""
    # The table is created while all nodes are up. The later values are new.
    Oracle(cluster, keyspace)
    with contextlib.ExitStack() as stack:
        for other in (node for node in cluster.nodes if node is not absent):
            other.tell("disablehandoff")
            stack.callback(other.tell, "enablehandoff")
        absent.service("stop")
        wait_shown_down(cluster, absent)
        oracle = write_to_disks(cluster, keyspace)
    cluster.restore()
    oracle.check_lost_on([absent])
    return oracle


def check_quorum_without(quorate: Quorate, oracle: Oracle, stopped: Node) -> None:
    """Stops a node for maintenance. A read at QUORUM must then find every row on the others."""
    cluster = oracle.cluster
    cluster.wait_up()
    succeed(quorate, f"node stop {stopped}")
    with unmarked_after_failure(quorate, stopped):
        others = [node for node in cluster.nodes if node is not stopped]
        found = ROWS - max(json.loads(oracle.call("read", others))["LOCAL_QUORUM"].values())
    succeed(quorate, f"node start {stopped}")
    say(f"a read at QUORUM finds {found} of {ROWS} rows")
    assert found == ROWS, f"a read at QUORUM finds {found} of {ROWS} rows"


def empty_disk_costs_no_row(cluster: Cluster, quorate: Quorate) -> None:
    """A disk fails under `disk_failure_policy: stop`, and an empty one takes its place."""
    first, behind, node = cluster.nodes
    node.yaml.write_text(f"{node.yaml.read_text()}\ndisk_failure_policy: stop\n")
    node.service("restart")
    cluster.wait_up()
    oracle = write_without(cluster, behind, "swapped")
    Oracle(cluster, "unflushed")
    pid = node.pid()
    with second_disk_removed(node) as disk:
        # Permissions do not stop root, but nobody can write below a plain file.
        disk.touch()
        node.nodetool("flush", "unflushed")
        wait_shown_down(cluster, node)
        assert node.pid() == pid, f"the JVM of {node} has ended"
        disk.unlink()
        disk.mkdir()
        shown = attempt(quorate, f"node show {node}")
        dry_run = attempt(quorate, f"restart --node {node} --dry-run")
        refusals = []
        for line in (f"node start {node}", f"restart --node {node}", "restart"):
            refusals.append(attempt(quorate, line))
            if node.serves():
                check_quorum_without(quorate, oracle, first)
    cause = f"no data files in {re.escape(str(disk))}"
    for refusal in refusals:
        check_ended(refusal, REFUSED, cause, "mounted")
    check_ended(dry_run, 1, cause)
    check_ended(shown, 1, "^likely cause +a data directory has no data files", re.escape(str(disk)))
    succeed(quorate, f"node start {node}")
    check_quorum_without(quorate, oracle, first)


@contextlib.contextmanager
def restart_held_after_stop(cluster: Cluster, quorate: Quorate) -> Iterator[tuple[Running, Path]]:
    """Restarts two nodes. Yields the job while the first is down, and a file that holds it."""
    first, second, _ = cluster.nodes
    stopped, hold = cluster.directory / "stopped", cluster.directory / "hold"
    stopped.unlink(missing_ok=True)
    hold.touch()
    service = program(
        cluster.directory / "slow-service",
        f"""service cassandra "$1" || exit
        [ "$1" = stop ] || exit 0
        touch {shlex.quote(str(stopped))}
        while [ -e {shlex.quote(str(hold))} ]; do sleep 0.1; done""",
    )
    line = f"restart --node {first} --node {second} --service"
    with start(quorate, line, f"{shlex.quote(service)} {{verb}}") as job:
        try:
            wait_for_file(stopped, job)
            wait_shown_down(cluster, first)
            yield job, hold
        finally:
            hold.unlink(missing_ok=True)


def power_off_if_job_goes_on(cluster: Cluster, job: Running) -> None:
    """Cuts the first node's power if the job restarts the second. Interrupts a job that waits."""
    marked, second, _ = cluster.nodes
    before = second.pid()

    def has_decided() -> bool:
        waits = job.matching("waiting: .* is in maintenance")
        return bool(waits) or job.process.poll() is not None or second.pid() != before

    wait_until(has_decided, "the job ends, waits for the mark or goes on")
    if second.pid() == before:
        job.interrupt()
    else:
        marked.kill()
        wait_until(second.serves, f"{second} is back")
        marked.service("start")
    job.ended(JOB_TIMEOUT)


@contextlib.contextmanager
def no_request_fails(cluster: Cluster, quorate: Quorate, name: str) -> Iterator[None]:
    oracle = write_to_disks(cluster, "marked")
    with unmarked_after_failure(quorate, cluster.nodes[0]):
        with Traffic(cluster, name, rate=RATE) as traffic:
            began = time.monotonic()
            yield
            seconds = time.monotonic() - began
        traffic.check_goodbyes_alone(seconds)
    oracle.check()


def mark_beside_restart_costs_no_write(cluster: Cluster, quorate: Quorate) -> None:
    """A second operator wants to power off the node that is down for its restart."""
    node, jobs = cluster.nodes[0], quorate.jobs()
    stop = (f"node stop {node} --reason", "new power supply")
    with no_request_fails(cluster, quorate, "mark-beside-restart"):
        with restart_held_after_stop(cluster, quorate) as (job, hold):
            (directory,) = quorate.jobs() - jobs
            refusal = attempt(quorate, *stop)
            hold.unlink()
            if refusal.process.returncode == 0:
                power_off_if_job_goes_on(cluster, job)
            job.succeeds(JOB_TIMEOUT)
        succeed(quorate, *stop)
        succeed(quorate, f"node start {node}")
    check_ended(refusal, REFUSED, directory.name, "try again")


def mark_before_continue_costs_no_write(cluster: Cluster, quorate: Quorate) -> None:
    """A restart is killed after its stop, and the node is marked before the job is continued."""
    (node, second, _), jobs = cluster.nodes, quorate.jobs()
    before = second.pid()
    with no_request_fails(cluster, quorate, "mark-before-continue"):
        with restart_held_after_stop(cluster, quorate) as (job, _):
            job.kill()
        (directory,) = quorate.jobs() - jobs
        succeed(quorate, f"node stop {node} --reason", "new power supply")
        with start(quorate, f"continue {directory.name}") as refusal:
            power_off_if_job_goes_on(cluster, refusal)
        was_started = node.pid() is not None
        succeed(quorate, f"node start {node}")
        retry = attempt(quorate, f"continue {directory.name} --retry-failed")
    assert not was_started, f"{node} was started in its maintenance: {refusal.tail()}"
    check_ended(refusal, 1, "refused.*new power supply", f"quorate node start {node}")
    check_ended(retry, 0)
    assert second.pid() != before, f"{second} was not restarted"


def own_start_with_empty_disk_keeps_mark(cluster: Cluster, quorate: Quorate) -> None:
    """A marked node boots with an empty second disk, and flushes new SSTables to it."""
    oracle, node = write_to_disks(cluster, "booted"), cluster.nodes[-1]
    succeed(quorate, f"node stop {node}")
    with unmarked_after_failure(quorate, node):
        with second_disk_removed(node) as disk:
            disk.mkdir()
            cluster.restore()
            lost = oracle.missing_on(node)
            say(f"{node} lacks {lost} of {ROWS} rows")
            assert lost, f"{node} had no rows in {disk}"
            refusals = [attempt(quorate, f"node start {node}")]
            write_to_disks(cluster, "after_boot")
            assert any(disk.glob("after_boot/*/*-Data.db")), f"nothing was flushed to {disk}"
            refusals.append(attempt(quorate, f"node start {node}"))
            assert is_marked(quorate, node), f"{node} lacks {lost} rows, and has lost its mark"
            for refusal in refusals:
                check_ended(refusal, REFUSED, re.escape(str(disk)), f"quorate node stop {node}")
            # The stop that the hint asks for must not make the new SSTables count as the data.
            succeed(quorate, f"node stop {node}")
            refusal = attempt(quorate, f"node start {node}")
            assert not node.pid(), f"{node} was started without {lost} rows: {refusal.tail()}"
            check_ended(refusal, REFUSED, re.escape(str(disk)))
        succeed(quorate, f"node start {node}")
    assert not is_marked(quorate, node), f"{node} is still marked"
    oracle.check()


def short_start_with_empty_disk_is_not_repeated(cluster: Cluster, quorate: Quorate) -> None:
    """A node without a mark boots with an empty second disk, flushes to it, and is stopped."""
    oracle, node = write_to_disks(cluster, "rebooted"), cluster.nodes[-1]
    node.service("stop")
    with second_disk_removed(node) as disk:
        disk.mkdir()
        cluster.restore()
        write_to_disks(cluster, "after_reboot")
        node.service("stop")
        wait_shown_down(cluster, node)
        shown = attempt(quorate, f"node show {node}")
        refusal = attempt(quorate, f"node start {node}")
        assert not node.pid(), f"{node} was started without its rows: {refusal.tail()}"
    check_ended(refusal, REFUSED, re.escape(str(disk)))
    check_ended(shown, 1, "^likely cause +a data directory has no data files")
    succeed(quorate, f"node start {node}")
    oracle.check()


def copy_to_new_disks(node: Node) -> None:
    """Replaces the data and the commit log with copies, whose files all have the present time."""
    for name in ("data", "data2", "commitlog"):
        old = (node.directory / name).rename(node.directory / "old-disk")
        subprocess.run(["cp", "-r", old, node.directory / name], check=True)
        shutil.rmtree(old)


def copied_files_bring_no_row_back(cluster: Cluster, quorate: Quorate) -> None:
    """A node is down for longer than gc_grace_seconds, and then its files move to new disks."""
    oracle, table = write_to_disks(cluster, "copied"), "copied.deleted"
    *others, node = cluster.nodes
    keys, query = range(DELETED_ROWS), f"SELECT id FROM {table}"
    cluster.execute(
        f"CREATE TABLE {table} (id int PRIMARY KEY) WITH gc_grace_seconds = {GRACE_SECONDS}",
        *(f"INSERT INTO {table} (id) VALUES ({key})" for key in keys),
    )
    try:
        assert len(select_all(cluster, query)) == DELETED_ROWS
        stop = succeed(quorate, f"node stop {node} --for 6h")
        with unmarked_after_failure(quorate, node):
            cluster.execute(*(f"DELETE FROM {table} WHERE id = {key}" for key in keys))
            # Only time lets tombstones and hints expire.
            time.sleep(GRACE_SECONDS + 2)
            for other in others:
                other.settle("copied")
            refusals = [attempt(quorate, f"node start {node}")]
            copy_to_new_disks(node)
            refusals += [attempt(quorate, f"node start {node}")]
            if not node.pid():
                node.wipe()
                succeed(quorate, f"replace --node {node} --yes-through join")
            cluster.wait_up()
        back = len(select_all(cluster, query))
    finally:
        cluster.execute(f"DROP TABLE {table}")
    say(f"{back} of {DELETED_ROWS} deleted rows are back")
    assert not back, f"{back} of {DELETED_ROWS} deleted rows are back"
    for refusal in refusals:
        check_ended(refusal, REFUSED, re.escape(table), f"quorate replace --node {node}")
    check_ended(stop, 0, f"planned for 6 hours.*{re.escape(table)}")
    assert not is_marked(quorate, node), f"{node} is still marked"
    oracle.check()


LONG = [
    Scenario(f"start_checks_{test.__name__}", test, SHAPE)
    for test in (
        healthy_nodes_get_no_warning,
        misspelt_key_stops_nothing,
        empty_disk_costs_no_row,
        mark_beside_restart_costs_no_write,
        mark_before_continue_costs_no_write,
        own_start_with_empty_disk_keeps_mark,
        short_start_with_empty_disk_is_not_repeated,
        copied_files_bring_no_row_back,
    )
]
