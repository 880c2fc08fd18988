"""One runbook takes two clusters from 4.1 to 5.0 through a server, beside the ledger and a repair each minute."""

import contextlib
import re
import time
from collections.abc import Iterator
from datetime import datetime
from typing import NamedTuple

import pytest
from node import Node
from quorate import Running
from scenarios import say

from tests.ledger import checker
from tests.ledger.campaign import NEWEST, OLDER
from tests.ledger.conftest import install_and_isolate
from tests.ledger.console import IS_PAUSED, advised_commands
from tests.ledger.fleet import Fleet, Json, new_fleet, store_of
from tests.ledger.tables import KEYSPACE
from tests.ledger.testbed import Testbed, new_testbed
from tests.support.waits import PATIENCE, wait_for

FIRST, SECOND = "staging", "prod"
WAIT_SECONDS = 120
# The longest time for a cluster to reach the runbook's question, or its end.
RUN_SECONDS = 2400
QUESTION = "There is no way back after this"
# The nodes run 4.1 on Java 17. On one machine, quorate may not see that a node has died.
INSTALL = "--install-script install.sh --any-java --roll-back-after 90s"
RUNBOOK = f"""
backup --label pre-5.0
upgrade --to {NEWEST} {INSTALL} --config-script to-5.0.sh --canary-soak {WAIT_SECONDS}s --gate no-slowdown
wait --for {WAIT_SECONDS}s
wait --ask '{QUESTION}'
upgrade --to {NEWEST} --storage-mode NONE --sstables --yes-through sstables
repair
"""
GOOD_SETTING = "read_request_timeout: 9s"
# Each with the failure that `show` must name. The second passes the startup check.
BAD_SETTINGS = {
    "read_requests_timeout: 9s": "does not accept read_requests_timeout",
    "read_request_timeout: 9 seconds": f"rolled back to {OLDER}, healthy",
}
# The repairs of all tables would take the cores, and could hide a lost write.
SCHEDULED_REPAIR = ("repair", "--table", f"{KEYSPACE}.rows", "--whole")


class Steps(NamedTuple):
    """The jobs of the runbook on one cluster."""

    backup: str
    upgrade: str
    wait: str
    ask: str
    finish: str
    repair: str


class Span(NamedTuple):
    began: float
    ended: float

    def overlaps(self, other: Span) -> bool:
        return self.began <= other.ended and other.began <= self.ended

    def contains(self, other: Span) -> bool:
        return self.began <= other.began and other.ended <= self.ended

    def __str__(self) -> str:
        return " to ".join(time.strftime("%H:%M:%S", time.localtime(moment)) for moment in self)


def seconds_of(text: str) -> float:
    return datetime.fromisoformat(text).timestamp()


def span_of(task: Json) -> Span:
    return Span(seconds_of(task["started"]), seconds_of(task["ended"]))


def logged(node: Node, pattern: str) -> list[float]:
    """Returns the time of each line of Cassandra's log whose message has this pattern."""
    times = re.findall(rf"\] (\d\S+[T ]\S+) \S+ - .*{pattern}", node.log.read_text(errors="replace"))
    return list(map(seconds_of, times))


def starts_of(node: Node, version: str) -> list[float]:
    return logged(node, f"Cassandra version: {re.escape(version)}")


def logged_repairs(bed: Testbed) -> list[Span]:
    """Returns the repairs as their coordinators have logged them. A node coordinates one at a time."""
    repairs = []
    for node in bed.nodes:
        ends = logged(node, r"Repair command #\d+ finished")
        for began in logged(node, "Starting repair command"):
            repairs.append(Span(began, next(end for end in ends if end >= began)))
    return repairs


def versions(bed: Testbed) -> list[str]:
    return sorted(node.tell("version").split()[-1] for node in bed.nodes)


def steps_of(runbook: Json) -> dict[str, Steps]:
    return {cluster["name"]: Steps(*(step["job"] for step in cluster["steps"])) for cluster in runbook["clusters"]}


def traces(bed: Testbed) -> list[object]:
    """Returns what a step of the runbook would change. A repair changes none of it."""
    of_nodes = [
        (node.pid(), node.yaml.read_text(), (node.directory / "release").readlink(), node.snapshots())
        for node in bed.nodes
    ]
    return [*of_nodes, *store_of(bed).iterdir(), *bed.cluster.directory.glob("node*/home/.quorate-upgrade")]


def start_words(fleet: Fleet, setting: str) -> list[str]:
    """Writes the runbook, with a config script that writes this setting. Returns the command that starts it."""
    fleet.desk.file("install.sh", '#!/bin/sh\nexec install-cassandra "$VERSION"')
    rename = f"s/^read_request_timeout_in_ms:.*/{setting}/"
    fleet.desk.file("to-5.0.sh", f"#!/bin/sh\nexec sed -i '{rename}' \"$CONF_DIR/cassandra.yaml\"")
    path = fleet.desk.file("to-5.0.runbook", RUNBOOK)
    return ["runbook", "start", str(path), "-c", f"env={FIRST}", "-c", f"env={SECOND}"]


