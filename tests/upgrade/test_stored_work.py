"""A released server leaves schedules, tasks and undelivered events, and this one takes them over."""

from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest

from tests.server.mock_clusters import MockClusters
from tests.server.mocks import Receiver, webhook_options
from tests.support.client import Client
from tests.support.network import reserve_port
from tests.support.postgres import Postgres
from tests.support.servers import Server
from tests.support.waits import wait_for
from tests.upgrade.held_jobs import add_clusters, ran, run_line, ssh_files
from tests.upgrade.releases import CommandLine, Release


def leaves(value: Any, path: str) -> dict[str, Any]:
    """Returns the plain values in some JSON, by their paths."""
    if not value or not isinstance(value, dict | list):
        return {path: value}
    parts = value.items() if isinstance(value, dict) else enumerate(value)
    return {at: leaf for key, part in parts for at, leaf in leaves(part, f"{path}.{key}").items()}


def stored_work(admin: Client) -> dict[str, Any]:
    schedules, tasks = admin.items("schedules"), admin.items("tasks")
    assert (len(schedules), len(tasks)) == (2, 4)
    return leaves(schedules, "schedules") | leaves(tasks, "tasks")


@pytest.mark.parametrize("database", ["sqlite", "postgres"])
def test_upgrade_keeps_schedules_tasks_and_the_webhook_position(
    old: Release, new: Release, mock: MockClusters, directory: Path, database: str
) -> None:
    first, second = mock.clusters
    with ExitStack() as stack:
        receiver = stack.enter_context(Receiver())
        options = webhook_options(directory, f"http://127.0.0.1:{receiver.port}/hook", bytes(32))
        if database == "postgres":
            postgres = stack.enter_context(Postgres(directory, "fsync=off"))
            postgres.create_database("kept")
            # A busy machine may starve a heartbeat.
            options += [*postgres.options("kept"), "--leader-timeout", "2m"]
        server = stack.enter_context(Server(old.binary, directory, *options, listen=f"127.0.0.1:{reserve_port()}"))
        for name, text in ssh_files(mock).items():
            server.write_secret(name, text)
        admin, login = server.admin, {"QUORATE_SERVER": server.url, "QUORATE_TOKEN": str(server.admin.token)}
        add_clusters(admin, mock)
        old_cli, new_cli = (CommandLine(release, directory, login) for release in (old, new))
        ann = admin.create_token("ann", "operator", allow_shell=True)
        operator = CommandLine(old, directory, login | {"QUORATE_TOKEN": str(ann.token)})

        def events(status: int) -> list[int]:
            return [post.json["seq"] for post in receiver.posts if post.status == status]

        for name, cron in (("yearly", "@every 365d"), ("paused", "30 2 29 2 *")):
            old_cli(f"schedule add {name} --cron '{cron}' --zone Europe/Berlin -- {run_line(first, name)}")
        old_cli("schedule pause paused")
        old_cli("schedule run yearly")
        finished = admin.wait_for_task(admin.items("tasks")[0]["id"])["id"]
        wait_for("the task's event", lambda: any(post.json["event"] == "task-ended" for post in receiver.posts))
        receiver.status = 503
        old_cli(f"suspend -c {first.name} --for 1h --reason upgrade")
        waiting = old_cli(f"{run_line(first, 'waiting')} --detach").strip()
        approved = operator(f"{run_line(first, 'approved')} --force --detach").strip()
        unapproved = operator(f"{run_line(second, 'unapproved')} --force --detach").strip()
        old_cli(f"queue approve {approved}")
        wait_for("a failed post", lambda: events(503))
        before, audit, output = stored_work(admin), admin.items("audit"), old_cli(f"logs {finished}")
        assert server.stop() == 0

        delivered = len(events(200))
        server.quorate, receiver.status = new.binary, 200
        server.start()
        # A release may add keys.
        assert {path: value for path, value in stored_work(admin).items() if path in before} == before
        assert [row["hash"] for row in admin.items("audit")[: len(audit)]] == [row["hash"] for row in audit]
        assert new_cli(f"logs {finished}") == output

        def later_events() -> list[str]:
            accepted = [post.json for post in receiver.posts if post.status == 200][delivered:]
            return [event["event"] for event in accepted if "pool" not in event]

        wait_for("the event of the start", lambda: "server-started" in later_events())
        assert later_events()[:4] == ["suspended", "approval-needed", "approval-needed", "server-started"]
        assert events(200)[delivered] == events(503)[0]
        # An approval that was given without a time limit gets none.
        assert admin.get(f"tasks/{approved}")["approved_until"] is None

        new_cli(f"suspend -c {first.name} --end")
        for task in (waiting, approved):
            admin.wait_for_task(task)
        assert ran(second) == [[]] * 3
        new_cli(f"queue approve {unapproved}")
        admin.wait_for_task(unapproved)
        new_cli("schedule run yearly")
        admin.wait_for_task(admin.items("tasks")[0]["id"])

        # Both clusters share these lines, so they log into one file.
        log, file = directory / "steps", directory / "book.runbook"
        file.write_text("".join(f"run --impact none --command 'echo {word} >>{log}'\n" for word in ("one", "two")))
        new_cli(f"runbook start {file} -c {first.name} -c {second.name}", "(book): done")
        assert log.read_text().split() == (["one"] * 3 + ["two"] * 3) * 2
        assert [sorted(names) for names in ran(first)] == [["approved", "waiting", "yearly", "yearly"]] * 3
        assert ran(second) == [["unapproved"]] * 3
        assert events(200) == sorted(set(events(200)))
        for quorate in (old_cli, new_cli):
            assert "cannot read" not in quorate("audit --limit 1000", "runbook")
            quorate("audit verify")
            quorate("jobs", finished)
