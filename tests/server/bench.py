"""Measures `quorate serve` with many clusters and a long past. Needs sshd, ip and unshare."""

import argparse
import asyncio
import collections
import contextlib
import itertools
import json
import os
import random
import re
import statistics
import sys
import tempfile
import time
from collections.abc import Callable
from datetime import UTC, datetime
from pathlib import Path

from tests.server.bench_history import SNAPSHOT_INTERVAL, add_past, journal_shape
from tests.server.bench_load import EVENTS_PER_SECOND, open_loop, watchers
from tests.server.mock_clusters import MockClusters
from tests.server.mock_cql import MockCql
from tests.support.homes import environment, make_home
from tests.support.network import enter_network_namespace
from tests.support.processes import Process, exit_on_sigterm, run
from tests.support.servers import Server
from tests.support.waits import PATIENCE, wait_for

NODES = 6
PROBE_INTERVAL = 15
WATCHERS = 100
RATE = 200
SCHEDULES = 200
# The clusters on which the real tasks run that are copied into the past.
ORIGINALS = 5
MB = 1e6

RUNBOOK_CLUSTERS = 300
RUNBOOK_PARALLEL = 3
RUNBOOK = """\
run --impact none --command true
backup --label pre-5.0 --store file:///var/backups/cassandra
upgrade --to 5.0.9 --install apt --config-script to-5.0.sh --canary-soak 2h --gate no-slowdown
wait --for 1s
upgrade --to 5.0.9 --storage-mode NONE --sstables --yes-through sstables
repair
"""
# The positions of the lines that a mock node cannot run.
REAL_LINES = (1, 2, 4, 5)

# Paths, each with the seconds until its answer.
Answers = list[tuple[str, float]]


def cpu_seconds(pid: int) -> float:
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def proc_number(pid: int, file: str, key: str) -> int:
    return int(re.findall(rf"^{key}:\s+(\d+)", Path(f"/proc/{pid}/{file}").read_text(), re.MULTILINE)[0])


def spread(samples: list[float], unit: str) -> str:
    return f"{statistics.median(samples):.2f} {unit} ({min(samples):.2f} to {max(samples):.2f}, n={len(samples)})"


def p99_ms(answers: Answers) -> float:
    return 1000 * sorted(seconds for _, seconds in answers)[int(0.99 * (len(answers) - 1))]


def seconds_to_answer(server: Server) -> float:
    """Starts a server that has run before. Returns the time from exec to the newest task."""
    client, began = server.admin, time.monotonic()
    server.spawn([server.quorate, "serve", "--listen", client.url.removeprefix("http://")], environment(server.home))
    while True:
        with contextlib.suppress(ConnectionRefusedError):
            client.get("tasks?limit=1")
            return time.monotonic() - began
        assert server.is_running() and time.monotonic() < began + PATIENCE, server.log()[-2000:]
        time.sleep(0.002)


