"""Servers that share a database: pools, redirects, drains, and clients with several URLs."""

import json
import signal
import ssl
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

from tests.server.commit_cutter import CommitCutter, Cut
from tests.server.ground import NO_NODE, Ground, add_idle_cluster
from tests.server.mocks import Receiver, webhook_options
from tests.support.client import Client
from tests.support.network import reserve_port
from tests.support.servers import Server, SimulatedCluster
from tests.support.waits import wait_for


def url_of(server: Server) -> str:
    return f"https://127.0.0.1:{server.listen.rpartition(':')[2]}"


@dataclass(frozen=True)
class Group:
    servers: dict[str, Server]
    token: str

    def __getitem__(self, name: str) -> Client:
        server = self.servers[name]
        tls = ssl.create_default_context(cafile=server.home / "server/tls-cert.pem")
        return Client(url_of(server), self.token, tls)

    def run(self, names: str, *words: str | Path) -> subprocess.CompletedProcess[str]:
        """Runs quorate with the URLs of the servers whose names are the letters of `names`."""
        urls, first = ",".join(url_of(self.servers[name]) for name in names), self.servers["a"]
        authorities = str(first.home.parent / "servers.pem")
        return first.run(*words, QUORATE_SERVER=urls, QUORATE_TOKEN=self.token, QUORATE_SERVER_CA=authorities)

    def output(self, names: str, *words: str | Path) -> str:
        done = self.run(names, *words)
        assert done.returncode == 0, done
        return done.stdout

    def add_cluster(self, name: str, cluster: SimulatedCluster, **settings: str) -> None:
        for server in self.servers.values():
            login = server.copy_login(cluster)
        body = {"settings": login | settings, "labels": {"env": "any"}}
        self[name].request("PUT", f"clusters/{cluster.name}", body).expect(201)

    def leaders(self, asked: str) -> dict[str, str | None]:
        return {pool["name"]: pool["leader"] for pool in self[asked].get("servers")["pools"]}


@contextmanager
def group(ground: Ground, **options: list[str | Path]) -> Iterator[Group]:
    """Starts a server for each keyword, in turn. Each makes its own certificate."""
    with ExitStack() as stack:
        servers = {}
        for name, own in options.items():
            database, listen = ground.postgres.options(ground.database), f"0.0.0.0:{reserve_port()}"
            server = ground.server_in(ground.directory / name, *database, *own, listen=listen)
            server.options += ["--name", name, "--advertise-url", url_of(server)]
            servers[name] = stack.enter_context(server)
        certificates = [(server.home / "server/tls-cert.pem").read_text() for server in servers.values()]
        (ground.directory / "a/servers.pem").write_text("".join(certificates))
        made = Group(servers, str(servers["a"].admin.token))
        for name in servers:
            wait_for("all heartbeats", lambda name=name: len(made[name].get("servers")["servers"]) == len(servers))
        yield made


def test_standby_answers_or_sends_clients_on(ground: Ground) -> None:
    with group(ground, a=[], b=[]) as it:
        assert "is a standby in pool default (leader: a)" in it.servers["b"].log()
        assert not (it.servers["b"].home / "server/admin-token").exists()
        it.add_cluster("a", ground.prod)
        # A change on one server is visible on the other at once.
        for name, other in ("ab", "ba"):
            viewer = it[name].create_token(f"from-{name}", "viewer")
            it[other].with_token(viewer.token).get("clusters/prod")
            it[name].request("DELETE", f"tokens/from-{name}").expect(204)
            it[other].with_token(viewer.token).request("GET", "clusters").expect_problem(401)
        sent_on = it["b"].request("GET", "clusters/prod/topology").expect(307)
        assert sent_on.headers["location"] == f"{it['a'].url}/api/v1/clusters/prod/topology"
        it["b"].with_token(None).request("GET", "clusters/prod/topology").expect_problem(401)
        assert ground.prod.seed in it.output("b", "topology", "-c", "prod")
        # The leader runs a script that only the standby has received.
        (file := ground.directory / "note.sh").write_text("#!/bin/sh\necho from the standby\n")
        it.output("b", "run", "-c", "prod", "--impact", "none", "--script", file)
        assert it.output("b", "logs", "last").count("from the standby") == 3
        listed = json.loads(it.output("b", "server", "list", "--output", "json"))
        assert [(row["name"], row["state"]) for row in listed["servers"]] == [("a", "leader"), ("b", "standby")]
        for name, leads in ("a1", "b0"):
            metrics = it[name].request("GET", "/metrics").body.decode()
            assert f'quorate_pool_leader{{pool="default"}} {leads}' in metrics, metrics
            assert ('cluster="prod"' in metrics) == (name == "a"), metrics
        form = {"Origin": it["b"].url, "Content-Type": "application/x-www-form-urlencoded"}
        login = it["b"].request("POST", "/login", f"token={it.token}".encode(), form).expect(303)
        cookie = {"Cookie": login.headers["set-cookie"].partition(";")[0]}
        wait_for("the fleet's page", lambda: b"on another server" in it["b"].request("GET", "/", headers=cookie).body)


