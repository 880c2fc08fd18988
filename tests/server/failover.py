"""Two servers share the work of `crashes.py`, while they and their PostgreSQL fail."""

import argparse
import collections
import itertools
import random
import signal
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

from tests.server.commit_cutter import CommitCutter, Cut
from tests.server.crash_clients import AnyServer, is_ready, persistently
from tests.server.crashes import CHECKS, NODES, Crashes, Results, job_of
from tests.server.mock_clusters import MockClusters, machines
from tests.support.network import enter_network_namespace
from tests.support.postgres import PgBouncer, Postgres
from tests.support.processes import exit_on_sigterm
from tests.support.servers import Server
from tests.support.waits import PATIENCE, wait_for

LEADER_TIMEOUT = 4
FREEZE_SECONDS = 60

ROLLBACKS = ("rollback_repeats_no_finished_work", "rollback_repeats_no_running_work")


def starts(server: Server) -> bool:
    """A server exits if it cannot log in, and PgBouncer refuses logins for a moment after an outage."""
    try:
        server.start()
    except AssertionError as error:
        if "cannot use database" not in str(error):
            raise
    return server.is_running()


class Failover(Crashes):
    # An outage may last for two slots, of which only the newer runs.
    slot_outcomes = ("queued", "coalesced", "missed")

    def __init__(
        self, servers: dict[str, Server], mock: MockClusters, seed: int, proxy: CommitCutter, postgres: Postgres
    ):
        super().__init__(servers["a"], mock, seed)
        self.servers, self.proxy, self.postgres = servers, proxy, postgres
        self.admin = AnyServer(",".join(it.url for it in servers.values()), self.admin.token)

    def leader(self) -> str:
        """Waits until one server leads, and the other stands by."""

        def find() -> str | None:
            states = {it["state"]: it["name"] for it in persistently(lambda: self.admin.get("servers"))["servers"]}
            return states.get("leader") if "standby" in states else None

        return wait_for("a leader and a standby", find)

    def wait_for_takeover(self, old: str) -> None:
        def leader() -> Any:
            return persistently(lambda: self.admin.get("servers"))["pools"][0]["leader"]

        wait_for("a takeover", lambda: leader() not in (None, old))

    def wait_for_work(self) -> None:
        """Returns at a random moment of running jobs."""
        self.wait_for_commands(self.dice.randint(1, len(self.mock.clusters)))
        time.sleep(self.dice.uniform(0, 0.5))
        self.counts["nodes down at a fault"] += sum((node / "down").exists() for node in self.nodes)

    @contextmanager
    def fed(self) -> Iterator[None]:
        """Keeps all queues filled."""
        self.is_ending.clear()
        with ThreadPoolExecutor() as pool:
            feeder = pool.submit(self.feed)
            try:
                yield
            finally:
                self.is_ending.set()
            feeder.result()

    def kill_leader(self, times: int) -> None:
        for number in range(times):
            # Every fifth kill hits a leader that is still taking over.
            if number % 5 != 3:
                self.wait_for_work()
            server = self.servers[name := self.leader()]
            assert server.is_running(), "the server has exited by itself"
            server.kill()
            self.counts["kills"] += 1
            # Every fifth is restarted at once, as systemd does, and races with the standby.
            if number % 5 != 4:
                self.wait_for_takeover(name)
            server.start()

    def freeze_leader(self, seconds: float) -> None:
        self.wait_for_work()
        server, end = self.servers[name := self.leader()], time.monotonic() + seconds
        server.send_signal(signal.SIGSTOP)
        try:
            # A signal takes a moment. A request that slipped in would never be answered.
            wait_for("the freeze", lambda: not is_ready(server.url))
            self.wait_for_takeover(name)
            self.wait_for_work()
            time.sleep(max(0, end - time.monotonic()))
        finally:
            server.send_signal(signal.SIGCONT)

    def drain_leader(self) -> None:
        self.wait_for_work()
        name = self.leader()
        self.admin.request("PUT", f"servers/{name}/drain").expect(204)
        self.wait_for_takeover(name)
        self.admin.request("DELETE", f"servers/{name}/drain").expect(204)

    def wait_for_stall(self) -> None:
        for server in self.servers.values():
            wait_for("a server to miss its database", lambda url=server.url: not is_ready(url))

    def stop_database(self, end: Callable[[], object], seconds: float) -> None:
        self.wait_for_work()
        end()
        self.wait_for_stall()
        time.sleep(seconds)
        self.postgres.start()

    def shut_down_database(self) -> None:
        self.postgres.send_signal(signal.SIGINT)
        wait_for("PostgreSQL to stop", lambda: not self.postgres.is_running())

    def cut_commits(self, outages: tuple[bool, ...]) -> None:
        tables = (b"INSERT INTO job_record", b"INSERT INTO record", b"INSERT INTO reply")
        for statement, is_committed, closes in itertools.product(tables, (True, False), outages):
            self.proxy.cuts.append(cut := Cut(statement, is_committed, closes))
            assert cut.done.wait(PATIENCE), f"there was no commit for {cut}"
            if closes:
                self.wait_for_stall()
                self.proxy.is_open = True
            self.counts["cut commits"] += 1

    def vanish_in_a_statement(self) -> None:
        """The database never learns that the leader's connection is dead."""
        name = self.leader()
        self.proxy.has_hung.clear()
        assert self.proxy.has_hung.wait(PATIENCE), "there was no append"
        self.servers[name].kill()
        self.wait_for_takeover(name)
        self.servers[name].start()

    def stop_both_during_restart(self) -> None:
        """Neither server relies on the other, so the node that is down comes back."""
        self.leader()
        nodes = self.nodes[-NODES:]
        for node in nodes:
            (node / "held").touch()
        self.submit(next(self.keys), {"cluster": self.mock.clusters[-1].name, "request": {"command": "restart"}})
        wait_for("a node to stop", lambda: any((node / "down").exists() for node in nodes))
        for server in sorted(self.servers.values(), key=lambda it: it is not self.servers[self.leader()]):
            server.send_signal(signal.SIGTERM)
        wait_for(
            "a server to wait", lambda: any("stopping after the running" in it.log() for it in self.servers.values())
        )
        for node in nodes:
            (node / "held").unlink()
        wait_for("both to exit", lambda: not any(server.is_running() for server in self.servers.values()))
        assert not any((node / "down").exists() for node in nodes), "a node was left down"
        for server in self.servers.values():
            server.start()
        self.wait_until_idle()

    def survive(self, kills: int, is_short: bool) -> None:
        for server in self.servers.values():
            self.mock.settings(self.mock.clusters[0], server.home)
        self.prepare()
        faults: dict[str, Callable[[], None]] = {
            "a drain": self.drain_leader,
            "kills": lambda: self.kill_leader(kills),
            "a freeze": lambda: self.freeze_leader(0 if is_short else FREEZE_SECONDS),
            "a crash of PostgreSQL": lambda: self.stop_database(self.postgres.kill, 0),
            "a stop of PostgreSQL": lambda: self.stop_database(self.shut_down_database, LEADER_TIMEOUT),
            "cut commits": lambda: self.cut_commits((False,) if is_short else (False, True)),
            "a dead connection": self.vanish_in_a_statement,
        }
        with self.fed():
            for name, fault in faults.items():
                began = time.monotonic()
                fault()
                print(f"{name}: {time.monotonic() - began:.0f} s", flush=True)
        self.end_schedule()
        self.stop_both_during_restart()
        self.read_results()

    def server_never_panicked(self) -> None:
        assert all("panicked" not in server.log() for server in self.servers.values())

    def roll_back(self, ends_work: bool) -> list[dict[str, Any]]:
        """Restores a copy whose running and queued tasks have gone on since. Returns those tasks."""
        self.admin.request("DELETE", f"clusters/{self.mock.clusters[0].name}/suspension").expect(204, 404, 409)
        # Nobody follows a task that will be lost.
        self.followed_share = 0
        with self.fed():
            self.wait_for_work()
            copy = self.postgres.copy()
            self.wait_for_commands(NODES * len(self.mock.clusters))
        if ends_work:
            self.wait_until_idle()
        self.postgres.kill()
        self.postgres.restore(copy)
        # One server remembers the lost records itself, and the other through its home directory.
        self.servers["b"].kill()
        self.postgres.start()
        wait_for("b to start", lambda: starts(self.servers["b"]))
        self.wait_until_settled()
        events = [entry["event"] for entry in self.admin.items("audit?limit=1000")]
        after = list(itertools.takewhile(lambda it: it["event"] != "rolled-back", reversed(events)))
        assert len(after) < len(events) and all(it["event"] != "task-queued" for it in after), after
        tasks = [self.admin.get(f"tasks/{id}") for id in {it["task"] for it in after if it.get("task")}]
        self.counts.update(f"{task['state']} after a rollback" for task in tasks)
        assert tasks and all(task["job"] or task["state"] == "stopped" for task in tasks), tasks
        return tasks

    def wait_until_settled(self) -> None:
        """Waits until each task has ended, needs a decision, or waits for a lost job's lock or node."""
        clusters, since = {it.name: it for it in self.mock.clusters}, time.monotonic()

        def is_settled(task: dict[str, Any]) -> bool:
            has_stopped_node = any(clusters[task["cluster"]].tools.glob("nodes/*/down"))
            return task["state"] == "blocked" or "is locked by job" in str(task["reason"]) or has_stopped_node

        def stays_settled() -> bool:
            nonlocal since
            tasks = self.unfinished()
            since = since if all(map(is_settled, tasks)) else time.monotonic()
            # A node is also down for a moment in a restart that goes on.
            return time.monotonic() > since + 5 or all(task["state"] == "blocked" for task in tasks)

        wait_for("the tasks to settle", stays_settled, 2 * PATIENCE)

    def check_nothing_ran_twice(self) -> None:
        for node in self.nodes:
            # A lost stop or start of the service is tried again, as a new action.
            ran = collections.Counter(
                (action if step.startswith("cassandra ") else job_of(action), step)
                for action, step in machines.ran(node)
            )
            assert max(ran.values()) == 1, f"{node.name} repeated {[it for it, count in ran.items() if count > 1]}"
        self.quorum_was_never_lost()

    def rollback_repeats_no_finished_work(self) -> None:
        tasks = self.roll_back(ends_work=True)
        # Not even if an operator continues the jobs: the nodes remember their actions.
        for task in tasks:
            if task["job"] and task["state"] != "done":
                self.admin.request("POST", f"tasks/{task['id']}/continue", {}).expect(202)
        wait_for("the jobs to end", lambda: all(task["state"] == "blocked" for task in self.unfinished()), 2 * PATIENCE)
        self.check_nothing_ran_twice()
        assert not any((node / "down").exists() for node in self.nodes), "a node was left down"
        for node in self.nodes:
            generation = (node / "generation").read_text().strip()
            assert not (node / f"closed.{generation}").exists(), f"the CQL port of {node.name} was left closed"
        for task in self.unfinished():
            self.admin.request("POST", f"tasks/{task['id']}/instructions", {"instruction": "cancel"}).expect(200)

    def rollback_repeats_no_running_work(self) -> None:
        self.roll_back(ends_work=False)
        self.check_nothing_ran_twice()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--quorate", type=Path, required=True)
    parser.add_argument("--kills", type=int, default=100)
    parser.add_argument("--short", action="store_true", help="a short freeze, half of the cuts, and one rollback")
    parser.add_argument("--clusters", type=int, default=20)
    parser.add_argument("--pgbouncer", action="store_true", help="put a transaction pooler before PostgreSQL")
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 32))
    args = parser.parse_args()
    enter_network_namespace()
    exit_on_sigterm()
    print(f"seed {args.seed}", flush=True)
    directory, results = Path(tempfile.mkdtemp(prefix="quorate-failover-")), Results()
    with ExitStack() as stack:
        postgres = stack.enter_context(Postgres(directory))
        postgres.create_database("quorate")
        port = stack.enter_context(PgBouncer(postgres)).port if args.pgbouncer else postgres.port
        proxy = stack.enter_context(CommitCutter(port))
        mock = stack.enter_context(MockClusters(directory, args.clusters, NODES))
        options = [*postgres.options("quorate", proxy.port), "--leader-timeout", f"{LEADER_TIMEOUT}s"]
        servers = {}
        # The namespace has no other listener, so these ports are free at every start.
        for name, listen in (("a", "127.0.0.1:8742"), ("b", "127.0.0.1:8743")):
            server = Server(args.quorate.absolute(), directory / name, *options, "--name", name, listen=listen)
            servers[name] = stack.enter_context(server)
        test = Failover(servers, mock, args.seed, proxy, postgres)
        if results.attempt("queues_go_on_through_all_faults", test.survive, args.kills, args.short):
            for name in [*(check.__name__ for check in CHECKS), *ROLLBACKS[args.short :]]:
                results.attempt(name, getattr(test, name))
    return results.conclude(test.counts, directory)


if __name__ == "__main__":
    sys.exit(main())
