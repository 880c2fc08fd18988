"""Kills `quorate serve` at random moments, while many clusters have running and queued tasks.

The nodes are a real sshd with shell scripts as nodetool and service, which log what they run.
"""

import argparse
import collections
import contextlib
import hashlib
import itertools
import json
import random
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
import traceback
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path
from typing import Any

from tests.server.crash_clients import Follower, persistently, post_task
from tests.server.mock_clusters import MockCluster, MockClusters, machines
from tests.support.homes import environment
from tests.support.network import enter_network_namespace
from tests.support.processes import exit_on_sigterm
from tests.support.servers import Server
from tests.support.waits import PATIENCE, wait_for

NODES = 3
SETTINGS = {"via": "nodetool", "stable": "100ms", "round-pause": "1s", "service": "service cassandra {verb}"}
RESTART_STEPS = ["disablebinary --force", "drain", "cassandra stop", "cassandra start"]
RESTART_SHARE = 0.2
SCHEDULE = "tick"
# The moments of the kills, in turn.
MOMENTS = ("command", "POST", "start", "command", "recovery")
# The most seconds that a server lives after it listens, unless it waits for a remote command.
MAX_LIFE = 3.0


def run_request(cluster: MockCluster, name: str) -> dict[str, Any]:
    """Returns a command that logs its name like the nodes' `service`, and takes a moment."""
    log = f"{cluster.tools}/nodes/${{address##* }}/ran"
    command = f'address=${{SSH_CONNECTION% *}}; echo "$QUORATE_ACTION {name}" >>{log}; sleep 0.3'
    return {"command": "run", "arguments": {"command": command}}


def job_of(action: str) -> str:
    """Returns the first part of `$QUORATE_ACTION`."""
    return action.split("/")[0]