def test_one_key_makes_one_task_on_any_server(ground: Ground) -> None:
    with group(ground, a=[], b=[]) as it, ThreadPoolExecutor(4) as pool:
        add_idle_cluster(it["a"], "idle")
        body = {"cluster": "idle", "request": {"command": "status"}}
        for key in "0123456789":
            answers = pool.map(
                lambda name, key=key: it[name].request("POST", "tasks", body, {"Idempotency-Key": key}), "abab"
            )
            assert len({answer.body for answer in answers if answer.expect(202, 409).status == 202}) == 1
        assert len(it["b"].items("tasks")) == 10


def test_each_pool_has_its_own_leader(ground: Ground) -> None:
    with group(ground, a=["--pool", "eu"], b=["--pool", "eu,us"]) as it:
        assert it.leaders("a") == {"eu": "a", "us": "b"}
        settings, _ = (server.copy_login(ground.prod) for server in it.servers.values())
        flags = ["--seed-host", settings["seed-host"], "-F", settings["ssh-config"]]
        refused = it.run("a", "cluster", "add", "prod", *flags)
        assert refused.returncode != 0 and "no server leads pool default" in refused.stderr, refused
        it.output("a", "cluster", "add", "prod", *flags, "--pool", "us")
        for pool, leader, other in (("us", "b", "a"), ("eu", "a", "b")):
            it.output(other, "cluster", "set", "prod", "--pool", pool)
            task = it[other].wait_for_task(it[other].submit("prod", "run", words=["true"], impact="none"))["id"]
            has_files = {name: any(server.home.rglob(f"*{task}*")) for name, server in it.servers.items()}
            assert has_files == {leader: True, other: False}, has_files
        assert it.output("a", "cluster", "list").split()[2] == "POOL"
        # A server says what it lacks before it has to take over.
        (it.servers["b"].secrets / settings["ssh-config"]).unlink()
        it.servers["b"].restart()
        wait_for("the warning", lambda: "ssh-config" in it.output("a", "server", "list").partition("warning: b: ")[2])
        it["a"].request("PUT", "servers/a/drain").expect_problem(409, "no-standby")


def test_standby_that_has_the_secrets_takes_over(ground: Ground) -> None:
    with group(ground, a=["--pool", "eu"], b=["--pool", "eu"], c=["--pool", "eu,us"]) as it:
        it.add_cluster("a", ground.prod, pool="eu")
        it.add_cluster("c", ground.test, pool="us")
        # No server has the files of this one.
        idle = {"settings": {"seed-host": NO_NODE, "pool": "eu"}}
        it["a"].request("PUT", "clusters/idle?check=false", idle).expect(201)
        for name, cluster in (("b", "prod"), ("c", "test")):
            (it.servers[name].secrets / cluster / "ssh_config").unlink()

        def knows_all(asked: str) -> bool:
            return [len(row["problems"]) for row in it[asked].get("servers")["servers"]] == [1, 2, 2]

        wait_for("the warnings", lambda: knows_all("a") and knows_all("b"))
        # This gives b time to take the pool.
        it.servers["c"].send_signal(signal.SIGSTOP)
        it["a"].request("PUT", "servers/a/drain").expect(204)
        wait_for("the end of a's term", lambda: it.leaders("b")["eu"] != "a")
        it.servers["b"].restart()
        it.servers["c"].send_signal(signal.SIGCONT)
        assert wait_for("a leader", lambda: it.leaders("b")["eu"]) == "c"


