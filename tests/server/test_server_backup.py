"""The server's own backups through the command line, with PostgreSQL, rclone, S3 and a key."""

import os
import secrets
from collections.abc import Iterator

import pytest

from tests.server.ground import Ground, add_idle_cluster, upload
from tests.server.test_databases import expect_refusal
from tests.support.paths import ROOT
from tests.support.s3_server import BUCKET, S3Server
from tests.support.tools import installed
from tests.support.waits import wait_for


def test_encrypted_backup_of_postgres_restores_a_wiped_machine(ground: Ground) -> None:
    postgres, store = ground.postgres, ground.directory / "bucket"
    used, empty = postgres.options(ground.database), postgres.options("restored")
    postgres.create_database("restored")
    for name in ("old", "new"):
        (ground.directory / name).mkdir()
    schedule = ["--backup-to", "own:bucket", "--backup-key-from", "env:KEY", "--backup-cron", "@every 1d"]
    old = ground.server_in(ground.directory / "old", *used, *schedule)
    new = ground.server_in(ground.directory / "new", *empty)
    for server in (old, new):
        server.write_secret("rclone.conf", f"[own]\ntype = alias\nremote = {ground.directory}\n")
    key, with_key = secrets.token_hex(), ["--encrypt-key-from", "env:KEY"]
    old.variables = {"KEY": key}
    old.write_secret("password", "private")
    file = "own:bucket/now.tar.zst"
    with old:
        old.wait_for_log("backed up the server to own:bucket/")
        add_idle_cluster(old.admin, "idle")
        upload(old.admin, bytes(range(256)))
        expect_refusal(old.run("server", "backup", file), "--database")
        done = old.run("server", "backup", file, *used, *with_key, KEY=key)
        assert done.returncode == 0, done
    assert [path.read_bytes()[:6] for path in store.iterdir()] == [b"RCLONE"] * 2

    expect_refusal(new.run("server", "restore", "own:bucket", *empty), "is encrypted")
    restore = ["server", "restore", file, *with_key]
    expect_refusal(new.run(*restore, *empty, KEY=key[::-1]), "wrong key")
    expect_refusal(new.run(*restore, *used, KEY=key), "a server has used it")
    done = new.run(*restore, *empty, KEY=key)
    assert "restored 1 cluster" in done.stdout, done
    assert (new.secrets / "password").read_text() == "private"
    assert postgres.sql("SELECT encode(bytes, 'hex') FROM file_piece", "restored") == [bytes(range(256)).hex()]
    with new:
        login = {"QUORATE_SERVER": new.url, "QUORATE_TOKEN_FILE": str(new.home / "server/admin-token")}
        wait_for("the alarm", lambda: any(alarm["kind"] == "shortage" for alarm in new.admin.get("alarms")["items"]))
        review = new.run("server", "review", **login)
        assert "The server is suspended" in review.stdout and "cluster idle: " in review.stderr, review
        assert "works again" in new.run("server", "review", "--accept", **login).stdout
        assert new.run("audit", "verify", **login).returncode == 0


def test_released_backup_of_postgres_is_restored(ground: Ground) -> None:
    samples = sorted((ROOT / "tests/golden").glob("*/postgres-backup.tar.zst"))
    assert samples
    for sample in samples:
        ground.postgres.create_database(name := f"backup_of_{sample.parent.name}")
        options = ground.postgres.options(name)
        server = ground.server_in(ground.directory / name, *options)
        done = server.run("server", "restore", sample, *options)
        assert "restored 1 cluster" in done.stdout, done
        with server:
            assert {task["state"] for task in server.admin.items("tasks")} == {"done", "stopped"}
            assert server.admin.items("schedules")
            login = {"QUORATE_SERVER": server.url, "QUORATE_TOKEN_FILE": str(server.home / "server/admin-token")}
            verified = server.run("audit", "verify", **login)
            assert verified.returncode == 0, verified


@pytest.fixture
def s3(ground: Ground, monkeypatch: pytest.MonkeyPatch) -> Iterator[S3Server]:
    if not ground.is_long:
        pytest.skip("needs --long")
    # The user's settings are for other stores. Debian's rclone fails if AWS_CA_BUNDLE is set.
    for name in [name for name in os.environ if name.startswith(("AWS_", "RCLONE_"))]:
        monkeypatch.delenv(name)
    store = S3Server(ground.directory / "s3", installed("s3") / "bin")
    try:
        store.start()
        store.wait_for_volumes()
        yield store
    finally:
        store.stop()


def test_backup_in_s3_restores_a_wiped_machine(ground: Ground, s3: S3Server) -> None:
    for name in ("old", "new"):
        (ground.directory / name).mkdir()
    old, new = (ground.server_in(ground.directory / name) for name in ("old", "new"))
    for server in (old, new):
        server.write_secret("rclone.conf", s3.rclone_conf.read_text())
    url, key, with_key = f"s3://{BUCKET}/quorate", secrets.token_hex(), ["--encrypt-key-from", "env:KEY"]
    old.write_secret("password", "private")
    with old:
        add_idle_cluster(old.admin, "idle")
        done = old.run("server", "backup", url, *with_key, KEY=key)
        assert done.returncode == 0, done
        add_idle_cluster(old.admin, "later")
    [stored] = s3.objects("quorate")
    assert s3.read(stored).startswith(b"RCLONE")

    restore = ["server", "restore", *with_key]
    expect_refusal(new.run(*restore, f"{url}/missing.tar.zst.bin", KEY=key), "missing.tar.zst.bin")
    s3.flip_byte(stored)
    expect_refusal(new.run(*restore, url, KEY=key), "damaged")
    s3.flip_byte(stored)
    done = new.run(*restore, url, KEY=key)
    assert done.returncode == 0, done
    assert (new.secrets / "password").read_text() == "private"
    with new:
        assert [cluster["name"] for cluster in new.admin.get("clusters")["items"]] == ["idle"]
