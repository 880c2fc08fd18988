"""The life of a packaged server under systemd. All requests pass nginx, and the commands come from the manual."""

import filecmp
import os
import time
from pathlib import Path

import pytest

from tests.server.ground import upload
from tests.server.mock_clusters import MockClusters
from tests.support.waits import wait_for
from tests.upgrade.held_jobs import add_clusters, held_jobs, ran, run_line, ssh_files
from tests.upgrade.releases import CommandLine, Release
from tests.upgrade.server_machine import HOME, ServerMachine, documented

BACKUPS = "/var/backups/quorate"


def backup_step(part: str) -> str:
    return documented("reference/server-backup.md", part).replace("s3://backups/quorate", BACKUPS)


def start(machine: ServerMachine, release: Release, mock: MockClusters) -> None:
    machine.install(release)
    machine.write("/etc/default/quorate", documented("how-to/proxy.md", "QUORATE_OPTIONS=") + "\n")
    machine.type(documented("how-to/server.md", "systemctl enable"))
    machine.wait_until_serving()
    for name, text in ssh_files(mock).items():
        machine.write(f"{HOME}/secrets/{name}", text, 0o600)
    machine.type(f"chown -R quorate: {HOME}/secrets")
    add_clusters(machine.admin, mock)


def upgrade(machine: ServerMachine, release: Release, hold: Path) -> None:
    before = machine.unit_property("MainPID")
    machine.install(release)
    assert machine.unit_property("SubState") == "running", "the package must not restart the server"
    machine.type(documented("install.md", "systemctl restart") + " --no-block")
    wait_for("the server to begin its stop", lambda: machine.client(None).request("GET", "/readyz").status == 503)
    assert machine.unit_property("MainPID") == before, "the server must wait for its restarting node"
    hold.unlink()
    wait_for("the new server", lambda: machine.unit_property("SubState") == "running")
    machine.wait_until_serving()
    assert filecmp.cmp(machine.path("/usr/bin/quorate"), release.binary)
    machine.shell(f"test /proc/{machine.unit_property('MainPID')}/exe -ef /usr/bin/quorate")


def assert_is_in_sandbox(machine: ServerMachine) -> None:
    """In a container that cannot provide a protection, systemd leaves it out."""
    process = f"/proc/{machine.unit_property('MainPID')}"
    mounts = {row[1]: row[3][:2] for row in map(str.split, machine.shell(f"cat {process}/mounts").splitlines())}
    assert [mounts[path] for path in ("/", HOME, BACKUPS)] == ["ro", "rw", "rw"]
    assert "NoNewPrivs:\t1" in machine.shell(f"cat {process}/status")
    assert machine.shell(f"stat --format=%U {process}") == "quorate\n"


def back_up(machine: ServerMachine) -> str:
    """Makes a backup by hand, and a later one on the schedule. Returns the first one's file."""
    machine.type(backup_step("openssl rand"))
    machine.type(f"cp -p {HOME}/secrets/server.key /srv")
    machine.type(backup_step(f"-m 700 {BACKUPS}"))
    machine.type(backup_step("quorate server backup /"))
    [by_hand] = machine.path(BACKUPS).iterdir()
    # The names give the order, and have whole seconds.
    wait_for("the next second", lambda: int(time.time()) > by_hand.stat().st_mtime)
    machine.admin.create_token("between", "viewer")
    machine.add_options(backup_step("--backup-key-from file:"))
    machine.type("systemctl restart quorate")
    machine.wait_until_serving()
    assert_is_in_sandbox(machine)
    wait_for("the scheduled backup", lambda: "backed up the server to" in machine.log())
    [scheduled] = set(machine.path(BACKUPS).iterdir()) - {by_hand}
    assert scheduled.read_bytes().startswith(b"RCLONE")
    return f"{BACKUPS}/{by_hand.name}"


def wipe_and_restore(machine: ServerMachine, commands: str) -> None:
    machine.type(f"systemctl stop quorate; rm -r {HOME}")
    machine.type(backup_step(f"-m 700 {HOME}"))
    machine.type(commands)
    machine.wait_until_serving()


