"""Tests self-healing and check-in with the real binary, and mock clusters behind a real sshd.

Needs `ip`, `sshd`, `curl` and `openssl`.
"""

import json
import os
import re
import shutil
import ssl
import subprocess
import time
from collections.abc import Iterator
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import pytest

from tests.server.faulty_clusters import FaultyClusters, Node
from tests.server.ground import past_events, suspend
from tests.server.mocks import Receiver, webhook_options
from tests.support.client import Client
from tests.support.homes import environment
from tests.support.key_pairs import make_pair
from tests.support.paths import QUORATE
from tests.support.servers import Server
from tests.support.waits import PATIENCE, wait_for

PROBE_INTERVAL = 0.5
# So short that only the limits keep the server from acting.
WAITS = ["start-stopped=2s", "restart-wedged=2s", "replace-dead=2s", "quiet=0s"]
ACT = ["all=act", "seeds-drift=off"]


@dataclass
class World:
    directory: Path
    mock: FaultyClusters
    server: Server
    admin: Client
    receiver: Receiver

    def add(self, count: int, heal: list[str]) -> None:
        """Adds the first clusters, and waits until their probes succeed."""
        for cluster in self.mock.clusters[:count]:
            settings = self.mock.settings(cluster, self.server.home)
            settings |= {"cql-direct": True, "stable": "0s", "heal": heal, "heal-wait": WAITS}
            self.admin.request("PUT", f"clusters/{cluster.name}", {"settings": settings}).expect(201)
        self.wait_until_healthy()

    def wait_until_healthy(self) -> None:
        wait_for("all nodes", lambda: {it["health"] for it in self.admin.items("clusters")} <= {"UP", "SLOW"})

    def cli(self, *words: str | Path, code: int = 0) -> str:
        variables = {
            "QUORATE_SERVER": self.server.url,
            "QUORATE_SERVER_CA": str(self.directory / "ca.pem"),
            "QUORATE_TOKEN_FILE": str(self.server.home / "server/admin-token"),
        }
        env = environment(self.directory / "operator") | variables
        ended = subprocess.run([self.server.quorate, *words], env=env, capture_output=True, text=True, check=False)
        assert ended.returncode == code, ended
        return ended.stderr if code else ended.stdout

    def finding(self, node: Node, **wanted: Any) -> dict[str, Any]:
        """Waits for a finding about a node that has these values."""
        wanted["node"] = node.address

        def find() -> dict[str, Any] | None:
            return next((it for it in self.admin.items("findings") if wanted.items() <= it.items()), None)

        # The restart of a wedged node alone may wait for a minute.
        return wait_for(f"a finding with {wanted}", find, 2 * PATIENCE)

    def events(self, name: str) -> list[Any]:
        return [it.data for it in past_events(self.admin) if it.name == name]

    def metrics(self) -> str:
        return self.admin.request("GET", "/metrics").expect(200).body.decode()

    def assert_idle(self) -> None:
        """Checks that nothing was queued or run, after many more readings."""
        time.sleep(20 * PROBE_INTERVAL)
        assert not self.admin.items("tasks"), self.admin.items("tasks")
        assert not self.mock.commands_run(), self.mock.commands_run()


@pytest.fixture
def world(directory: Path) -> Iterator[World]:
    authority = make_pair(directory, "ca")
    own = make_pair(directory, "own", authority)
    with FaultyClusters(directory, 4) as mock, Receiver() as receiver:
        options = webhook_options(directory, f"http://127.0.0.1:{receiver.port}/", os.urandom(32))
        options += ["--probe-interval", f"{PROBE_INTERVAL * 1000:.0f}ms"]
        server = Server(QUORATE, directory, *options, "--tls-cert", own.certificate, "--tls-key", own.key)
        with server:
            admin = replace(server.admin, tls=ssl.create_default_context(cafile=authority.certificate))
            world = World(directory, mock, server, admin, receiver)
            yield world
            # pytest shows this if the test has failed.
            print(json.dumps(world.admin.items("findings")))


def holds(finding: dict[str, Any]) -> list[str]:
    return [hold["kind"] for hold in finding["holds"]]


