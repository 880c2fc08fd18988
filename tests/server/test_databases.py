"""A server on PostgreSQL: the login, wrong databases, and `server migrate`."""

import json
import os
import secrets
import shutil
import socket
import subprocess
from typing import Any

from tests.server.ground import Ground, add_idle_cluster, past_events, upload, yearly
from tests.support.client import Client
from tests.support.key_pairs import make_pair
from tests.support.paths import ROOT
from tests.support.servers import Server
from tests.support.waits import wait_for


def expect_refusal(done: subprocess.CompletedProcess[str], *texts: str) -> None:
    assert done.returncode != 0 and all(text in done.stderr for text in texts), f"expected {texts}: {done}"


def serve(server: Server, *options: str) -> subprocess.CompletedProcess[str]:
    return server.run("serve", "--listen", "127.0.0.1:0", *options)


def test_bad_database_is_named_without_its_password(ground: Ground) -> None:
    postgres, name, server = ground.postgres, ground.database, ground.server_in(ground.directory)
    url, login = postgres.options(name)[1], postgres.options(name)[2:]
    wrong, other_ca = secrets.token_hex(), make_pair(ground.directory, "other").certificate
    postgres.create_database("latin", "ENCODING LATIN1 TEMPLATE template0")
    (utf16 := ground.directory / "utf16").touch(mode=0o600)
    utf16.write_text(wrong, encoding="utf-16")
    cases = [
        (["--database", url, "--database-password-from", f"file:{utf16}"], "save it as UTF-8"),
        (["--database", url.replace("@", f":{wrong}@")], "use --database-password-from"),
        (["--database", f"{url}&password={wrong}"], "use --database-password-from"),
        (["--database", f"mysql://q:{wrong}@127.0.0.1/q"], "expected postgres://"),
        (["--database", url], "password"),
        (["--database", url, "--database-password-from", "env:WRONG"], "password authentication failed"),
        (["--database", url, "--database-password-from", "env:UNSET"], "UNSET"),
        (postgres.options(name, query=f"?sslrootcert={other_ca}"), "certificate"),
        (["--database", url.replace("127.0.0.1", "localhost"), *login], "certificate"),
        (postgres.options(name, query="?sslmode=prefer"), "expected verify-full"),
        (postgres.options("missing"), "does not exist"),
        (postgres.options("latin"), "UTF8"),
        (postgres.options(name, port=1), "refused"),
        (["--pool", "eu"], "--database"),
    ]
    for options, text in cases:
        done = server.run("serve", "--listen", "127.0.0.1:0", *options, WRONG=wrong)
        expect_refusal(done, text)
        assert wrong not in done.stdout + done.stderr and postgres.password not in done.stderr
    with ground.server_in(ground.directory, *postgres.options(name)):
        is_encrypted = (
            f"SELECT DISTINCT ssl FROM pg_stat_ssl JOIN pg_stat_activity USING (pid) WHERE datname = '{name}'"
        )
        assert postgres.sql(is_encrypted) == ["t"]
    # The server's own user cannot rewrite the audit log by a slip.
    assert postgres.sql("SELECT has_table_privilege('quorate', 'record', 'UPDATE, DELETE')", name) == ["f"]


def test_provider_does_not_get_the_database_password(ground: Ground) -> None:
    options = [*ground.postgres.options(ground.database)[:-1], "env:DB_LOGIN"]
    server, seen = ground.server_in(ground.directory, *options), ground.directory / "seen"
    server.variables = {"DB_LOGIN": ground.postgres.password, "CLOUD_LOGIN": "kept"}
    script = f"#!/bin/sh\necho \"${{DB_LOGIN-hidden}} $CLOUD_LOGIN\" >>'{seen}'\nexit 1\n"
    with server:
        server.write_secret("provider", script).chmod(0o700)
        server.add_cluster(ground.test, settings={"provider": "provider", "provider-tag": "test"})
        server.admin.get("clusters/test/doctor")
    assert set(seen.read_text().splitlines()) == {"hidden kept"}


def test_frozen_first_host_is_passed_over(ground: Ground) -> None:
    options = ground.postgres.options(ground.database)
    # It accepts connections, and never answers.
    with socket.create_server(("127.0.0.1", 0)) as frozen:
        options[1] = options[1].replace("@", f"@127.0.0.1:{frozen.getsockname()[1]},")
        with ground.server_in(ground.directory, *options) as server:
            add_idle_cluster(server.admin, "idle")


def test_home_is_tied_to_its_database(ground: Ground) -> None:
    postgres, options = ground.postgres, ground.postgres.options(ground.database)
    with ground.server_in(ground.directory, *options, "--name", "a") as server:
        twin = ground.server_in(ground.directory / "twin")
        expect_refusal(serve(twin, *options, "--name", "a", "--leader-timeout", "2s"), "has the name a")
        # A copy of the home directory is no successor of the running server.
        shutil.copytree(server.home / "server", twin.home / "server", dirs_exist_ok=True)
        expect_refusal(serve(twin, *options, "--name", "a", "--leader-timeout", "2s"), "has the name a")
    postgres.create_database("another")
    expect_refusal(serve(server), "start the server with --database")
    expect_refusal(serve(server, *postgres.options("another")), "does not have that state")
    postgres.sql("UPDATE quorate SET version = version + 1", ground.database)
    expect_refusal(serve(server, *options), "newer")


