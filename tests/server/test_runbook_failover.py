"""A runbook in two pools, whose leaders are killed in the commit that creates a job."""

import queue
import shlex
import socket
from contextlib import ExitStack

from tests.server.commit_cutter import CommitCutter, Cut
from tests.server.crashes import NODES, SETTINGS, job_of
from tests.server.ground import Ground
from tests.server.mock_clusters import MockClusters
from tests.support.client import Client
from tests.support.homes import environment, make_home
from tests.support.network import reserve_port
from tests.support.processes import Process
from tests.support.waits import PATIENCE, wait_for

CREATION = b"INSERT INTO job ("
LINES = ("first", "second")


class DoomedServer(CommitCutter):
    """A server with its own way to the database. A cut kills it while it waits for the commit's answer."""

    def __init__(self, ground: Ground, name: str, pools: str, cuts: list[Cut]) -> None:
        super().__init__(ground.postgres.port)
        self.postgres, self.database, self.cuts = ground.postgres, ground.database, cuts
        options = [*self.postgres.options(self.database, self.port), "--leader-timeout", "3s"]
        options += ["--name", name, "--pool", pools]
        self.server = ground.server_in(ground.directory / name, *options, listen=f"127.0.0.1:{reserve_port()}")
        # The jobs that existed at each of its deaths.
        self.deaths: queue.Queue[set[str]] = queue.Queue()

    def cut(self, transaction: bytes, end: bytes, database: socket.socket) -> bool:
        if is_cut := super().cut(transaction, end, database):
            jobs = set(self.postgres.sql("SELECT id FROM job", self.database))
            self.server.kill()
            self.deaths.put(jobs)
        return is_cut


def test_leader_dies_before_and_after_each_job_is_created(ground: Ground) -> None:
    """In pool eu, the standby takes over. Pool us has none, and its turn comes from the other server."""
    log, file, cuts = ground.directory / "ran", ground.directory / "book.runbook", []
    commands = (shlex.quote(f'echo "$QUORATE_ACTION {line}" >>{log}') for line in LINES)
    file.write_text("".join(f"run --impact none --command {command}\n" for command in commands))
    with ExitStack() as stack:
        mock = stack.enter_context(MockClusters(ground.directory, 2, NODES))
        a = stack.enter_context(DoomedServer(ground, "a", "eu", cuts))
        b = stack.enter_context(DoomedServer(ground, "b", "eu,us", cuts))
        for doomed in (a, b):
            stack.enter_context(doomed.server).wait_for_log("leads pool")
        admin = a.server.admin
        # The runbook's order is not that of the names.
        us, eu = mock.clusters
        for cluster, pool, leader in ((eu, "eu", a), (us, "us", b)):
            settings, _ = (mock.settings(cluster, doomed.server.home) for doomed in (a, b))
            body = {"settings": settings | SETTINGS | {"pool": pool}}
            Client(leader.server.url, admin.token).request("PUT", f"clusters/{cluster.name}", body).expect(201)

        def cut_next_creation() -> None:
            cuts.extend(Cut(CREATION, is_committed, closes=False) for is_committed in (False, True))

        def wait_for_death() -> set[str]:
            def find() -> DoomedServer | None:
                assert client.is_running(), client.log()
                return next((doomed for doomed in (a, b) if not doomed.deaths.empty()), None)

            return wait_for("the creation of a job", find).deaths.get()

        def start_dead_servers() -> None:
            for doomed in (a, b):
                if not doomed.server.is_running():
                    doomed.server.start()
                    doomed.server.wait_for_log("leads pool")

        cut_next_creation()
        client = stack.enter_context(Process(ground.directory / "client.log"))
        login = {"QUORATE_SERVER": f"{a.server.url},{b.server.url}", "QUORATE_TOKEN": str(admin.token)}
        words = [a.server.quorate, "runbook", "start", file, "-c", eu.name, "-c", us.name]
        client.spawn(words, environment(make_home(ground.directory / "operator")) | login)
        existing = []
        for cluster in (eu, us):
            for line in LINES:
                existing.append(wait_for_death())
                if cluster is us:
                    start_dead_servers()
                existing.append(wait_for_death())
                if (cluster, line) != (us, LINES[-1]):
                    cut_next_creation()
                start_dead_servers()
        assert client.process and client.process.wait(PATIENCE) == 0, client.log()
        [runbook] = admin.get("runbooks")["runbooks"]

    assert [cluster["name"] for cluster in runbook["clusters"]] == [eu.name, us.name]
    steps = [step for cluster in runbook["clusters"] for step in cluster["steps"]]
    assert [step["state"] for step in steps] == ["passed"] * 4
    jobs = [step["job"] for step in steps]
    assert existing == [set(jobs[:count]) for count in (0, 1, 1, 2, 2, 3, 3, 4)]
    ran = [(job_of(action), line) for action, line in map(str.split, log.read_text().splitlines())]
    assert ran == [step for step in zip(jobs, LINES * 2, strict=True) for _ in range(NODES)]