def test_stopped_and_wedged_nodes_are_restarted_once(world: World) -> None:
    world.add(1, ACT)
    first, second, _ = world.mock.nodes[0]
    for node, rule, cause in ((first, "start-stopped", first.stop), (second, "restart-wedged", second.wedge)):
        cause()
        finding = world.finding(node, rule=rule, end="repaired")
        assert world.admin.get(f"tasks/{finding['task']}")["by"] == f"heal:{rule}"
        assert node.starts == 1 and node.serves()
        world.wait_until_healthy()
    first.stop()
    world.finding(first, state="open")
    world.server.restart()
    world.admin = replace(world.admin, url=world.server.url)
    time.sleep(20 * PROBE_INTERVAL)
    assert holds(world.finding(first, state="open")) == ["node-budget"] and first.starts == 1
    first.start()
    world.finding(first, end="gone")
    posted = {"finding", "finding-queued", "finding-ended"}
    wait_for("the webhooks", lambda: posted <= {it.json["event"] for it in world.receiver.posts})


def test_healthy_cluster_costs_no_login(world: World) -> None:
    world.add(1, ACT)

    def stays_without_login() -> bool:
        world.mock.forget()
        world.assert_idle()
        return world.mock.reached() == 0

    # The server reads a new cluster once, and no event marks the end of that.
    wait_for("the logins to end", stays_without_login)
    assert stays_without_login()


def test_operator_declines_and_accepts(world: World) -> None:
    world.add(1, ["start-stopped=propose"])
    node = world.mock.nodes[0][0]
    node.stop()
    finding = world.finding(node, state="open")
    shown = world.cli("findings", "show", finding["id"])
    for text in ("no Cassandra process", f"restart -c c0000 --node {node.address}", "is set to propose"):
        assert text in shown, shown
    assert 'quorate_findings{cluster="c0000",rule="start-stopped",state="open"} 1' in world.metrics()
    world.cli("findings", "decline", finding["id"])
    world.cli("cluster", "set", "c0000", "--heal", "start-stopped=act")
    world.assert_idle()
    assert "declined" in world.cli("findings")
    line = re.findall(r"`quorate (findings accept .*)`", world.cli("findings", "show", finding["id"]))[0].split()
    assert "has changed since" in world.cli(*line[:-1], "2001-02-03T04:05:06.000Z", code=3)
    world.cli(*line)
    assert world.finding(node, end="repaired")["accepted_by"] == "admin" and node.starts == 1


def test_finding_is_checked_before_its_task_begins(world: World) -> None:
    world.add(1, ["start-stopped=propose"])
    node = world.mock.nodes[0][0]
    node.stop()
    suspend(world.admin, "c0000")
    path = f"findings/{world.finding(node, state='open')['id']}"
    world.admin.request("POST", f"{path}/decision", {"decision": "accept"}).expect(200)
    task = world.admin.get(path)["task"]
    shutil.rmtree(node.home / "data")
    world.admin.request("DELETE", "clusters/c0000/suspension").expect(204)
    world.admin.wait_for_task(task, "cancelled")
    assert not world.mock.commands_run() and world.events("finding-withdrawn")


def test_partition_leads_to_no_action(world: World) -> None:
    # A server with one cluster, and one with so many that it calls itself blind.
    for count in (1, 4):
        for cluster in world.admin.items("clusters"):
            world.admin.request("DELETE", f"clusters/{cluster['name']}", headers={"If-Match": "*"}).expect(204)
        world.add(count, ACT)
        with world.mock.cut_off():
            wait_for("the probes to fail", lambda: "UP" not in {it["health"] for it in world.admin.items("clusters")})
            wait_for("blindness", lambda count=count: count == 1 or "quorate_blind 1" in world.metrics())
            world.assert_idle()
        world.wait_until_healthy()
        world.assert_idle()
    assert not world.admin.items("findings")
    # The same settings do act on a real fault.
    world.mock.nodes[0][0].stop()
    world.finding(world.mock.nodes[0][0], end="repaired")


def test_outage_in_three_clusters_leads_to_no_action(world: World) -> None:
    world.add(4, ACT)
    stopped = [nodes[0] for nodes in world.mock.nodes[:3]]
    for node in stopped:
        node.stop()
    for node in stopped:
        wait_for("the breaker", lambda node=node: holds(world.finding(node, state="open")) == ["breaker"])
    world.server.restart()
    world.admin = replace(world.admin, url=world.server.url)
    world.assert_idle()
    assert all(holds(world.finding(node)) == ["breaker"] for node in stopped)
    assert "quorate_heal_breaker_tripped 1" in world.metrics() and "findings reset" in world.cli("findings")
    wait_for("the webhook", lambda: "breaker" in {it.json["event"] for it in world.receiver.posts})
    world.cli("findings", "reset")
    for node in stopped:
        world.finding(node, end="repaired")