class Crashes:
    # The share of tasks whose stream a client follows.
    followed_share = 0.5
    slot_outcomes: tuple[str, ...] = ("queued", "coalesced")

    def __init__(self, server: Server, mock: MockClusters, seed: int):
        self.server, self.mock, self.seed = server, mock, seed
        self.admin = server.admin
        self.nodes = [it.tools / "nodes" / host.address for it in mock.clusters for host in it.hosts]
        self.dice = random.Random(seed)
        self.is_ending = threading.Event()
        self.keys = itertools.count()
        # The request of each task that the server has accepted, by id.
        self.accepted: dict[str, dict[str, Any]] = {}
        self.followers: list[Follower] = []
        self.counts: collections.Counter[str] = collections.Counter()
        self.tasks: list[dict[str, Any]] = []
        self.audit: list[dict[str, Any]] = []

    def prepare(self) -> None:
        self.followers.append(Follower(self.admin, "events", lambda event: event.name == "suspended", after="0"))
        for cluster in self.mock.clusters:
            body = {"settings": self.mock.settings(cluster, self.server.home) | SETTINGS}
            self.admin.request("PUT", f"clusters/{cluster.name}", body).expect(201)
        first = self.mock.clusters[0]
        schedule = {"cluster": first.name, "request": run_request(first, SCHEDULE), "cron": "@every 15s", "zone": "UTC"}
        self.admin.request("PUT", f"schedules/{SCHEDULE}", schedule).expect(201)
        # Compiles both commands, so that the kills do not all hit the compiler.
        for request in ({"command": "restart"}, run_request(first, "first")):
            self.submit(next(self.keys), {"cluster": first.name, "request": request})

    def new_task(self, cluster: MockCluster) -> tuple[int, dict[str, Any]]:
        key = next(self.keys)
        is_restart = random.Random(f"{self.seed} {key}").random() < RESTART_SHARE
        request = {"command": "restart"} if is_restart else run_request(cluster, f"task-{key}")
        return key, {"cluster": cluster.name, "request": request}

    def submit(self, key: int, body: dict[str, Any]) -> None:
        answer = post_task(self.admin, str(key), body)
        task = answer.json["tasks"][0]["id"]
        assert task not in self.accepted, f"two requests became task {task}"
        self.accepted[task] = body["request"]
        self.counts["answers replayed"] += "idempotency-replayed" in answer.headers
        dice = random.Random(f"{self.seed} follow {key}")
        if dice.random() < self.followed_share or len(self.followers) == 1:
            path = f"tasks/{task}/{dice.choice(['journal', 'events'])}"
            self.followers.append(Follower(self.admin, path, lambda event: event.name == "end"))

    def unfinished(self) -> list[dict[str, Any]]:
        states = "".join(f"&state={it}" for it in ("queued", "running", "parked", "interrupted", "blocked"))
        return persistently(lambda: self.admin.get(f"tasks?limit=1000{states}"))["items"]

    def top_up(self) -> None:
        """Gives each cluster a task that runs, and one that waits."""
        lengths = collections.Counter(task["cluster"] for task in self.unfinished())
        for cluster in self.mock.clusters:
            for _ in range(2 - lengths[cluster.name]):
                self.submit(*self.new_task(cluster))

    def feed(self) -> None:
        while not self.is_ending.wait(1):
            self.top_up()

    def spawn(self) -> None:
        words = [self.server.quorate, "serve", "--listen", self.admin.url.removeprefix("http://")]
        self.server.spawn(words, environment(self.server.home))

    def kill(self) -> None:
        assert self.server.is_running(), "the server has exited by itself"
        self.server.kill()
        self.counts["kills"] += 1

    def kill_during_post(self) -> tuple[int, dict[str, Any]]:
        """Sends a task, and kills the server before or after it has stored it. Never reads the answer."""
        key, body = self.new_task(self.dice.choice(self.mock.clusters))
        text, (host, port) = json.dumps(body), self.admin.url.removeprefix("http://").split(":")
        head = f"POST /api/v1/tasks HTTP/1.1\r\nHost: {host}:{port}\r\nAuthorization: Bearer {self.admin.token}\r\n"
        head += f"Idempotency-Key: {key}\r\nContent-Type: application/json\r\nContent-Length: {len(text)}\r\n\r\n"
        with persistently(lambda: socket.create_connection((host, int(port)))) as connection:
            connection.sendall((head + text).encode())
            connection.settimeout(self.dice.choice([0.005, 0.05, PATIENCE]))
            with contextlib.suppress(TimeoutError):
                connection.recv(1, socket.MSG_PEEK)
            self.kill()
        return key, body

    def wait_for_commands(self, count: int) -> None:
        """Waits until so many more remote commands have begun, however slow the machine is."""

        def begun() -> int:
            return sum(len(machines.ran(node)) for node in self.nodes)

        wanted = begun() + count
        wait_for("the queues to go on", lambda: begun() >= wanted, 2 * PATIENCE)

    def crash(self, kills: int, start_seconds: float, pool: ThreadPoolExecutor) -> list[Future[None]]:
        """Returns the repeated requests."""
        repeats = []
        for moment in itertools.islice(itertools.cycle(MOMENTS), kills):
            if moment == "start":
                time.sleep(self.dice.uniform(0, 1.5 * start_seconds))
            else:
                self.server.wait_for_log("listening on")
                time.sleep(self.dice.uniform(0, MAX_LIFE))
            if moment == "command":
                self.wait_for_commands(self.dice.randint(1, len(self.mock.clusters)))
                time.sleep(self.dice.uniform(0, 0.5))
            if moment == "POST":
                repeats.append(pool.submit(self.submit, *self.kill_during_post()))
            else:
                self.kill()
            self.counts["nodes down at a kill"] += sum((node / "down").exists() for node in self.nodes)
            self.spawn()
        return repeats

    def wait_until_idle(self) -> None:
        """Fails if no task ends for a long time."""
        left, since = None, time.monotonic()
        while tasks := self.unfinished():
            if (ids := {task["id"] for task in tasks}) != left:
                left, since = ids, time.monotonic()
            stuck = [(it["id"], it["cluster"], it["state"], it["reason"], it["error"]) for it in tasks]
            if time.monotonic() > since + 2 * PATIENCE:
                locks = {(it.parts[-3], it.name.split(",")[1]) for it in self.mock.homes.glob("*/.quorate-*/fence-*")}
                raise AssertionError(f"these tasks do not end: {stuck}; nodes and the jobs that lock them: {locks}")
            assert all(task["state"] != "blocked" for task in tasks), f"a task needs help: {stuck}"
            time.sleep(0.5)

    def terminate_during_restart(self) -> None:
        """After SIGTERM the server finishes the node that is down, begins no other, and exits."""
        cluster = self.mock.clusters[-1]
        nodes = self.nodes[-NODES:]
        before = [len(machines.ran(node)) for node in nodes]
        for node in nodes:
            (node / "held").touch()
        self.submit(next(self.keys), {"cluster": cluster.name, "request": {"command": "restart"}})
        wait_for("a node to stop", lambda: any((node / "down").exists() for node in nodes))
        self.server.send_signal(signal.SIGTERM)
        self.server.wait_for_log("stopping after the running nodes")
        for node in nodes:
            (node / "held").unlink()
        assert self.server.process.wait(PATIENCE) == 0, "the server failed after SIGTERM"
        steps = sorted([step for _, step in machines.ran(node)[old:]] for node, old in zip(nodes, before, strict=True))
        assert steps == [[], [], RESTART_STEPS], f"the nodes ran {steps}"
        assert not any((node / "down").exists() for node in nodes), "a node was left down"
        self.spawn()
        self.wait_until_idle()

    def run(self, kills: int) -> None:
        self.prepare()
        self.kill()
        began = time.monotonic()
        self.spawn()
        self.server.wait_for_log("listening on")
        start_seconds = time.monotonic() - began
        self.counts.clear()
        self.top_up()
        with ThreadPoolExecutor(kills + 1) as pool:
            feeder = pool.submit(self.feed)
            try:
                repeats = self.crash(kills, start_seconds, pool)
            finally:
                self.is_ending.set()
            for future in (feeder, *repeats):
                future.result()
        print(f"the last kill was after {time.monotonic() - began:.0f} s", flush=True)
        self.end_schedule()
        self.terminate_during_restart()
        self.read_results()

    def end_schedule(self) -> None:
        """Removes the schedule after its first slot, and waits for all tasks."""
        schedule = f"schedules/{SCHEDULE}"
        wait_for("a slot", lambda: persistently(lambda: self.admin.items(f"{schedule}/slots")), 2 * PATIENCE)
        etag = self.admin.request("GET", schedule).expect(200).headers["etag"]
        self.admin.request("DELETE", schedule, headers={"If-Match": etag}).expect(204)
        self.wait_until_idle()

    def read_results(self) -> None:
        # The event at which the follower of all events ends.
        suspension = {"reason": "the test is over", "duration": "1h"}
        self.admin.request("PUT", f"clusters/{self.mock.clusters[0].name}/suspension", suspension).expect(200, 201)
        self.tasks = self.admin.items("tasks?limit=1000")[::-1]
        self.audit = self.admin.items("audit?limit=1000")

    def events(self, *names: str) -> list[dict[str, Any]]:
        return [entry["event"] for entry in self.audit if entry["event"]["event"] in names]

    def kills_interrupted_tasks(self) -> None:
        self.counts["tasks"] = len(self.tasks)
        self.counts["restarts"] = sum(task["command"] == "restart" for task in self.tasks)
        self.counts["interruptions"] = len(self.events("task-interrupted"))
        self.counts["streams"] = len(self.followers)
        self.counts["reconnections"] = sum(follower.connections - 1 for follower in self.followers)
        assert self.counts["interruptions"] >= len(self.mock.clusters), self.counts

    def each_request_made_one_task(self) -> None:
        requested = {task["id"]: task["request"] for task in self.tasks if task["schedule"] is None}
        assert requested == self.accepted, f"these differ: {set(requested) ^ set(self.accepted)}"

    def each_slot_was_handled_once(self) -> None:
        slots = self.events("slot")
        assert all(old["last"] < new["first"] for old, new in itertools.pairwise(slots)), slots
        queued = [slot["task"] for slot in slots if slot["outcome"] == "queued"]
        assert queued and queued == [task["id"] for task in self.tasks if task["schedule"]], slots
        assert all(slot["outcome"] in self.slot_outcomes for slot in slots), slots

    def every_task_is_done(self) -> None:
        others = [task for task in self.tasks if task["state"] != "done"]
        assert not others, f"{len(others)} tasks are not done; the first: {others[0]}"

    def every_command_ran_once_in_order(self) -> None:
        for cluster in self.mock.clusters:
            tasks = [task for task in self.tasks if task["cluster"] == cluster.name]
            expected = []
            for task in tasks:
                command = task["request"].get("arguments", {}).get("command")
                steps = [command.partition("$QUORATE_ACTION ")[2].partition('"')[0]] if command else RESTART_STEPS
                expected += [(task["id"], step) for step in steps]
            for host in cluster.hosts:
                ran = [(job_of(action), step) for action, step in machines.ran(cluster.tools / "nodes" / host.address)]
                assert ran == expected, f"{host.address} ran {ran}, instead of {expected}"
                self.counts["remote commands"] += len(ran)

    def tasks_of_a_cluster_never_overlapped(self) -> None:
        for cluster in self.mock.clusters:
            events = [it for it in self.events("task-started", "task-ended") if it["cluster"] == cluster.name]
            turns = [task for task, _ in itertools.groupby(event["task"] for event in events)]
            arrived = [it["task"] for it in self.events("task-queued") if it["cluster"] == cluster.name]
            assert turns == arrived, f"{cluster.name} ran {turns}, but they arrived as {arrived}"

    def quorum_was_never_lost(self) -> None:
        for cluster in self.mock.clusters:
            changes = (cluster.tools / "happened").read_text().splitlines()
            states = {}
            for state, node in map(str.split, changes):
                states[node] = state
                assert list(states.values()).count("down") <= 1, f"{cluster.name}: {changes}"

    def streams_missed_and_repeated_nothing(self) -> None:
        for follower in self.followers:
            follower.check()

    def audit_chain_holds(self) -> None:
        digest = ""
        for seq, entry in enumerate(self.audit, 1):
            digest = hashlib.sha256(f"{digest}\n{entry['body']}".encode()).hexdigest()
            assert (entry["seq"], entry["hash"]) == (seq, digest), f"the chain breaks at {entry}"
        # The log is outside the database, so it shows a record that was lost or rewritten.
        heads = [line.partition("audit head ")[2] for line in self.server.log().splitlines() if "audit head " in line]
        chain = {f"{entry['seq']}:{entry['hash']}" for entry in self.audit}
        assert heads and chain.issuperset(heads), f"the chain lacks the logged heads {set(heads) - chain}"

    def server_never_panicked(self) -> None:
        assert "panicked" not in self.server.log()