def fail_with_a_bad_script(fleet: Fleet, setting: str, failure: str) -> None:
    """The second cluster stays untouched. After a cancel, the first is as it was, and is repaired again."""
    first, second = fleet.beds.values()
    untouched, settings = traces(second), [node.yaml.read_text() for node in first.nodes]
    failed = fleet.run(*start_words(fleet, setting), code=1, seconds=RUN_SECONDS)
    say("\n".join(failed.lines))
    assert failed.matching(f"held by {FIRST}"), failed.tail()
    runbook = fleet.newest_runbook()
    steps = steps_of(runbook)
    shown = fleet.run("show", steps[FIRST].upgrade)
    assert shown.matching(failure), shown.tail()
    assert versions(first) == [OLDER] * 3 and [node.yaml.read_text() for node in first.nodes] == settings

    say("\n".join(fleet.run("runbook", "cancel", runbook["id"]).lines))
    # An upgrade that has stopped a node blocks the queue, also after its runbook's end.
    if fleet.run("show", steps[FIRST].upgrade).matching(f"`quorate cancel {steps[FIRST].upgrade}"):
        fleet.run("cancel", steps[FIRST].upgrade)
    ended = {task["id"] for task in fleet.scheduled_tasks(FIRST) if task["ended"]}
    wait_for("a repair", lambda: {task["id"] for task in fleet.scheduled_tasks(FIRST) if task["ended"]} - ended)
    started = [event["task"] for event in fleet.audit() if event["event"] == "task-started"]
    assert [job for job in started if job in (*steps[FIRST], *steps[SECOND])] == list(steps[FIRST][:2])
    assert traces(second) == untouched


def kill_server_in_soak(fleet: Fleet, upgrade: str, run: Running) -> None:
    """The server dies while a scheduled repair waits, and only the upgrade keeps that from the mixed versions."""

    def has_waiting_repair() -> bool:
        return any((task["reason"] or {}).get("task") == upgrade for task in fleet.scheduled_tasks(FIRST))

    wait_for("the upgrade's job", lambda: fleet.task(upgrade)["job"], RUN_SECONDS)
    with fleet.spawn("watch", upgrade, "--plain") as watch:
        say(watch.until("soaking until", RUN_SECONDS))
    wait_for("a repair behind the upgrade", has_waiting_repair)
    fleet.server.kill()
    say(f"{time.strftime('%H:%M:%S')} the server is killed")
    assert versions(fleet.beds[FIRST]) == [OLDER, OLDER, NEWEST]
    run.until("trying again", PATIENCE)
    fleet.server.start()


def check_ledger(name: str, bed: Testbed, promise: checker.Promise) -> None:
    bed.ledger.stop()
    verdict = checker.check(bed.ledger, bed.placement(), promise)
    say(f"{time.strftime('%H:%M:%S')} {name}: {verdict}")
    verdict.require_no_violation()
    bed.cluster.check_ballast()


def answer_question(fleet: Fleet, name: str, run: Running, began: float) -> list[str]:
    """Waits for this cluster's question, and checks its writes before their repair. Returns the advised command."""
    assert run.ended(RUN_SECONDS) == IS_PAUSED, run.tail()
    say("\n".join(run.lines))
    assert run.matching(QUESTION) and run.matching(f"held by {name}"), run.tail()
    bed = fleet.beds[name]
    assert versions(bed) == [NEWEST] * 3
    check_ledger(name, bed, checker.Promise(began))
    bed.ledger.start()
    (words,) = advised_commands(run.matching("^  go on:"))
    return words


def end_schedule(fleet: Fleet, name: str) -> None:
    fleet.run("schedule", "pause", name)
    wait_for("the last repair", lambda: all(task["ended"] for task in fleet.scheduled_tasks(name)))


def check_order(fleet: Fleet, steps: dict[str, Steps]) -> None:
    """Each step ends before the next begins. Only the killed upgrade and the questions have a second run."""
    expected = []
    for name in (FIRST, SECOND):
        for job in steps[name]:
            breaks = {steps[FIRST].upgrade: ["interrupted", "started"], steps[name].ask: ["ended", "started"]}
            expected += [(job, f"task-{what}") for what in ("started", *breaks.get(job, []), "ended")]
    jobs, names = map(set, zip(*expected, strict=True))
    events = [(event.get("task"), event["event"]) for event in fleet.audit()]
    assert [(job, name) for job, name in events if job in jobs and name in names] == expected


def check_nodes(bed: Testbed, steps: Steps) -> None:
    """Each node has started once for the release and once for each storage mode, and has only the new files."""
    for node in bed.nodes:
        assert len(starts_of(node, NEWEST)) == 3, node.log
        assert f"pre-{NEWEST}-{steps.upgrade}" in node.snapshots()
        settings = node.yaml.read_text()
        assert GOOD_SETTING in settings and re.search(r"\nstorage_compatibility_mode: \W?NONE", settings)
        assert {path.name[:2] for path in node.sstables(KEYSPACE)} == {"oa"}


