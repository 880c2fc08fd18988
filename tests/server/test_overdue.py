"""Late repairs and backups are shown, and reported once."""

import sqlite3
from contextlib import closing

from tests.server.ground import Ground, add_idle_cluster, past_events
from tests.server.mocks import Receiver, webhook_options
from tests.support.servers import Server
from tests.support.waits import wait_for


def watch_longer(ground: Ground, server: Server, days: int) -> None:
    """Restarts the server as if it had first read the tables so many days earlier."""
    server.kill()
    if ground.is_on_postgres:
        since = f"to_jsonb((body::jsonb ->> 'watched-since')::bigint - {days * 86_400_000})"
        update = f"UPDATE history SET body = jsonb_set(body::jsonb, '{{watched-since}}', {since}) RETURNING 1"
        assert ground.postgres.sql(update, ground.database) == ["1"]
    else:
        earlier = "json_set(body, '$.watched-since', json_extract(body, '$.watched-since') - ?)"
        with closing(sqlite3.connect(server.home / "state.db")) as database, database:
            assert database.execute(f"UPDATE history SET body = {earlier}", [days * 86_400_000]).rowcount == 1
    server.start()


def wait_for_metric(server: Server, line: str) -> None:
    wait_for(line, lambda: f"\nquorate_{line}" in server.admin.request("GET", "/metrics").body.decode())


def test_repair_alarm_is_posted_once_for_each_change(ground: Ground) -> None:
    with Receiver(status=200) as receiver:
        options = webhook_options(ground.directory, f"http://127.0.0.1:{receiver.port}/hook", bytes(32))

        def posted() -> list[tuple[list[str], list[str]]]:
            events = {it.json["seq"]: it.json for it in receiver.posts if it.json["event"] == "repair-alarm"}
            return [(it["due"], it["overdue"]) for it in events.values()]

        with ground.server("--probe-interval", "1s", *options) as server:
            settings = server.add_cluster(ground.prod)["settings"]
            wait_for_metric(server, 'repair_deadline_timestamp_seconds{cluster="prod",keyspace="shop"}')
            coverage = server.admin.get("clusters/prod/coverage")
            assert coverage["fine"] and {it["state"] for it in coverage["tables"]} == {"new", "ignored"}, coverage
            watch_longer(ground, server, 9)
            wait_for("the warning", lambda: len(posted()) == 1)
            # A cluster that cannot be reached becomes overdue too.
            server.write_secret("prod/known_hosts", "")
            watch_longer(ground, server, 2)
            wait_for("the alarm", lambda: len(posted()) == 2)
            server.restart()
            wait_for_metric(server, 'repair_tables{cluster="prod",state="due"} 0')
            assert server.admin.get("clusters/prod/coverage")["tables"][0]["state"] == "overdue"
            body = {"settings": {**settings, "no-repair-alarm": ["shop"]}}
            server.admin.request("PUT", "clusters/prod?check=false", body, {"If-Match": "*"}).expect(200)
            wait_for("the end", lambda: len(posted()) >= 3)
            assert posted() == [(["shop"], []), ([], ["shop"]), ([], [])]


def test_backup_is_overdue_only_with_a_schedule(ground: Ground) -> None:
    with ground.server("--probe-interval", "500ms") as server:

        def alarms() -> list[tuple[str, bool]]:
            events = past_events(server.admin)
            return [(it.data["cluster"], it.data["overdue"]) for it in events if it.name == "backup-alarm"]

        add_idle_cluster(server.admin, "idle")
        add_idle_cluster(server.admin, "unscheduled")
        request = {"command": "backup", "arguments": {"upload": "true"}}
        schedule = {"cluster": "idle", "request": request, "cron": "@every 5s", "zone": "UTC"}
        server.admin.request("PUT", "schedules/often", schedule).expect(201)
        wait_for("the alarm", alarms)
        server.restart()
        wait_for_metric(server, 'backup_overdue{cluster="idle"} 1')
        coverage = server.admin.get("clusters/idle/coverage")
        assert coverage["backup_overdue"] and coverage["last_backup"] is None and coverage["problem"], coverage
        assert server.admin.get("clusters/unscheduled/coverage")["backup_deadline"] is None
        server.admin.request("DELETE", "schedules/often", headers={"If-Match": "*"}).expect(204)
        wait_for("its end", lambda: len(alarms()) >= 2)
        assert alarms() == [("idle", True), ("idle", False)]