def test_server_is_upgraded_wiped_and_restored(old: Release, new: Release, mock: MockClusters, directory: Path) -> None:
    cluster = mock.clusters[1]
    with ServerMachine(directory) as machine:
        machine.set_up()
        old_cli, new_cli = (CommandLine(release, directory, machine.login) for release in (old, new))
        start(machine, old, mock)
        viewer = machine.admin.create_token("viewer", "viewer")
        old_cli(f"schedule add yearly --cron '@every 365d' --zone UTC -- {run_line(cluster, 'scheduled')}")
        new_cli("token list", "viewer")
        with held_jobs(old_cli, mock) as hold:
            upgrade(machine, new, hold)
        # By default, nginx takes 1 MiB.
        upload(machine.admin, os.urandom(2 << 20))
        jobs = {task["id"]: new_cli(f"logs {task['id']}") for task in viewer.items("tasks")}
        assert "cassandra start 4 of 4" in "".join(jobs.values())

        # This task waits in both backups, and runs after them.
        old_cli(f"suspend -c {cluster.name} --for 1h --reason backup")
        old_cli(f"{run_line(cluster, 'late')} --detach")
        late = viewer.items("tasks")[0]["id"]
        by_hand = back_up(machine)
        old_cli(f"suspend -c {cluster.name} --end")
        viewer.wait_for_task(late)

        restore = backup_step("quorate server restore s3:")
        newest = restore.replace("file:KEY", "file:/srv/server.key")
        first = restore.replace(BACKUPS, by_hand).replace(" --encrypt-key-from file:KEY", "")
        for count, commands in enumerate([newest, first], 1):
            wipe_and_restore(machine, commands)
            viewer.request("GET", "tasks").expect_problem(409, "restored")
            new_cli("server alarms", "restored")
            review = new_cli("server review", "The server is suspended")
            assert late in review and "yearly" in review and ("between" in review) == (commands == newest)
            new_cli(f"health -c {cluster.name} --quick", cluster.hosts[0].address)
            new_cli(f"cancel {late}")
            new_cli("server review --accept", "works again")
            assert {job: new_cli(f"logs {job}") for job in jobs} == jobs
            old_cli(f"suspend -c {cluster.name} --end")
            old_cli("schedule run yearly")
            viewer.wait_for_task(viewer.items("tasks")[0]["id"])
            assert ran(cluster) == [["held", "late", *["scheduled"] * count]] * 3
            for quorate in (old_cli, new_cli):
                assert "cannot read" not in quorate("audit --limit 1000", "restored")
                quorate("audit verify")
        old_cli(run_line(cluster, "last"), "all 3 nodes done")
        assert "Failed with result" not in machine.log()


@pytest.mark.parametrize(("was_queued", "cancels"), [(False, False), (True, False), (True, True)])
def test_server_goes_back_to_the_old_release(
    old: Release, new: Release, mock: MockClusters, directory: Path, was_queued: bool, cancels: bool
) -> None:
    cluster = mock.clusters[0]
    line = f"{run_line(cluster, 'meanwhile')} --detach"
    with ServerMachine(directory) as machine:
        machine.set_up()
        quorate = CommandLine(old, directory, machine.login)
        start(machine, old, mock)
        quorate(backup_step("--reason upgrade").removeprefix("quorate ").replace("CLUSTER", cluster.name))
        queued = was_queued and quorate(line)
        machine.install(new)
        machine.type("systemctl restart quorate")
        machine.wait_until_serving()
        quorate(f"suspend -c {cluster.name} --end")
        task = (queued or quorate(line)).split()[0]
        machine.admin.wait_for_task(task)
        lost = machine.admin.create_token("lost", "viewer")

        machine.type("systemctl stop quorate")
        machine.install(old)
        refused = machine.run("sudo", "-u", "quorate", f"QUORATE_HOME={HOME}", "quorate", "serve")
        assert refused.returncode == 3 and "a newer quorate wrote it" in refused.stderr, refused
        migrated, copy = backup_step("server.db*"), backup_step("before-upgrade")
        machine.type(f"cd {HOME}; mv {migrated} /root; mv {copy} server/server.db; systemctl start quorate")
        machine.wait_until_serving()
        lost.request("GET", "tasks").expect(401)
        if cancels:
            quorate(f"cancel {task}")
        quorate(f"suspend -c {cluster.name} --end")
        if was_queued and not cancels:
            # The old server cannot read that task's job, and must not run it again.
            wait_for("the refusal", lambda: f"task {task} cannot continue yet: the journal has format" in machine.log())
            assert ran(cluster) == [["meanwhile"]] * 3
        else:
            quorate(run_line(cluster, "back"), "all 3 nodes done")
            assert ran(cluster) == [["meanwhile", "back"]] * 3
            assert (task in quorate("jobs", "done")) == was_queued
        quorate("audit verify")
