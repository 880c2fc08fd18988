"""The verbs of the released command line, with a new server and a simulated cluster."""

import json
import os
import pty
import select
import subprocess
import termios
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.support.servers import Server, SimulatedCluster
from tests.support.waits import wait_for
from tests.upgrade.releases import CommandLine, Release


@pytest.fixture(scope="module")
def cluster(new: Release, shared_directory: Path) -> Iterator[SimulatedCluster]:
    with SimulatedCluster(new.binary, shared_directory, "prod") as simulated:
        yield simulated


@pytest.fixture
def server(new: Release, directory: Path) -> Iterator[Server]:
    with Server(new.binary, directory) as started:
        yield started


def login(server: Server) -> dict[str, str]:
    return {"QUORATE_SERVER": server.url, "QUORATE_TOKEN": str(server.admin.token)}


@pytest.fixture
def quorate(old: Release, server: Server, cluster: SimulatedCluster, directory: Path) -> CommandLine:
    line, settings = CommandLine(old, directory, login(server)), server.copy_login(cluster)
    line(f"cluster add prod --seed-host {cluster.seed} -F {settings['ssh-config']} --stable 100ms")
    return line


def last_task(server: Server) -> str:
    return server.admin.items("tasks")[0]["id"]


def test_it_reads_clusters_and_commands(quorate: CommandLine, server: Server, cluster: SimulatedCluster) -> None:
    for command in server.admin.get("commands")["commands"]:
        assert "Usage:" in quorate(f"{command['name']} --help")
    quorate("cluster set prod --label team=shop")
    quorate("cluster list", "prod")
    quorate("cluster show prod", "team")
    for verb in ("topology", "health", "status", "plan restart", "restart --dry-run"):
        quorate(f"{verb} -c prod", cluster.seed)
    quorate("doctor -c prod", "no problems")
    quorate("cql -c prod 'SELECT cluster_name FROM system.local'", "prod")
    quorate("stress -c prod --duration 1s", "p99")
    quorate("stress -c prod --remove")
    quorate("shell -e 'use prod' -e jobs", "status")
    quorate("cluster remove prod")
    assert server.admin.items("clusters") == []


def test_it_follows_jobs(quorate: CommandLine, server: Server, cluster: SimulatedCluster) -> None:
    quorate("restart -c prod --canary -vv", code=4)
    quorate("continue last", "all 3 nodes done")
    for line in ("show last", "watch last", "jobs"):
        quorate(line, last_task(server))
    events = quorate("run -c prod --impact none --command 'echo hello' --output json").splitlines()
    assert json.loads(events[-1])["exit_code"] == 0
    quorate("logs last", "hello")
    quorate("run -c prod --impact none --command false", "failed", code=1)
    quorate("snapshot -c prod --tag before")
    quorate("list-snapshots -c prod", "before")


def test_it_repairs_and_backs_up(quorate: CommandLine, directory: Path) -> None:
    quorate("repair -c prod --table shop.orders", "done")
    assert json.loads(quorate("repairs status -c prod --output json"))["tables"]
    (directory / "store").mkdir()
    quorate(f"cluster set prod --store file://{directory}/store")
    quorate("backup -c prod --label nightly", "nightly-")
    assert "nightly-" in quorate("backups list -c prod")


def test_it_controls_jobs(quorate: CommandLine, server: Server) -> None:
    quorate("run -c prod --impact none --command true --strategy one --node-done-pause 1h --detach")
    task = last_task(server)

    def waiting() -> list[str]:
        answer = server.admin.request("GET", f"tasks/{task}/job").json
        return [node["node"] for node in answer.get("nodes", []) if node["state"] != "done"]

    wait_for("the first node", lambda: len(waiting()) == 2)
    quorate("queue", task)
    quorate("pause last")
    quorate(f"explain last {waiting()[0]}", "paused")
    quorate("resume last")
    quorate("set last --max-concurrency 1")
    quorate(f"skip last {waiting()[0]}")
    quorate("stop last")
    server.admin.wait_for_task(task, "stopped")
    quorate("cancel last")
    server.admin.wait_for_task(task, "cancelled")
    quorate("show last", "skipped")


def test_it_manages_the_server(quorate: CommandLine, server: Server) -> None:
    quorate("suspend -c prod --for 1h --reason sale")
    quorate("schedule add yearly --cron '@every 365d' --zone UTC -- status -c prod")
    for verb in ("pause", "resume", "run", "show"):
        quorate(f"schedule {verb} yearly")
    quorate("schedule list", "yearly")
    quorate("queue", "sale")
    quorate(f"queue front {last_task(server)}")
    quorate("suspend -c prod --end")
    server.admin.wait_for_task(last_task(server))
    quorate("schedule remove yearly")

    secret = quorate("token create night --role operator").strip()
    quorate.env["QUORATE_TOKEN"] = secret
    quorate("flush -c prod --force --detach")
    quorate("queue", "approv")
    quorate.env |= login(server)
    quorate(f"queue approve {last_task(server)}")
    server.admin.wait_for_task(last_task(server))
    quorate("token list", "night")
    quorate("token revoke night")
    server.admin.with_token(secret).request("GET", "tasks").expect(401)

    quorate("check-in token create spares -c prod --dc dc1")
    quorate("check-in token list", "spares")
    for line in ("check-in token revoke spares", "check-in list", "findings --all", "server list"):
        quorate(line)


def test_it_reads_later_kinds_of_records(quorate: CommandLine, new: Release, server: Server, directory: Path) -> None:
    later = CommandLine(new, directory, login(server))
    terminal, device = pty.openpty()
    termios.tcsetwinsize(device, (50, 200))
    screen = bytearray()

    def shows(text: bytes) -> bool:
        while select.select([terminal], [], [], 0)[0]:
            screen.extend(piece := os.read(terminal, 65536))
            # The prompt asks for the position of the cursor.
            os.write(terminal, b"\x1b[1;1R" * piece.count(b"\x1b[6n"))
        assert shell.poll() is None, screen
        return text in screen

    def shows_suspension(reason: str) -> bool:
        server.admin.request("PUT", "clusters/prod/suspension", {"reason": reason, "duration": "1h"}).expect(200)
        return shows(reason.encode())

    words, env = ["setsid", "--ctty", quorate.binary, "shell"], quorate.env | {"TERM": "xterm"}
    with subprocess.Popen(words, env=env, stdin=device, stdout=device, stderr=device) as shell:
        try:
            wait_for("the shell to follow the events", lambda: shows_suspension("first-reason"))
            later("token create laptop --role viewer --person ann")
            server.write_secret("provider", "#!/bin/sh\nexit 1\n").chmod(0o700)
            later("cluster template add small --provider provider")
            assert "cannot read" not in quorate("audit --limit 1000", "template")
            quorate("audit verify")
            later(f"audit archive {directory}/archive --until 2999-01-01")
            wait_for("an event after the later kinds", lambda: shows_suspension("second-reason"))
        finally:
            shell.kill()
    assert b"connection lost" not in screen
    quorate("audit", "archive")
    quorate("audit verify", "archive")