class Machine:
    """The files of a machine that runs the script. Its curl also writes down its arguments."""

    def __init__(self, world: World, name: str, address: str, has_data: bool = False) -> None:
        self.directory = directory = world.directory / name
        for folder in ("bin", "conf", "data/data"):
            (directory / folder).mkdir(parents=True)
        (directory / "conf/cassandra.yaml").touch()
        if has_data:
            (directory / "data/data/nb-1-big-Data.db").touch()
        shutil.copy(world.mock.directory / "host_key.pub", directory)
        (directory / "bin/curl").write_text(f'#!/bin/sh\n(echo "$@"; env) >>calls\nexec {shutil.which("curl")} "$@"\n')
        (directory / "bin/curl").chmod(0o755)
        self.token = world.cli("check-in", "token", "create", name, "-c", "c0000", "--dc", "dc1").strip()
        (directory / "token").write_text(self.token)
        (directory / "script").write_text(world.cli("check-in", "script"))
        self.env = {"PATH": f"{directory}/bin:{os.environ['PATH']}", "CASSANDRA_CONF": f"{directory}/conf"}
        self.env |= {"QUORATE_JOIN_TOKEN_FILE": "token", "QUORATE_STATE_DIR": "state", "QUORATE_SSH_DIR": "."}
        self.env |= {"QUORATE_ADDRESS": address}

    def use_other_host_key(self) -> None:
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", self.directory / "other"], check=True)
        shutil.move(self.directory / "other.pub", self.directory / "host_key.pub")

    def run(self, is_later: bool = True) -> str:
        if is_later:
            (self.directory / "state/time").unlink(missing_ok=True)
        ended = subprocess.run(
            ["sh", "script"], cwd=self.directory, env=self.env, capture_output=True, text=True, check=False
        )
        return (ended.stderr if ended.returncode else ended.stdout).strip()


def test_script_pins_the_ca_and_hides_its_secrets(world: World) -> None:
    world.add(1, ACT)
    machine, other = Machine(world, "spare", "127.1.0.9"), Machine(world, "other", "127.1.0.10")
    calls = machine.directory / "calls"
    assert machine.run() == "new" and not (machine.directory / "token").exists()
    first = calls.read_text()
    assert machine.run(is_later=False) == "new" and calls.read_text() == first, "it asked twice in a minute"
    assert machine.run() == "new" and len(world.events("check-in")) == 1
    assert "127.1.0.9" in world.cli("check-in", "list")

    (other.directory / "token").write_text(machine.token)
    assert "is used up" in other.run()
    (other.directory / "token").write_text(other.token)
    foreign = make_pair(world.directory, "foreign").certificate
    (other.directory / "script").write_text(world.cli("check-in", "script", "--ca", foreign))
    other.env["CURL_CA_BUNDLE"] = other.env["SSL_CERT_FILE"] = str(world.directory / "ca.pem")
    assert "no server has answered" in other.run()

    audit = json.dumps(world.admin.items("audit?limit=1000"))
    for secret in (machine.token, (machine.directory / "state/key").read_text()):
        assert secret not in calls.read_text() + audit + world.server.log()
    (listed,) = world.admin.items("check-ins")
    world.cli("check-in", "forget", listed["id"])
    assert "does not know this machine" in machine.run()


def test_logins_check_the_reported_host_keys(world: World) -> None:
    world.add(1, ACT)
    _, second, third = world.mock.nodes[0]

    def can_log_in(node: Node) -> bool:
        task = world.admin.submit("c0000", "run", words=["true"], host=[node.address], impact="none")
        return wait_for(task, lambda: (it := world.admin.get(f"tasks/{task}"))["ended"] and it["state"]) == "done"

    # A known key stays.
    impostor = Machine(world, "impostor", second.address, has_data=True)
    impostor.use_other_host_key()
    impostor.run()
    assert can_log_in(second)

    known = world.mock.known_hosts
    known.write_text("".join(it for it in known.read_text().splitlines(True) if f"[{third.address}]" not in it))
    assert not can_log_in(third)
    member = Machine(world, "member", third.address, has_data=True)
    assert member.run() == "known" and can_log_in(third)
    member.use_other_host_key()
    second_claim = Machine(world, "second-claim", third.address, has_data=True)
    second_claim.use_other_host_key()
    assert (member.run(), second_claim.run()) == ("known", "stranger") and can_log_in(third)

    known.write_text("".join(it for it in known.read_text().splitlines(True) if f"[{second.address}]" not in it))
    assert not can_log_in(second), "the impostor's key is not that of the host"
