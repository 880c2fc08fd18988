"""`configure`, `repair`, `backup`, `restore`, `scrub` and `flatten`, on one cluster."""
from __future__ import annotations

import functools
import os
import re
import shlex
import subprocess
import time
from pathlib import Path

from cluster import Cluster, Shape
from install import HERE
from old_data import COUNTERS, Counters
from oracle import KEYSPACE, TABLE, Oracle, harmless
from quorate import Quorate
from scenarios import RUN_TIMEOUT, Scenario

SHAPE = Shape(own_reads=True, second_disk=True)

ROLL_BACK_SECONDS = 120

PLUGINS = HERE.parents[1] / "plugins"


def unknown_key_is_rolled_back(cluster: Cluster, quorate: Quorate) -> None:
    before = [node.yaml.read_text() for node in cluster.nodes]
    with harmless("configure-unknown-key", Oracle(cluster), stops=1):
        args = ("--set", "no_such_key=1", "--allow-unknown-settings", "--roll-back-after", f"{ROLL_BACK_SECONDS}s")
        with quorate.start("configure", "--seed-host", cluster.nodes[0].address, *args) as run:
            run.until(r"\S+ starting$", RUN_TIMEOUT)
            run.until("rolling back", ROLL_BACK_SECONDS)
            assert run.ended(RUN_TIMEOUT) == 1, run.tail()
    assert run.matching(r"rolled back, healthy.*Invalid yaml.*no_such_key"), run.tail()
    assert [node.yaml.read_text() for node in cluster.nodes] == before, "a yaml isn't as before"


def change_reaches_the_servers(cluster: Cluster, quorate: Quorate) -> None:
    # The yaml has this duration by its old name, and no node starts with both names.
    change = ("--set", "read_request_timeout=8500ms", "--jvm=-Xmx300M")
    with harmless("configure", Oracle(cluster), stops=3):
        quorate.perform("configure", *change)
    for node in cluster.nodes:
        assert "8500 ms" in node.tell("gettimeout", "read"), f"{node} has its old timeout"
        heap = re.findall(r"-Xmx\w+", Path(f"/proc/{node.pid()}/cmdline").read_text())
        assert heap == ["-Xmx300M"], f"{node} runs with {heap}"
    pids = [node.pid() for node in cluster.nodes]
    quorate.perform("configure", *change)
    assert [node.pid() for node in cluster.nodes] == pids, "the same change restarted a node again"


def write_past_the_last_node(cluster: Cluster) -> Oracle:
    *others, absent = cluster.nodes
    Oracle(cluster)  # All nodes learn of the table, and the last keeps these older values.
    for node in others:
        node.tell("disablehandoff")
    absent.service("stop")
    oracle = Oracle(cluster)
    cluster.restore()
    for node in others:
        node.tell("enablehandoff")
    # Twice: a read that mended the node would take the repair's credit.
    oracle.check_lost_on([absent])
    oracle.check_lost_on([absent])
    return oracle


def repairs_begun(cluster: Cluster) -> int:
    return sum(node.log.read_text().count("Starting repair command") for node in cluster.nodes)


def killed_repair_brings_missed_writes(cluster: Cluster, quorate: Quorate) -> None:
    oracle = write_past_the_last_node(cluster)
    jobs, earlier = quorate.jobs(), repairs_begun(cluster)
    with harmless("repair", oracle):
        with quorate.start("repair", "--seed-host", cluster.nodes[0].address, *TABLE, "--segments", "2") as run:
            while repairs_begun(cluster) < earlier + 2:
                assert run.process.poll() is None and time.monotonic() < run.began + RUN_TIMEOUT, run.tail()
                time.sleep(0.02)
            run.kill()
        (job,) = quorate.jobs() - jobs
        run = quorate.go_on(job)
    told = dict(re.findall(r"(127\.[\d.]+).*repaired (\d+) segment", "\n".join(run.lines)))
    segments, begun = sum(map(int, told.values())), repairs_begun(cluster) - earlier
    assert begun == segments, f"Cassandra began {begun} repairs for {segments} segments: {run.log}"


def restore_brings_lost_data(cluster: Cluster, quorate: Quorate) -> None:
    oracle, store = Oracle(cluster), cluster.directory / "store"
    there = f'{shlex.quote(str(store))}/"$REMOTE_DIR"'
    before = [node.snapshots() for node in cluster.nodes]
    with harmless("backup-and-restore", oracle):
        quorate.perform("backup", "--upload", f'mkdir -p {there} && cp -R "$LOCAL_DIR/." {there}')
        (tag,) = store.iterdir()
        cluster.execute(f"TRUNCATE {KEYSPACE}.rows")
        oracle.check_lost_on(cluster.nodes)
        download = f'cp -R {there}/. "$LOCAL_DIR"'
        quorate.perform("restore", "--tag", tag.name, "--download", download, *TABLE, "--yes-through", "load")
    after = [node.snapshots() for node in cluster.nodes]
    assert after == before, f"snapshots were left: {after}"