def everything_about(admin: Client, task: str) -> dict[str, Any]:
    nodes = admin.get(f"tasks/{task}/nodes")["nodes"]
    return {
        "clusters": [{**it, "health": None} for it in admin.items("clusters")],
        **{name: admin.items(name) for name in ("tasks", "schedules", "tokens")},
        "journal": past_events(admin, f"tasks/{task}/journal"),
        "nodes": nodes,
        "output": [admin.request("GET", f"tasks/{task}/nodes/{it['node']}/out").expect(200).body for it in nodes],
    }


def test_migration_keeps_everything(ground: Ground) -> None:
    options = ground.postgres.options(ground.database)
    migrate = ["server", "migrate", *options]
    expect_refusal(ground.server_in(ground.directory / "new").run(*migrate), "no server has run")
    with ground.server_in(ground.directory) as old:
        old.add_cluster(ground.prod)
        task = old.admin.wait_for_task(old.admin.submit("prod", "run", words=["echo", "größe"], impact="none"))["id"]
        add_idle_cluster(old.admin, "idle")
        waiting = {"cluster": "idle", "request": {"command": "status"}}
        first = old.admin.request("POST", "tasks", waiting, {"Idempotency-Key": "k"}).expect(202)
        old.admin.request("PUT", "schedules/yearly", yearly("idle")).expect(201)
        upload(old.admin, b"content")
        before, audit = everything_about(old.admin, task), old.admin.items("audit?limit=1000")
        assert before["output"] == ["größe\n".encode()] * 3, before
        expect_refusal(old.run(*migrate), "server")
        assert old.stop() == 0
    local = old.run("status", "--seed-host", ground.prod.seed, "-F", ground.prod.ssh_config)
    assert local.returncode == 0, local
    expect_refusal(serve(old, *options), "quorate server migrate")
    # A selected server does not matter.
    done = old.run(*migrate, "--output", "json", QUORATE_SERVER="http://127.0.0.1:1")
    assert done.returncode == 0, done
    assert {"clusters": 2, "jobs": 1, "uploads": 1}.items() <= json.loads(done.stdout).items(), done
    expect_refusal(old.run(*migrate), "nothing to copy")
    expect_refusal(old.run("continue", task), "has moved")
    expect_refusal(serve(old), "start the server with --database")
    # A server on another machine has none of the files.
    with ground.server_in(ground.directory / "other", *options) as new:
        admin = Client(new.url, old.admin.token)
        assert everything_about(admin, task) == before
        assert admin.items("audit?limit=1000")[: len(audit)] == audit
        assert admin.request("POST", "tasks", waiting, {"Idempotency-Key": "k"}).body == first.body
    (old.home / "server/database.json").unlink()
    expect_refusal(old.run(*migrate), "already used")


def test_cleanup_keeps_the_plugins_of_local_jobs(ground: Ground) -> None:
    server = ground.server_in(ground.directory, *ground.postgres.options(ground.database), "--keep-jobs", "1s")
    ground.prod.wait_until_ready()
    access = ["--seed-host", ground.prod.seed, "-F", ground.prod.ssh_config]
    done = server.run("run", *access, "--impact", "none", "--", "true")
    assert done.returncode == 0, done
    (used,) = (server.home / "components").iterdir()
    (unused := used.with_stem("0" * 64)).touch()
    for file in (used, unused):
        os.utime(file, (0, 0))
    with server:
        server.add_cluster(ground.prod)
        server.admin.submit("prod", "status")
        wait_for("the cleanup", lambda: not unused.exists())
        assert server.stop() == 0
    assert used.exists()


def test_released_database_opens_whole(ground: Ground) -> None:
    postgres = ground.postgres
    columns = "SELECT table_name, column_name, data_type FROM information_schema.columns WHERE table_schema = 'public'"
    with ground.server_in(ground.directory / "new", *postgres.options(ground.database)):
        current = set(postgres.sql(columns, ground.database))
    samples = sorted((ROOT / "tests/golden").glob("*/postgres.sql"))
    assert samples
    for sample in samples:
        postgres.create_database(name := f"release_{sample.parent.name}")
        postgres.sql(f"SET ROLE quorate; {sample.read_text()}", name)
        stored = postgres.sql("SELECT hash FROM record ORDER BY seq", name)
        tasks = postgres.sql("SELECT id FROM task", name)
        server = ground.server_in(ground.directory / name, *postgres.options(name), "--reset-admin-token")
        (server.home / "server").mkdir(mode=0o700)
        shutil.copy(sample.with_name("database.json"), server.home / "server")
        with server:
            assert set(postgres.sql(columns, name)) == current, "a change of the schema needs a migration"
            assert [it["hash"] for it in server.admin.items("audit?limit=1000")][: len(stored)] == stored
            assert {it["id"] for it in server.admin.items("tasks")} >= set(tasks)
            assert server.admin.items("clusters") and server.admin.items("schedules")
            assert "rolled back" not in server.log()