def test_failed_canary_stops_tasks_of_other_pools(ground: Ground) -> None:
    with group(ground, a=["--pool", "eu"], b=["--pool", "us"]) as it:
        it.add_cluster("a", ground.prod, pool="eu")
        it.add_cluster("b", ground.test, pool="us")
        request = {"command": "run", "words": ["false"], "impact": "load"}
        body = {"labels": {"env": "any"}, "request": request}
        canary, follower = it["b"].request("POST", "tasks", body).expect(202).json["tasks"]
        assert "went first" in it["b"].wait_for_task(follower["id"], "stopped")["error"]["text"], canary


def test_stress_ends_with_the_leadership(ground: Ground) -> None:
    with group(ground, a=[], b=[]) as it, ThreadPoolExecutor() as pool:
        it.add_cluster("a", ground.test)
        stress = pool.submit(it.run, "b", "stress", "-c", "test", "--rate", "1", "--duration", "100s")
        wait_for("the stress", lambda: any("stress" in row["event"]["event"] for row in it["a"].items("audit")))
        it.output("b", "server", "drain", "a")
        assert "no longer leads test" in stress.result().stderr, stress.result()


def test_loss_of_only_a_jobs_records_is_a_rollback(ground: Ground) -> None:
    with group(ground, a=[]) as it:
        it.add_cluster("a", ground.prod)
        gate = ground.directory / "gate"
        command = f"touch {gate}; while test -e {gate}; do sleep 0.3; done"
        task = it["a"].submit("prod", "run", arguments={"command": command}, impact="none", strategy="one")
        wait_for("the command", gate.exists)
        lose_last = "UPDATE job SET length = length - 1; DELETE FROM job_record WHERE seq = (SELECT length FROM job)"
        ground.postgres.sql(f"BEGIN; {lose_last}; COMMIT", ground.database)
        gate.unlink()
        wait_for("the end", lambda: it["a"].get(f"tasks/{task}")["state"] in ("stopped", "failed", "blocked"))
        assert [row["event"]["lost"] for row in it["a"].items("audit") if "lost" in row["event"]] == [0]
        assert not gate.exists(), "another node has begun"


def test_token_follows_no_redirect_without_tls(ground: Ground) -> None:
    database = ground.postgres.options(ground.database)
    first, second = (ground.server_in(ground.directory / it, *database, "--name", it) for it in "ab")
    with first, second:
        first.add_cluster(ground.prod)
        for urls, code in ((second.url, 3), (f"{second.url},{first.url}", 0)):
            done = first.run("topology", "-c", "prod", QUORATE_SERVER=urls, QUORATE_TOKEN=str(first.admin.token))
            assert done.returncode == code and ("without TLS" in done.stderr) == bool(code), done


def test_drain_and_shutdown_hand_over(ground: Ground) -> None:
    with Receiver() as receiver:
        hook = webhook_options(ground.directory, f"http://127.0.0.1:{receiver.port}/hook", bytes(32))
        with group(ground, a=hook, b=hook) as it:
            it["b"].request("PUT", "servers/c/drain").expect_problem(404, "unknown-server")
            assert "b leads pool default" in it.output("ab", "server", "drain", "a")
            assert it.leaders("a") == {"default": "b"}
            it["a"].request("GET", "/readyz").expect(503)
            it["b"].request("PUT", "servers/b/drain").expect_problem(409, "no-standby")
            assert [row["state"] for row in it["b"].get("servers")["servers"]] == ["drained", "leader"]
            it.output("ab", "server", "drain", "a", "--end")
            wait_for("readiness", lambda: it["a"].request("GET", "/readyz").status == 200)
            # An upgrade: the restart ends the drain.
            it.output("ab", "server", "drain", "a")
            assert it.servers["a"].stop() == 0
            it.servers["a"].start()
            assert it.servers["b"].stop() == 0
            wait_for("the handover", lambda: it.leaders("a") == {"default": "a"})
            ends = [row["event"] for row in it["a"].items("audit") if row["event"]["event"] == "leader-ended"]
            assert [(row["server"], row["reason"]) for row in ends] == [("a", "drained"), ("b", "shutdown")], ends
            add_idle_cluster(it["a"], "idle")
            wait_for("the last event", lambda: any(post.json["event"] == "suspended" for post in receiver.posts))
        elected = {
            post.json["seq"]: post.json["server"] for post in receiver.posts if post.json["event"] == "leader-elected"
        }
        assert list(elected.values()) == ["a", "b", "a"], elected