def scrub_replaces_sstables(mode: str, args: tuple[str, ...], cluster: Cluster, quorate: Quorate) -> None:
    oracle, node = Oracle(cluster), cluster.nodes[-1]
    node.settle(KEYSPACE)
    # By time too: an emptied table begins to number its files anew.
    before = {(path, path.stat().st_mtime_ns) for path in node.sstables(KEYSPACE)}
    with harmless(f"scrub-{mode}", oracle, stops=0 if mode == "online" else 1):
        quorate.perform("scrub", "--host", node.address, "--mode", mode, *TABLE, *args)
    kept = before & {(path, path.stat().st_mtime_ns) for path in node.sstables(KEYSPACE)}
    assert before and not kept, f"of {len(before)} SSTables these are still there: {kept}"
    if mode == "offline":
        check_counter_detection(cluster)
        check_start_block(cluster)


def run_on_data(cluster: Cluster, script: str, *args: str, table: str = "rows") -> str:
    """Runs a plugin's script on the data directories of the last node, and returns its output."""
    words = ["sh", PLUGINS / script, *args, *(cluster.nodes[-1].directory / disk for disk in ("data", "data2"))]
    variables = {"PATH": os.environ["PATH"], "KEYSPACE": KEYSPACE, "TABLE": table, "JOB": "test"}
    return subprocess.check_output(words, env=variables, text=True, timeout=60).strip()


def check_counter_detection(cluster: Cluster) -> None:
    """Real files tell a counter table from another: by schema.cql at once, and by Statistics.db after a flush."""
    node = cluster.nodes[-1]
    node.tell("snapshot", "--skip-flush", "-t", "before", KEYSPACE)
    Counters(cluster).add_ten_times(1)
    node.tell("snapshot", "--skip-flush", "-t", "after", KEYSPACE)
    for tag, wanted in (("before", ""), ("after", f"counters {KEYSPACE}")):
        found = run_on_data(cluster, "lib/membership/src/counters.sh", tag, KEYSPACE)
        assert found == wanted, f"the snapshot {tag} shows {found!r}"
        node.tell("clearsnapshot", "-t", tag)
    node.tell("flush", KEYSPACE)
    for table, wanted in (("rows", "no"), ("counters", "yes")):
        found = run_on_data(cluster, "commands/scrub/src/table.sh", "counters", table=table)
        assert found == wanted, f"scrub answers {found!r} for the table {table}"
    cluster.execute(f"DROP TABLE {COUNTERS}")


def check_start_block(cluster: Cluster) -> None:
    node = cluster.nodes[-1]
    run_on_data(cluster, "commands/scrub/src/table.sh", "block")
    try:
        node.service("restart")
        until = time.monotonic() + RUN_TIMEOUT
        while node.pid():
            assert not node.serves() and time.monotonic() < until, f"{node} runs despite the block"
            time.sleep(0.2)
        assert node.count_logged("being_scrubbed_by_quorate_job_test"), f"{node.log} does not name the block"
    finally:
        run_on_data(cluster, "commands/scrub/src/table.sh", "unblock")
    cluster.restore()


def flatten_keeps_the_node(cluster: Cluster, quorate: Quorate) -> None:
    oracle, node = Oracle(cluster), cluster.nodes[-1]
    node.settle(KEYSPACE)

    def disks() -> set[str]:
        return {path.relative_to(node.directory).parts[0] for path in node.sstables(KEYSPACE)}

    before = node.identity()
    assert disks() == {"data", "data2"}, f"the rows lie only in {disks()}"
    with harmless("flatten", oracle, stops=1):
        # The first directory has the node's identity, which so has to move too.
        quorate.perform("flatten", "--host", node.address, "--into", str(node.directory / "data2"))
    assert disks() == {"data2"}, f"the rows lie in {disks()}"
    assert node.identity() == before, f"{node} was {before}, and is {node.identity()}"


SHORT = [Scenario("configure_rolls_back_an_unknown_key", unknown_key_is_rolled_back, SHAPE)]
LONG = [
    Scenario("repair_brings_missed_writes_through_a_sigkill", killed_repair_brings_missed_writes, SHAPE),
    Scenario("restore_brings_back_what_backup_saved", restore_brings_lost_data, SHAPE),
    Scenario("configure_changes_every_server_once", change_reaches_the_servers, SHAPE),
    *(
        Scenario(f"scrub_{mode}_replaces_sstables", functools.partial(scrub_replaces_sstables, mode, args), SHAPE)
        for mode, args in (("online", ()), ("offline", ()), ("delete", ("--all-sstables", "--yes-through", "delete")))
    ),
    Scenario("flatten_keeps_rows_and_identity", flatten_keeps_the_node, SHAPE),
]
