"""Measures a leader, its standby and their PostgreSQL, which has its default settings and fsync."""

import argparse
import contextlib
import os
import re
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.server.bench import MB, NODES, PROBE_INTERVAL, Bench, cpu_seconds, proc_number
from tests.server.mock_clusters import MockClusters
from tests.server.mock_cql import MockCql
from tests.support.client import Client
from tests.support.network import enter_network_namespace
from tests.support.postgres import Postgres
from tests.support.processes import exit_on_sigterm
from tests.support.servers import Server
from tests.support.waits import wait_for

# The default of `--max-running`.
JOBS = 64
APPENDS_GOAL = 2000


def p99(samples: list[float]) -> float:
    return sorted(samples)[int(0.99 * (len(samples) - 1))]


def pid_of(process: Server | Postgres) -> int:
    assert process.process is not None
    return process.process.pid


class PostgresBench(Bench):
    def __init__(
        self, args: argparse.Namespace, servers: list[Server], mock: MockClusters, cql: MockCql, postgres: Postgres
    ):
        super().__init__(args, servers[0], mock, cql)
        self.servers, self.postgres, self.token = servers, postgres, servers[0].admin.token
        mock.settings(mock.clusters[0], servers[1].home)

    def client(self, index: int) -> Client:
        return Client(self.servers[index].url, self.token)

    def number(self, query: str) -> float:
        return float(self.postgres.sql(query, "quorate")[0])

    def database_cpu(self) -> float:
        """Counts the processes that live now, which the servers' connections do."""
        children = Path("/proc/{0}/task/{0}/children".format(pid_of(self.postgres))).read_text().split()
        total = 0.0
        for pid in children:
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                total += cpu_seconds(int(pid))
        return total

    def appends(self) -> None:
        """Each writer waits for its commit. The floor is pgbench, with one plain INSERT per transaction."""
        script = self.postgres.directory / "insert.sql"
        script.write_text("INSERT INTO floor (body) VALUES (repeat('x', 300));\n")
        self.postgres.sql("CREATE TABLE floor (id bigserial PRIMARY KEY, body text)")
        for jobs in (1, JOBS):
            rates, floors = [], []
            for _ in range(self.args.samples):
                self.postgres.sql("DROP DATABASE IF EXISTS appends; CREATE DATABASE appends")
                url = f"postgres://postgres@127.0.0.1:{self.postgres.port}/appends"
                program = self.server.quorate.parent / "examples/append_rate"
                rates.append(float(subprocess.check_output([program, url, str(jobs), "5"])))
                report = self.postgres.run(
                    "pgbench", *self.postgres.login, "-n", f"-c{jobs}", "-T5", "-f", script, "postgres"
                )
                floors.append(float(re.findall(r"tps = ([\d.]+)", report)[0]))
            self.report(f"{jobs} writers", rates, "appends a second")
            self.report("floor: pgbench", floors, "transactions a second")
            self.report("ratio", [rate / floor for rate, floor in zip(rates, floors, strict=True)], "")
        print(f"  goal {APPENDS_GOAL}: {'met' if statistics.median(rates) >= APPENDS_GOAL else 'MISSED'}")
        self.goals.append(statistics.median(rates) >= APPENDS_GOAL or self.args.no_goals)

    def idle(self) -> None:
        """The leader probes every node. Each sample is one probe interval."""

        def counters() -> list[float]:
            cpu = [*(cpu_seconds(pid_of(it)) for it in self.servers), self.database_cpu()]
            commits = self.number("SELECT xact_commit FROM pg_stat_database WHERE datname = 'quorate'")
            wal = self.number("SELECT pg_current_wal_lsn() - '0/0'")
            return [time.monotonic(), *(100 * it for it in cpu), commits, wal, self.cql.probes.value]

        rates = []
        for _ in range(self.args.samples):
            before = counters()
            time.sleep(PROBE_INTERVAL)
            seconds, *changes = (new - old for new, old in zip(counters(), before, strict=True))
            rates.append([change / seconds for change in changes])
        names = ("leader CPU", "standby CPU", "PostgreSQL CPU", "transactions", "WAL", "probes")
        units = (*["% of a core"] * 3, "a second", "bytes a second", "a second")
        for name, samples, unit in zip(names, zip(*rates, strict=True), units, strict=True):
            self.report(name, list(samples), unit)
        for name, server in zip(("leader", "standby"), self.servers, strict=True):
            self.report(f"{name} RSS", [proc_number(pid_of(server), "status", "VmRSS") * 1024 / MB], "MB")
            self.report(f"{name} open files", [len(os.listdir(f"/proc/{pid_of(server)}/fd"))], "")
        self.report("connections", [self.number("SELECT count(*) FROM pg_stat_activity WHERE usename = 'quorate'")], "")
        self.report("database", [self.number("SELECT pg_database_size('quorate')") / MB], "MB")

    def event_delays(self, index: int) -> Iterator[float]:
        """Yields the milliseconds from a request to the leader until its event comes from a server."""
        body = {"reason": "benchmark", "duration": "1m"}
        with self.client(index).events("events") as stream:
            events = iter(stream)
            for _ in range(100):
                time.sleep(self.dice.uniform(0, 0.05))
                began = time.monotonic()
                self.client(0).request("PUT", f"clusters/{self.names[-1]}/suspension", body).expect(200, 201)
                next(event for event in events if event.name == "suspended")
                yield 1000 * (time.monotonic() - began)

    def record_delays(self) -> Iterator[float]:
        """Yields the milliseconds from the time in a job's record until a client has it."""
        for _ in range(3):
            task = self.client(0).submit(self.names[0], "run", arguments={"command": "true"})
            with self.client(0).events(f"tasks/{task}/journal") as stream:
                yield from (1000 * time.time() - event.data["at"] for event in stream if event.name == "record")

    def events(self) -> None:
        """p99 of the delay until a client has an event."""
        self.ensure_tasks()
        runs = range(self.args.samples)
        self.report("a job's record", [p99(list(self.record_delays())) for _ in runs], "ms", 150)
        for index, name in enumerate(("leader", "standby")):
            self.report(f"an event from the {name}", [p99(list(self.event_delays(index))) for _ in runs], "ms", 150)
        self.client(0).request("DELETE", f"clusters/{self.names[-1]}/suspension").expect(204)

    def storage(self) -> None:
        """The growth of the tables for each job that runs `true` on six nodes."""
        size = "SELECT sum(pg_total_relation_size(oid)) FROM pg_class WHERE relowner = 'quorate'::regrole AND relkind = 'r'"
        names, admin = self.names[:20], self.client(0)
        before = self.number(size), self.number("SELECT count(*) FROM job_record"), cpu_seconds(self.pid)
        for task in [admin.submit(name, "run", arguments={"command": "true"}) for name in names]:
            admin.wait_for_task(task)
        after = self.number(size), self.number("SELECT count(*) FROM job_record"), cpu_seconds(self.pid)
        for unit, old, new in zip(("bytes", "records", "s of the leader's CPU"), before, after, strict=True):
            self.report("per job", [(new - old) / len(names)], unit)
        self.report("peak RSS of the leader", [self.rss_mb("VmHWM")], "MB")

    def seconds_to_handover(self, kills: bool) -> float:
        """Kills or drains the leader while it runs a task."""
        leader = "ab".index(self.client(0).get("servers")["pools"][0]["leader"])
        standby, gate = self.client(1 - leader), self.postgres.directory / "gate"
        gate.unlink(missing_ok=True)
        command = f"touch {gate}; while test -e {gate}; do sleep 0.1; done"
        request = {"arguments": {"command": command}, "host": [self.mock.clusters[0].hosts[0].address]}
        task = standby.submit(self.names[0], "run", **request)
        wait_for("the command", gate.exists)
        time.sleep(self.dice.random())
        with standby.events("events") as stream, ThreadPoolExecutor() as pool:
            began = time.monotonic()
            drain = f"servers/{'ab'[leader]}/drain"
            fault = pool.submit(
                self.servers[leader].kill if kills else lambda: standby.request("PUT", drain).expect(204)
            )
            next(event for event in stream if event.name == "task-started")
            seconds = time.monotonic() - began
        fault.result()
        gate.unlink()
        standby.wait_for_task(task)
        if kills:
            self.servers[leader].start()
        standby.request("DELETE", drain).expect(204)
        wait_for("a standby", lambda: all(self.client(it).get("servers")["pools"][0]["standbys"] for it in (0, 1)))
        return seconds

    def handover(self) -> None:
        """From the fault until the standby has started the leader's running task again."""
        self.ensure_tasks()
        self.report("drain", [self.seconds_to_handover(kills=False) for _ in range(self.args.samples)], "s", 2)
        self.report("kill -9", [self.seconds_to_handover(kills=True) for _ in range(self.args.samples)], "s", 20)
        print("  floor: --leader-timeout, 15 s")