def test_replaced_webhook_sender_stops_its_retries(ground: Ground) -> None:
    with Receiver(status=500) as receiver:
        hook = webhook_options(ground.directory, f"http://127.0.0.1:{receiver.port}/hook", bytes(32))
        with group(ground, a=hook) as it:
            wait_for("a failed post", lambda: receiver.posts)
            # Another server has delivered all events so far, and has ended since.
            ground.postgres.sql("UPDATE webhook SET sender = 0, seq = (SELECT max(seq) FROM record)", ground.database)
            add_idle_cluster(it["a"], "idle")
            wait_for("a later event", lambda: receiver.posts[-1].json["seq"] > receiver.posts[0].json["seq"])


def test_retry_whose_commit_is_cut_is_not_repeated(ground: Ground) -> None:
    gate, failed = ground.directory / "gate", ground.directory / "failed"
    command = f"test -e {failed} || ! echo $QUORATE_ACTION >{failed} || exit 1"
    command += f"; touch {gate}; while test -e {gate}; do sleep 0.3; done"
    with (
        CommitCutter(ground.postgres.port) as proxy,
        ground.server_in(ground.directory, *ground.postgres.options(ground.database, proxy.port)) as server,
    ):
        server.add_cluster(ground.prod)
        order = {"impact": "none", "strategy": "one", "max_failures": "2"}
        task = server.admin.submit("prod", "run", arguments={"command": command}, **order)
        wait_for("the second node", gate.exists)
        body = {"instruction": "retry", "node": failed.read_text().split("/")[1]}
        proxy.cuts.append(Cut(b"INSERT INTO instruction", is_committed=True, closes=False))
        for _ in range(2):
            answer = server.admin.request("POST", f"tasks/{task}/instructions", body, {"Idempotency-Key": "k"})
            assert answer.expect(503).json["code"] == "unknown-outcome", answer
        assert ground.postgres.sql("SELECT count(*) FROM instruction", ground.database) == ["1"]
        # The node no longer counts as failed. This refusal is certain, and so is its repeat.
        for _ in range(2):
            server.admin.request("POST", f"tasks/{task}/instructions", body, {"Idempotency-Key": "l"}).expect(409)
    gate.unlink()


def test_client_outlives_the_leader(ground: Ground) -> None:
    with group(ground, a=["--leader-timeout", "20s"], b=[]) as it, ThreadPoolExecutor() as pool:
        it.add_cluster("a", ground.prod)
        gate, log = ground.directory / "gate", ground.directory / "ran"
        command = f"echo begun >>{log}; until test -e {gate}; do sleep 0.3; done; echo ended"
        running = pool.submit(it.output, "ab", "run", "-c", "prod", "--impact", "none", "--command", command)
        try:
            wait_for("the command", lambda: log.exists() or running.done() and running.result())
            it.servers["a"].send_signal(signal.SIGSTOP)
            # A frozen server accepts connections. This waits for the takeover.
            assert ground.prod.seed in it.output("ab", "topology", "-c", "prod")
            assert it.leaders("b") == {"default": "b"}
        finally:
            it.servers["a"].kill()
            gate.touch()
        running.result()
        assert log.read_text() == "begun\n" * 3
        assert it.output("ab", "logs", "last").count("ended") == 3
        it.servers["b"].kill()
        failed = it.run("ab", "jobs")
        assert failed.returncode != 0 and all(url_of(server) in failed.stderr for server in it.servers.values()), failed


def test_server_on_sqlite_has_no_standby(ground: Ground) -> None:
    with ground.server_in(ground.directory) as server:
        body = {"settings": {"seed-host": NO_NODE, "pool": "eu"}}
        server.admin.request("PUT", "clusters/idle?check=false", body).expect(201)
        [own] = server.admin.get("servers")["servers"]
        assert (own["state"], own["leads"]) == ("leader", ["eu"]), own
        server.admin.request("PUT", f"servers/{own['name']}/drain").expect_problem(409, "no-standby")
