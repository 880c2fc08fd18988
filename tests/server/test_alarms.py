"""A fault of the server itself reaches its webhooks, and the alarm ends by itself."""

import shutil
import sqlite3
from contextlib import ExitStack, closing
from typing import Any

from tests.server.ground import Ground
from tests.server.mocks import Receiver, webhook_options
from tests.support.client import Client
from tests.support.key_pairs import make_pair
from tests.support.waits import wait_for


def hook(ground: Ground, receiver: Receiver) -> list[Any]:
    return webhook_options(ground.directory, f"http://127.0.0.1:{receiver.port}/", bytes(32))


def posted(receiver: Receiver, kind: str, change: str) -> Any:
    """Waits until the receiver has accepted this event."""

    def find() -> list[Any]:
        events = [it.json for it in receiver.alarms if it.status == 200]
        return [it for it in events if (it["alarm"]["kind"], it["change"]) == (kind, change)]

    return wait_for(f"the alarm {kind} to be {change}", find)[0]


def test_stalled_journal_is_posted_and_ends_without_a_request(ground: Ground) -> None:
    with Receiver() as receiver, ground.server_in(ground.directory, *hook(ground, receiver)) as server:
        admin = server.admin
        before = admin.items("audit")
        with closing(sqlite3.connect(server.home / "server/server.db")) as database:
            database.execute("BEGIN IMMEDIATE")
            admin.request("POST", "tokens", {"name": "late", "role": "viewer"}).expect(503)
            assert "database is locked" in posted(receiver, "journal", "raised")["text"]
            admin.request("HEAD", "/readyz").expect(503)
            shown = server.run("server", "alarms", QUORATE_SERVER=server.url, QUORATE_TOKEN=str(admin.token))
            assert "critical: journal on " in shown.stdout and "database is locked" in shown.stdout, shown
        posted(receiver, "journal", "cleared")
        admin.request("HEAD", "/readyz").expect(200)
        assert admin.items("audit") == before
        assert {post.json["seq"] for post in receiver.alarms} == {0}, "no record has this number"
        assert "alarm (journal) has ended" in server.log()


def test_alarm_that_ends_in_a_restart_is_cleared(ground: Ground) -> None:
    store = ground.directory / "store"
    store.touch()
    options = ["--probe-interval", "100ms", "--backup-to", f"{store}/server/"]
    with Receiver() as receiver, ground.server_in(ground.directory, *hook(ground, receiver), *options) as server:

        def is_stored() -> bool:
            return any("server-backup" in file.read_text() for file in server.home.glob("server/open-alarms/*"))

        raised = posted(receiver, "server-backup", "raised")
        wait_for("the alarm to be stored", is_stored)
        del server.options[-2:]
        server.restart()
        assert posted(receiver, "server-backup", "cleared")["alarm"] == raised["alarm"]
        wait_for("the alarm to be forgotten", lambda: not is_stored())


def test_job_that_cannot_write_is_posted(ground: Ground) -> None:
    begun, gate = ground.directory / "begun", ground.directory / "gate"
    command = f"touch {begun}; until test -e {gate}; do sleep 0.2; done"
    with Receiver() as receiver, ground.server_in(ground.directory, *hook(ground, receiver)) as server:
        server.add_cluster(ground.prod)
        task = server.admin.submit("prod", "run", arguments={"command": command}, impact="none")
        wait_for("the command", begun.exists)
        with closing(sqlite3.connect(server.home / "state.db")) as database:
            database.execute("BEGIN IMMEDIATE")
            gate.touch()
            assert task in posted(receiver, "job-storage", "raised")["text"]
        posted(receiver, "job-storage", "cleared")
        server.admin.wait_for_task(task)


def test_failing_webhook_is_shown_by_the_other_server(ground: Ground) -> None:
    options = [*ground.postgres.options(ground.database), "--probe-interval", "100ms"]
    with Receiver(status=500) as receiver, ExitStack() as stack:
        first, second = (
            stack.enter_context(ground.server_in(ground.directory / name, *options, "--name", name, *more))
            for name, more in (("a", hook(ground, receiver)), ("b", []))
        )
        other = Client(second.url, first.admin.token)

        def failing() -> list[str]:
            return [it["server"] for it in other.items("alarms") if it["kind"] == "webhook"]

        wait_for("the alarm, and a failed post of it", lambda: failing() == ["a"] and receiver.alarms)
        receiver.status = 200
        wait_for("its end", lambda: not failing())
        tried = receiver.alarms[0].body
        wait_for("the repeat", lambda: any((it.status, it.body) == (200, tried) for it in receiver.alarms))


def test_each_connection_reads_the_databases_authority(ground: Ground) -> None:
    postgres, name, trusted = ground.postgres, ground.database, ground.directory / "trusted.pem"
    shutil.copy(postgres.authority, trusted)
    options = postgres.options(name, query=f"?sslrootcert={trusted}")
    with Receiver() as receiver, ground.server_in(ground.directory, *options, *hook(ground, receiver)) as server:
        make_pair(ground.directory, "other").certificate.replace(trusted)
        postgres.sql(f"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = '{name}'")
        posted(receiver, "journal", "raised")
        wait_for("the cause", lambda: "UnknownIssuer" in str(server.admin.items("alarms")))
        shutil.copy(postgres.authority, trusted)
        posted(receiver, "journal", "cleared")
        server.admin.create_token("late", "viewer")
