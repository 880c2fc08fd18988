"""Servers that share a database: pools, redirects, drains, and clients with several URLs."""

from __future__ import annotations

import json
import signal
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

from client import Client, wait_for
from ground import NO_NODE, Ground, add_idle_cluster
from harness import Server
from mocks import Receiver
from webhooks import webhook_options


@dataclass(frozen=True)
class Group:
    servers: dict[str, Server]
    token: str

    def __getitem__(self, name: str) -> Client:
        return Client(self.servers[name].url, self.token)

    def run(self, names: str, *words: str | Path) -> subprocess.CompletedProcess[str]:
        """Runs quorate with the URLs of the servers whose names are the letters of `names`."""
        urls = ",".join(self.servers[name].url for name in names)
        return self.servers["a"].run(*words, QUORATE_SERVER=urls, QUORATE_TOKEN=self.token)

    def output(self, names: str, *words: str | Path) -> str:
        done = self.run(names, *words)
        assert done.returncode == 0, done
        return done.stdout

    def leaders(self, asked: str) -> dict[str, str | None]:
        return {pool["name"]: pool["leader"] for pool in self[asked].get("servers")["pools"]}


@contextmanager
def group(ground: Ground, **options: list[str | Path]) -> Iterator[Group]:
    """Starts a server for each keyword, in turn. Each has the login of the cluster `prod`."""
    with ExitStack() as stack:
        servers = {}
        for name, own in options.items():
            server = ground.server_in(ground.directory / name, *ground.postgres.options(ground.database), *own)
            server.options += ["--name", name]
            server.copy_login(ground.prod)
            servers[name] = stack.enter_context(server)
        made = Group(servers, str(servers["a"].admin.token))
        for name in servers:
            wait_for("all heartbeats", lambda name=name: len(made[name].get("servers")["servers"]) == len(servers))
        yield made


def standby_answers_or_sends_clients_on(ground: Ground) -> None:
    with group(ground, a=[], b=[]) as it:
        assert "stands by for a in pool default" in it.servers["b"].log()
        assert not (it.servers["b"].home / "server/admin-token").exists()
        it.servers["a"].add_cluster(ground.prod)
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


def one_key_makes_one_task_on_any_server(ground: Ground) -> None:
    with group(ground, a=[], b=[]) as it, ThreadPoolExecutor(4) as pool:
        add_idle_cluster(it["a"], "idle")
        body = {"cluster": "idle", "request": {"command": "status"}}
        for key in "0123456789":
            answers = pool.map(lambda name, key=key: it[name].request("POST", "tasks", body, {"Idempotency-Key": key}), "abab")
            assert len({answer.body for answer in answers if answer.expect(202, 409).status == 202}) == 1
        assert len(it["b"].items("tasks")) == 10


def each_pool_has_its_own_leader(ground: Ground) -> None:
    with group(ground, a=["--pool", "eu"], b=["--pool", "eu,us"]) as it:
        assert it.leaders("a") == {"eu": "a", "us": "b"}
        settings = it.servers["a"].copy_login(ground.prod)
        flags = ["--seed-host", settings["seed-host"], "-F", settings["ssh-config"]]
        refused = it.run("a", "cluster", "add", "prod", *flags)
        assert refused.returncode != 0 and "no server leads pool default" in refused.stderr, refused
        it.output("a", "cluster", "add", "prod", *flags, "--pool", "us")
        for pool, leader, other in (("us", "b", "a"), ("eu", "a", "b")):
            it.output(other, "cluster", "set", "prod", "--pool", pool)
            task = it[other].wait_for_task(it[other].submit("prod", "run", words=["true"], impact="none"))["id"]
            has_files = {name: any(server.home.rglob(f"*{task}*")) for name, server in it.servers.items()}
            assert has_files == {leader: True, other: False}, has_files
        # A server says what it lacks before it has to take over.
        (it.servers["b"].secrets / settings["ssh-config"]).unlink()
        it.servers["b"].restart()
        wait_for("the warning", lambda: "ssh-config" in it.output("a", "server", "list").partition("warning: b: ")[2])


def drain_and_shutdown_hand_over(ground: Ground) -> None:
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
        elected = {post.json["seq"]: post.json["server"] for post in receiver.posts if post.json["event"] == "leader-elected"}
        assert list(elected.values()) == ["a", "b", "a"], elected


def client_outlives_the_leader(ground: Ground) -> None:
    with group(ground, a=[], b=[]) as it, ThreadPoolExecutor() as pool:
        it.servers["a"].add_cluster(ground.prod)
        gate, log = ground.directory / "gate", ground.directory / "ran"
        command = f"echo begun >>{log}; until test -e {gate}; do sleep 0.1; done; echo ended"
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
        assert failed.returncode != 0 and all(server.url in failed.stderr for server in it.servers.values()), failed


def server_on_sqlite_has_no_standby(ground: Ground) -> None:
    with ground.server_in(ground.directory) as server:
        body = {"settings": {"seed-host": NO_NODE, "pool": "eu"}}
        server.admin.request("PUT", "clusters/idle?check=false", body).expect(201)
        [own] = server.admin.get("servers")["servers"]
        assert (own["state"], own["leads"]) == ("leader", ["eu"]), own
        server.admin.request("PUT", f"servers/{own['name']}/drain").expect_problem(409, "no-standby")


TESTS = [
    standby_answers_or_sends_clients_on,
    one_key_makes_one_task_on_any_server,
    each_pool_has_its_own_leader,
    drain_and_shutdown_hand_over,
    client_outlives_the_leader,
    server_on_sqlite_has_no_standby,
]