class Bench:
    def __init__(self, args: argparse.Namespace, server: Server, mock: MockClusters, cql: MockCql):
        self.args, self.server, self.mock, self.cql = args, server, mock, cql
        self.names = [cluster.name for cluster in mock.clusters]
        self.tasks: list[str] = []
        self.goals: list[bool] = []
        self.dice = random.Random(0)

    @property
    def pid(self) -> int:
        assert self.server.process is not None
        return self.server.process.pid

    def rss_mb(self, key: str = "VmRSS") -> float:
        return proc_number(self.pid, "status", key) * 1024 / MB

    def head(self) -> int:
        return self.server.admin.get("audit?tail=true&limit=1")["items"][-1]["seq"]

    def report(self, what: str, samples: list[float], unit: str, goal: float | None = None) -> None:
        verdict = ""
        if goal is not None:
            is_met = statistics.median(samples) <= goal
            verdict = f"; goal {goal:g}: {'met' if is_met else 'MISSED'}"
            self.goals.append(is_met or self.args.no_goals)
        print(f"  {what}: {spread(samples, unit)}{verdict}")

    def report_p99(
        self, mixed: list[Answers], floor: list[Answers], goal: float | None, ratio_goal: float | None = None
    ) -> None:
        """Each sample of the eight routes has one of `/livez`, under the same load."""
        self.report("p99 of eight routes", [p99_ms(it) for it in mixed], "ms", goal)
        self.report("floor: p99 of /livez", [p99_ms(it) for it in floor], "ms")
        ratios = [p99_ms(own) / p99_ms(least) for own, least in zip(mixed, floor, strict=True)]
        self.report("ratio to the floor", ratios, "times", ratio_goal)
        by_route = collections.defaultdict(list)
        for path, seconds in (answer for answers in mixed for answer in answers):
            by_route[re.sub(r"c\d{4}|(?<=tasks/)\w+", "*", path)].append((path, seconds))
        for route, answers in sorted(by_route.items()):
            median = 1000 * statistics.median(seconds for _, seconds in answers)
            print(f"    {route}: median {median:.1f} ms, p99 {p99_ms(answers):.1f} ms")

    def add_clusters(self) -> None:
        for index, cluster in enumerate(self.mock.clusters):
            settings = self.mock.settings(cluster, self.server.home) | {"via": "cql", "cql-direct": True}
            body = {"settings": settings | {"stable": "200ms"}, "labels": {"batch": str(index // RUNBOOK_CLUSTERS)}}
            self.server.admin.request("PUT", f"clusters/{cluster.name}?check=false", body).expect(201)
        self.settle()

    def settle(self) -> None:
        """Waits until this server process has read every ring, and probed every node as UP."""
        admin, began = self.server.admin, time.monotonic()
        for name in self.names:
            while True:
                health = admin.get(f"clusters/{name}/health")
                if sum(it["state"] == "UP" and it["rack"] is not None for it in health["nodes"]) == NODES:
                    break
                assert time.monotonic() < began + PATIENCE + len(self.names), health
                time.sleep(0.5)
            time.sleep(1 / RATE)
        seconds, cpu = time.monotonic() - began, cpu_seconds(self.pid)
        print(f"  all rings read and all nodes UP after {seconds:.0f} s; server CPU since its start {cpu:.1f} s")

    def run_small_job(self, cluster: str) -> str:
        task = self.server.admin.submit(cluster, "run", arguments={"command": "true"})
        self.server.admin.wait_for_task(task)
        return task

    def ensure_tasks(self) -> None:
        self.tasks = self.tasks or [self.run_small_job(name) for name in self.names[:ORIGINALS]]

    def next_path(self) -> str:
        cluster, task = self.dice.choice(self.names), self.dice.choice(self.tasks)
        paths = ["clusters", f"clusters/{cluster}", f"clusters/{cluster}/health", f"clusters/{cluster}/queue"]
        paths += ["tasks?limit=20", f"tasks?limit=20&cluster={cluster}", f"tasks/{task}", "schedules"]
        return f"/api/v1/{self.dice.choice(paths)}"

    def idle(self) -> None:
        """Each sample is one probe interval. Rings are read again only once an hour."""

        def counters() -> list[float]:
            cpu = [100 * cpu_seconds(pid) for pid in (self.pid, self.cql.process.pid)]
            written = proc_number(self.pid, "io", "write_bytes")
            return [time.monotonic(), *cpu, self.cql.probes.value, self.head(), written]

        rates, rss = [], []
        for _ in range(self.args.samples):
            before = counters()
            time.sleep(PROBE_INTERVAL)
            seconds, *changes = (new - old for new, old in zip(counters(), before, strict=True))
            rates.append([change / seconds for change in changes])
            rss.append(self.rss_mb())
        cpu, mock_cpu, probes, records, written = map(list, zip(*rates, strict=True))
        self.report("server CPU", cpu, "% of a core", 15)
        self.report("floor: CPU of the mock that answers these probes (Python)", mock_cpu, "% of a core")
        self.report("probes", probes, "a second")
        assert statistics.median(probes) > 0.9 * len(self.names) * NODES / PROBE_INTERVAL, "nodes are not probed"
        self.report("server RSS", rss, "MB", 250)
        self.report("journal records", records, "a second", 2)
        self.report("disk writes", written, "bytes a second")

    def start(self) -> None:
        """The page cache is warm. The server writes its snapshot itself, and nearly the most records
        that it allows follow the snapshot."""
        self.ensure_tasks()
        before = self.head()
        self.tasks.append(self.run_small_job(self.names[0]))
        tail = min(self.args.past_jobs // 2, (SNAPSHOT_INTERVAL - 200) // (self.head() - before))
        assert self.server.stop() == 0
        add_past(self.server.home, self.tasks, self.args.past_jobs - tail)
        self.report("first start after the copying, with no fresh snapshot", [seconds_to_answer(self.server)], "s")
        assert self.server.stop() == 0
        add_past(self.server.home, self.tasks, tail)
        records, unsnapped = journal_shape(self.server.home)
        sizes = [(self.server.home / name).stat().st_size / MB for name in ("server/server.db", "state.db")]
        print(f"  {self.args.past_jobs} copies of {len(self.tasks)} real tasks and jobs, without output files")
        print(f"  server.db: {sizes[0]:.0f} MB, {records} records, {unsnapped} of them after the snapshot")
        print(f"  state.db: {sizes[1]:.0f} MB")
        full, floor = [], []
        with Server(self.server.quorate, self.server.home.parent / "empty") as empty:
            empty.stop()
            for _ in range(self.args.samples):
                for server, samples in ((self.server, full), (empty, floor)):
                    samples.append(seconds_to_answer(server))
                    server.kill()
        self.report("exec to the first answer, after kill -9", full, "s", 3)
        self.report("floor: the same with an empty state", floor, "s")
        seconds_to_answer(self.server)
        newest = self.server.admin.get(f"tasks?limit=100&cluster={self.names[0]}")["items"]
        assert all(task["state"] == "done" and task["job"] for task in newest), "the copies are not like real tasks"
        self.tasks = [task["id"] for task in newest]
        self.settle()

    def api(self) -> None:
        """Open loop: a latency counts from the time at which the request was due."""
        self.ensure_tasks()
        admin, mixed, floor = self.server.admin, [], []

        async def measure() -> list[int]:
            async with watchers(admin, WATCHERS, self.names[-1]) as received:
                for _ in range(self.args.samples):
                    mixed.append(await open_loop(admin, self.next_path, RATE, self.args.seconds))
                    floor.append(await open_loop(admin, lambda: "/livez", RATE, self.args.seconds))
            return received

        received = asyncio.run(measure())
        admin.request("DELETE", f"clusters/{self.names[-1]}/suspension").expect(204)
        print(f"  {RATE} GETs a second; each of {WATCHERS} watchers got at least {min(received)} events")
        self.report_p99(mixed, floor, goal=20)

    def schedule_round(self, names: list[str], impact: str) -> tuple[float, float, Answers, Answers]:
        """Makes one schedule per cluster due at the same time. Returns the seconds until the last
        task began and until it ended, and the answers of the API and of `/livez` meanwhile."""
        admin = self.server.admin
        due = datetime.fromtimestamp((time.time() + 2 + len(names) / 10) // 60 * 60 + 60, UTC)
        cron = f"{due.minute} {due.hour} * * *"
        for cluster in self.mock.clusters[: len(names)]:
            request = {"command": "run", "arguments": {"command": "true"}, "host": [cluster.hosts[0].address]}
            body = {"cluster": cluster.name, "request": request | {"impact": impact}, "cron": cron, "zone": "UTC"}
            admin.request("PUT", f"schedules/{cluster.name}", body).expect(201)
        assert time.time() < due.timestamp(), "the schedules were saved too late"
        time.sleep(due.timestamp() - time.time())

        answers = []
        sources = itertools.cycle([self.next_path, lambda: "/livez"])
        while True:
            answers += asyncio.run(open_loop(admin, lambda: next(sources)(), 2 * RATE / 10, 1))
            tasks = admin.items(f"tasks?limit=1000&by=schedule:{names[-1]}")
            are_queued = tasks and datetime.fromisoformat(tasks[0]["created"]) >= due
            if are_queued and not admin.get("tasks?limit=1&state=queued&state=running")["items"]:
                break
            assert time.time() < due.timestamp() + 10 * PATIENCE, "the scheduled tasks did not end"
        tasks = admin.get(f"tasks?limit={len(names)}")["items"]
        assert sorted(task["schedule"] for task in tasks) == names
        assert not (failed := [task for task in tasks if task["state"] != "done"]), failed[0]
        for name in names:
            etag = admin.request("GET", f"schedules/{name}").headers["etag"]
            admin.request("DELETE", f"schedules/{name}", headers={"If-Match": etag}).expect(204)
        began, ended = (max(datetime.fromisoformat(task[key]) for task in tasks) for key in ("started", "ended"))
        return (began - due).total_seconds(), (ended - due).total_seconds(), answers[::2], answers[1::2]

    def schedules(self) -> None:
        """Each task reads its ring, and runs `true` on one node. At most 64 run at a time."""
        self.ensure_tasks()
        self.schedule_rounds("none", min(3, self.args.samples), goal=60, p99_goal=100)

    def quorum(self) -> None:
        """Like `schedules`, with the quorum check. Its logins and polls cost the mock nodes ten times as much CPU."""
        self.ensure_tasks()
        self.schedule_rounds("down", 1, goal=None, p99_goal=None)

    def schedule_rounds(self, impact: str, count: int, goal: float | None, p99_goal: float | None) -> None:
        names, rounds = self.names[:SCHEDULES], []
        for _ in range(count):
            before = self.mock.cpu(), cpu_seconds(self.pid)
            figures = self.schedule_round(names, impact)
            self.mock.settle()
            rounds.append((*figures, self.mock.cpu() - before[0], cpu_seconds(self.pid) - before[1]))
        began, ended, mixed, floor, mock_cpu, cpu = map(list, zip(*rounds, strict=True))
        self.report(f"from the due time until the last of {len(names)} tasks begins", began, "s", goal)
        self.report("until the last ends", ended, "s")
        self.report("floor: CPU of the nodes' sshd and shells for these jobs", mock_cpu, "s")
        self.report("server CPU, with the wait for the due time", cpu, "s")
        print(f"  meanwhile {RATE // 10} GETs a second, and one of /livez after each")
        self.report_p99(mixed, floor, p99_goal)
        self.report("peak RSS of the server so far", [self.rss_mb("VmHWM")], "MB")

    def runbook_round(self, file: Path) -> tuple[float, int, Answers, Answers]:
        """Starts the runbook, follows it for a while, and cancels it. Returns the seconds of the start,
        the number of steps that have passed, and the answers of the API and of `/livez` meanwhile."""
        admin, first, seconds = self.server.admin, self.names[0], self.args.seconds
        env = environment(make_home(file.parent / "operator"))
        env |= {"QUORATE_SERVER": admin.url, "QUORATE_TOKEN": str(admin.token)}
        verb = [self.server.quorate, "runbook"]
        flags = f"-c {first} -c batch=0 --parallel {RUNBOOK_PARALLEL} --detach --output json".split()
        # No step begins before those are skipped that would fail.
        admin.request("PUT", f"clusters/{first}/suspension", {"reason": "benchmark", "duration": "1h"}).expect(200)
        began = time.monotonic()
        printed = run(*verb, "start", file, *flags, env=env)
        start_seconds, started = time.monotonic() - began, json.loads(printed)["runbook"]
        assert len(started["clusters"]) == min(len(self.names), RUNBOOK_CLUSTERS)
        # A cluster takes more than a second. Those out of reach keep all their steps.
        reached = started["clusters"][: RUNBOOK_PARALLEL * int(seconds + 2)]
        skips = [f"--skip={cluster['steps'][line]['job']}" for cluster in reached for line in REAL_LINES]
        path, sources = f"runbooks/{started['id']}", itertools.cycle([self.next_path, lambda: "/livez"])
        with Process(file.with_suffix(".log")) as follower:
            follower.spawn([*verb, "continue", started["id"], *skips], env)
            follower.wait_for_log("runs on the server")
            admin.request("DELETE", f"clusters/{first}/suspension").expect(204)
            follower.wait_for_log(f"{first} step 4/6 .*: passed")
            answers = asyncio.run(open_loop(admin, lambda: next(sources)(), RATE, seconds))
            after = admin.get(path)
            assert after["state"] == "running" and follower.is_running(), f"it ended early:\n{follower.log()[-2000:]}"
        admin.request("POST", f"{path}/cancel", {}).expect(204)
        wait_for("the last steps", lambda: not admin.get("tasks?limit=1&state=queued&state=running")["items"])
        passed = sum(step["state"] == "passed" for cluster in after["clusters"] for step in cluster["steps"])
        return start_seconds, passed, answers[::2], answers[1::2]

    def runbook(self) -> None:
        """Six lines on up to 300 clusters, three at a time. The start checks all lines on all clusters.
        Only `run` and `wait` then run: backup, upgrade and repair are skipped in the first clusters."""
        self.ensure_tasks()
        file = self.server.home.parent / "to-5.0.runbook"
        file.write_text(RUNBOOK)
        file.with_suffix(".sh").write_text("#!/bin/sh\n")
        admin, samples = self.server.admin, range(min(3, self.args.samples))
        # A stall of the whole server also delays `/livez`, so the ratio alone would hide it.
        before = [asyncio.run(open_loop(admin, self.next_path, RATE / 2, self.args.seconds)) for _ in samples]
        rounds = [self.runbook_round(file) for _ in samples]
        starts, passed, mixed, floor = map(list, zip(*rounds, strict=True))
        self.report("`runbook start --detach`", starts, "s", 10)
        self.report("passed by the end of a sample", passed, "steps")
        self.report("floor: p99 of eight routes without a runbook", [p99_ms(it) for it in before], "ms")
        print(f"  meanwhile a client follows it; {RATE // 2} GETs a second, and one of /livez after each")
        self.report_p99(mixed, floor, goal=None, ratio_goal=2)

    def memory(self) -> None:
        """Steady GETs, watchers that reconnect every 10 s, and one small job after another."""
        self.ensure_tasks()
        admin, total, began = self.server.admin, 60 * self.args.minutes, time.monotonic()
        samples: list[tuple[float, float]] = []
        jobs = 0

        async def run_jobs() -> None:
            nonlocal jobs
            while time.monotonic() < began + total:
                await asyncio.to_thread(self.run_small_job, self.names[0])
                jobs += 1
                await asyncio.sleep(2)

        async def measure() -> None:
            async with watchers(admin, WATCHERS, self.names[-1], lifetime=10), asyncio.TaskGroup() as group:
                group.create_task(run_jobs())
                for index in range(1, 121):
                    await open_loop(admin, self.next_path, RATE / 4, began + total * index / 120 - time.monotonic())
                    await asyncio.to_thread(lambda: admin.request("GET", "/metrics").expect(200))
                    samples.append(((time.monotonic() - began) / 3600, self.rss_mb()))
                    if index % 8 == 0:
                        files = len(os.listdir(f"/proc/{self.pid}/fd"))
                        threads = proc_number(self.pid, "status", "Threads")
                        print(
                            f"    {60 * samples[-1][0]:5.1f} min: RSS {samples[-1][1]:.1f} MB (anonymous "
                            f"{self.rss_mb('RssAnon'):.1f}), {files} files, {threads} threads, {jobs} jobs"
                        )

        print(f"  {RATE // 4} GETs and up to {EVENTS_PER_SECOND} events a second, and 120 scrapes of /metrics")
        self.report("floor: RSS before the load", [self.rss_mb()], "MB")
        asyncio.run(measure())
        warm = samples[len(samples) // 4 :]
        self.report("RSS after the first quarter", [rss for _, rss in warm], "MB")
        slope = statistics.linear_regression(*zip(*warm, strict=True)).slope
        # A shorter run says nothing about an hour.
        self.report("its slope", [slope], "MB an hour", 10 if self.args.minutes >= 30 else None)


PARTS: dict[str, Callable[[Bench], None]] = {
    it.__name__: it
    for it in (Bench.idle, Bench.start, Bench.api, Bench.schedules, Bench.quorum, Bench.memory, Bench.runbook)
}


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--quorate", type=Path, required=True, help="a release binary")
    parser.add_argument("--clusters", type=int, default=1000, help="at least 2")
    parser.add_argument("--past-jobs", type=int, default=100_000, help="added by `start`; later parts have them too")
    parser.add_argument("--minutes", type=float, default=60, help="the length of `memory`")
    parser.add_argument("--samples", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=10, help="the length of a sample of `api` and `runbook`")
    parser.add_argument("--only", choices=PARTS, action="append", help="may be repeated")
    parser.add_argument("--no-goals", action="store_true", help="do not fail for a missed goal, as with a debug binary")
    args = parser.parse_args()
    if args.clusters < 2 or args.past_jobs < 2 or args.samples < 1:
        parser.error("--clusters and --past-jobs must be at least 2, and --samples at least 1")
    return args


def main() -> int:
    args = arguments()
    enter_network_namespace()
    sys.stdout.reconfigure(line_buffering=True)
    exit_on_sigterm()
    print(f"{args.clusters} clusters of {NODES} nodes, on {len(os.sched_getaffinity(0))} cores shared with the mocks:")
    print("  a Python mock of the CQL port, probed directly, and one OpenSSH server with a shell script as nodetool")
    with contextlib.ExitStack() as stack:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="quorate-bench-")))
        mock = stack.enter_context(MockClusters(directory, args.clusters, NODES))
        cql = stack.enter_context(MockCql([cluster.hosts for cluster in mock.clusters]))
        server = stack.enter_context(Server(args.quorate.absolute(), directory))
        bench = Bench(args, server, mock, cql)
        print(f"  floor: RSS of the server without clusters {bench.rss_mb():.1f} MB")
        try:
            bench.add_clusters()
            for name, part in PARTS.items():
                if name in (args.only or PARTS):
                    print(f"{name} (load average {os.getloadavg()[0]:.1f}): {' '.join(part.__doc__.split())}")
                    part(bench)
        except Exception:
            print(f"the end of the server's log:\n{server.log()[-3000:]}", file=sys.stderr)
            raise
    print(f"{sum(bench.goals)} passed, {bench.goals.count(False)} failed")
    return 0 if all(bench.goals) else 1


if __name__ == "__main__":
    sys.exit(main())