def soak_of(fleet: Fleet, job: str) -> Span:
    """Returns the time from the end of the stage before a job's soak to the start of the next."""
    events = fleet.job_events(job)
    (index,) = (index for index, event in enumerate(events) if event.get("soaks_until"))
    following = next(event for event in events[index:] if event["event"] == "stage-begun")
    soak = Span(seconds_of(events[index]["time"]), seconds_of(following["time"]))
    assert soak.ended - soak.began >= WAIT_SECONDS, f"job {job} has waited only from {soak}"
    return soak


def check_repairs(fleet: Fleet, name: str, steps: Steps) -> None:
    bed = fleet.beds[name]
    upgraded = [starts_of(node, NEWEST)[0] for node in bed.nodes]
    # From the canary's drain until the last node serves the new release.
    drains = [moment for node in bed.nodes for moment in logged(node, "DRAINING") if moment < min(upgraded)]
    serving = [moment for node in bed.nodes for moment in logged(node, "Startup complete") if moment > max(upgraded)]
    mixed, repairs = Span(max(drains), min(serving)), logged_repairs(bed)
    assert mixed.contains(soak_of(fleet, steps.upgrade))
    assert not [str(repair) for repair in repairs if repair.overlaps(mixed)], f"the versions were mixed from {mixed}"

    tasks, wait = fleet.scheduled_tasks(name), soak_of(fleet, steps.wait)
    assert {task["state"] for task in tasks} == {"done"}, [task for task in tasks if task["state"] != "done"]
    assert not [task["id"] for task in tasks if span_of(task).overlaps(mixed)]
    in_wait = [span for span in map(span_of, tasks) if wait.contains(span) and any(map(span.contains, repairs))]
    assert in_wait, f"no scheduled repair has run on {name} from {wait}"
    say(f"{name}: mixed from {mixed}; {len(tasks)} scheduled repairs, {len(in_wait)} in the wait from {wait}")


def report_steps(fleet: Fleet, name: str, steps: Steps) -> None:
    """Prints the times, the warnings, and the results of `no-slowdown`. Its failure only delays the job."""
    for step, job in steps._asdict().items():
        say(f"{name}: {step} from {span_of(fleet.task(job))}")
    events = [event for event in fleet.job_events(steps.upgrade) if event["event"] in ("checked", "warning")]
    for event in events:
        words = (event.get(key, "") for key in ("time", "event", "result", "detail", "text"))
        say(f"{name}: {' '.join(filter(None, words))}")
    assert any(event.get("result") == "passed" for event in events), "no-slowdown has not run"


@pytest.fixture
def fleet(request: pytest.FixtureRequest) -> Iterator[Fleet]:
    """Two clusters with running clients and schedules. Their logs stay unless the test marks them as intact."""
    installation, seed = install_and_isolate((OLDER, NEWEST))[OLDER], request.config.getoption("seed")
    with contextlib.ExitStack() as stack:
        beds = {}
        for name in (FIRST, SECOND):
            beds[name] = stack.enter_context(new_testbed(installation, 3, seed, (NEWEST,), name=f"runbook {name}"))
            beds[name].is_intact = False
        fleet = stack.enter_context(new_fleet(beds))
        for name, bed in beds.items():
            bed.leave_writes_on_two_replicas(*bed.nodes[:2])
            stack.enter_context(bed.ledger.running())
            fleet.run("schedule", "add", name, "--cron", "* * * * *", "--zone=UTC", "--", *SCHEDULED_REPAIR, "-c", name)
        yield fleet


def test_runbook_upgrades_two_clusters(fleet: Fleet) -> None:
    began, untouched = time.time(), traces(fleet.beds[SECOND])
    for setting, failure in BAD_SETTINGS.items():
        fail_with_a_bad_script(fleet, setting, failure)

    with fleet.spawn(*start_words(fleet, GOOD_SETTING)) as run:
        run.until("runs on the server", RUN_SECONDS)
        steps = steps_of(fleet.newest_runbook())
        kill_server_in_soak(fleet, steps[FIRST].upgrade, run)
        go_on = answer_question(fleet, FIRST, run, began)
    assert traces(fleet.beds[SECOND]) == untouched
    with fleet.spawn(*go_on) as run:
        go_on = answer_question(fleet, SECOND, run, began)
    done = fleet.run(*go_on, seconds=RUN_SECONDS)
    say("\n".join(done.lines))
    assert done.matching(r"\(to-5.0\): done$"), done.tail()

    for name, bed in fleet.beds.items():
        end_schedule(fleet, name)
        report_steps(fleet, name, steps[name])
        repaired = span_of(fleet.task(steps[name].repair)).began
        check_ledger(name, bed, checker.Promise(repaired, lambda table, _: table.keyspace == KEYSPACE))
        check_nodes(bed, steps[name])
        check_repairs(fleet, name, steps[name])
    check_order(fleet, steps)
    for bed in fleet.beds.values():
        bed.is_intact = True