CHECKS = (
    Crashes.kills_interrupted_tasks,
    Crashes.each_request_made_one_task,
    Crashes.each_slot_was_handled_once,
    Crashes.every_task_is_done,
    Crashes.every_command_ran_once_in_order,
    Crashes.tasks_of_a_cluster_never_overlapped,
    Crashes.quorum_was_never_lost,
    Crashes.streams_missed_and_repeated_nothing,
    Crashes.audit_chain_holds,
    Crashes.server_never_panicked,
)


class Results:
    """Runs and counts the steps of a test."""

    def __init__(self) -> None:
        self.results: list[bool] = []
        self.began = time.monotonic()

    def attempt(self, name: str, step: Any, *arguments: object) -> bool:
        try:
            step(*arguments)
        except (AssertionError, OSError, subprocess.TimeoutExpired):
            print(f"FAILED {name}: {traceback.format_exc()}", flush=True)
            self.results.append(False)
        else:
            print(f"ok {name}", flush=True)
            self.results.append(True)
        return self.results[-1]

    def conclude(self, counts: collections.Counter[str], directory: Path) -> int:
        """Removes the directory unless a step has failed. Returns the exit code."""
        listed = ", ".join(f"{count} {what}" for what, count in counts.items())
        print(f"{listed}; {time.monotonic() - self.began:.0f} s")
        if all(self.results):
            shutil.rmtree(directory, ignore_errors=True)
        else:
            print(f"the server's log and state are in {directory}")
        print(f"{sum(self.results)} passed, {self.results.count(False)} failed")
        return 0 if all(self.results) else 1


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--quorate", type=Path, required=True)
    parser.add_argument("--kills", type=int, default=100)
    parser.add_argument("--clusters", type=int, default=20)
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 32))
    args = parser.parse_args()
    if min(args.kills, args.clusters) < 1:
        parser.error("--kills and --clusters must be at least 1")
    enter_network_namespace()
    exit_on_sigterm()
    print(f"seed {args.seed}", flush=True)
    directory = Path(tempfile.mkdtemp(prefix="quorate-crashes-"))
    results = Results()
    # The namespace has no other listener, so this port is free at every start.
    server = Server(args.quorate.absolute(), directory, listen="127.0.0.1:8742")
    with MockClusters(directory, args.clusters, NODES) as mock, server:
        crashes = Crashes(server, mock, args.seed)
        if results.attempt("queues_go_on_after_sigkill_and_sigterm", crashes.run, args.kills):
            for check in CHECKS:
                results.attempt(check.__name__, check, crashes)
    return results.conclude(crashes.counts, directory)


if __name__ == "__main__":
    sys.exit(main())
