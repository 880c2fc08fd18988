"""A server whose home directory is on a small disk."""

import os
import secrets
import shutil
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from tests.server.ground import Ground, add_idle_cluster
from tests.server.test_databases import expect_refusal
from tests.support.network import enter_mount_namespace
from tests.support.servers import Server
from tests.support.waits import wait_for

MIB = 1 << 20
KEY = secrets.token_hex()
WITH_AND_WITHOUT_KEY = pytest.mark.parametrize("flags", [[], ["--encrypt-key-from", "env:KEY"]], ids=["plain", "key"])


@pytest.fixture
def server(ground: Ground) -> Iterator[Server]:
    """A running server on a disk of 80 MiB. An old job's output takes more than half of that."""
    enter_mount_namespace()
    (disk := ground.directory / "disk").mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=80m,mode=700", "tmpfs", disk], check=True)
    try:
        with ground.server_in(disk) as started:
            add_idle_cluster(started.admin, "idle")
            (started.home / "jobs/old").mkdir(parents=True)
            (started.home / "jobs/old/out").write_bytes(os.urandom(50 * MIB))
            yield started
    finally:
        subprocess.run(["umount", "--lazy", disk], check=True)


def back_up(server: Server, store: Path, flags: list[str]) -> tuple[subprocess.CompletedProcess[str], int]:
    """Returns the result of a backup, and the least room that the server's disk had meanwhile."""
    store.mkdir()
    least = shutil.disk_usage(server.home).free
    with ThreadPoolExecutor() as threads:
        running = threads.submit(server.run, "server", "backup", store, *flags, KEY=KEY)
        while not running.done():
            least = min(least, shutil.disk_usage(server.home).free)
    return running.result(), least


@WITH_AND_WITHOUT_KEY
def test_backup_leaves_room_on_the_servers_disk(ground: Ground, server: Server, flags: list[str]) -> None:
    refused, least = back_up(server, near := server.home.parent / "store", flags)
    expect_refusal(refused, "a directory on another disk")
    assert f"MiB in {near}/" in refused.stderr and least > 3 * MIB, (refused, least)
    assert list(near.iterdir()) == []

    before = shutil.disk_usage(server.home).free
    done, least = back_up(server, far := ground.directory / "store", flags)
    assert done.returncode == 0 and least > before - 2 * MIB, (done, least)
    [file] = far.iterdir()
    assert file.stat().st_mode & 0o777 == 0o600
    new = ground.server_in(ground.directory / "new")
    assert "restored 1 cluster" in new.run("server", "restore", far, *flags, KEY=KEY).stdout
    assert (new.home / "jobs/old/out").read_bytes() == (server.home / "jobs/old/out").read_bytes()


@WITH_AND_WITHOUT_KEY
def test_backup_names_a_full_store(ground: Ground, server: Server, flags: list[str]) -> None:
    (disk := ground.directory / "small").mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=4m", "tmpfs", disk], check=True)
    try:
        failed, _ = back_up(server, disk / "store", flags)
        expect_refusal(failed, f"cannot use {disk}/store")
        assert "no space left" in failed.stderr.lower() and list((disk / "store").iterdir()) == [], failed
    finally:
        subprocess.run(["umount", disk], check=True)


def test_remedy_for_a_full_disk_needs_no_restart(server: Server) -> None:
    def alarms() -> list[str]:
        return [alarm["text"] for alarm in server.admin.items("alarms") if alarm["kind"] == "disk"]

    with pytest.raises(OSError, match="No space"):
        (server.home / "jobs/old/err").write_bytes(bytes(40 * MIB))
    [text] = wait_for("the alarm", alarms)
    assert f"deleting the directories of old jobs in {server.home}/jobs" in text
    shutil.rmtree(server.home / "jobs/old")
    wait_for("the end of all alarms", lambda: not server.admin.items("alarms"))
    server.admin.create_token("later", "viewer")