PARTS = ("idle", "appends", "events", "handover", "storage")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--quorate", type=Path, required=True, help="a release binary, with examples/append_rate")
    parser.add_argument("--clusters", type=int, default=1000, help="at least 2")
    parser.add_argument("--samples", type=int, default=5)
    parser.add_argument("--only", choices=PARTS, action="append", help="may be repeated")
    parser.add_argument("--no-goals", action="store_true", help="do not fail for a missed goal, as with a debug binary")
    args = parser.parse_args()
    enter_network_namespace()
    exit_on_sigterm()
    print(f"{args.clusters} mock clusters of {NODES} nodes; all processes share {len(os.sched_getaffinity(0))} cores")
    with contextlib.ExitStack() as stack:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="quorate-bench-")))
        mock = stack.enter_context(MockClusters(directory, args.clusters, NODES))
        cql = stack.enter_context(MockCql([cluster.hosts for cluster in mock.clusters]))
        postgres = stack.enter_context(Postgres(directory))
        postgres.create_database("quorate")
        made = [
            Server(args.quorate.absolute(), directory / it, *postgres.options("quorate"), "--name", it) for it in "ab"
        ]
        bench = PostgresBench(args, [stack.enter_context(it) for it in made], mock, cql, postgres)
        bench.add_clusters()
        for name in (it for it in PARTS if it in (args.only or PARTS)):
            part = getattr(bench, name)
            print(f"{name} (load average {os.getloadavg()[0]:.1f}): {part.__doc__}", flush=True)
            part()
    print(f"{sum(bench.goals)} passed, {bench.goals.count(False)} failed")
    return 0 if all(bench.goals) else 1


if __name__ == "__main__":
    sys.exit(main())
