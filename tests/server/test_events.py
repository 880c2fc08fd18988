"""Event streams and the audit chain, across a kill of the server."""

import hashlib
import itertools
import json

from tests.server.ground import Ground, add_idle_cluster, past_events

STATUS = {"cluster": "idle", "request": {"command": "status"}}


def test_streams_resume_after_any_event(ground: Ground) -> None:
    with ground.server() as server:
        server.add_cluster(ground.test)
        admin = server.admin
        with admin.events("events") as stream:
            task = admin.submit("test", "run", words=["echo", "hello"], impact="none")
            with admin.events(f"tasks/{task}/events") as task_stream:
                live = list(task_stream)
            seen = list(itertools.takewhile(lambda it: it.name != "task-ended", stream))
        assert (live[0].name, live[-1].name, live[-1].data["state"]) == ("task", "end", "done"), live[-1]
        server.restart()
        admin = server.admin
        assert past_events(admin, f"events?after={seen[0].id}")[: len(seen)] == seen
        assert [it for it in past_events(admin, f"tasks/{task}/events") if it.id] == [it for it in live if it.id]
        for path in (f"tasks/{task}/events?verbose=1", f"tasks/{task}/journal?output=false", "events?after=0"):
            whole = [it for it in past_events(admin, path) if it.id and it.name != "ready"]
            assert len(whole) > 4, path
            for at, event in enumerate(whole):
                with admin.events(f"{path}&follow=false", event.id) as stream:
                    rest = [it for it in stream if it.id and it.name != "ready"]
                # The server may have added events since.
                assert rest[: len(whole) - at - 1] == whole[at + 1 :], f"{path} after {event.id}"
        admin.request("GET", "events?after=999999").expect_problem(410)
        admin.request("GET", "events", headers={"Last-Event-ID": "x"}).expect_problem(400)
        with admin.events("events") as stream:
            assert server.stop() == 0
            assert "error" not in [it.name for it in stream]


def test_audit_chain_is_unbroken(ground: Ground) -> None:
    with ground.server() as server:
        add_idle_cluster(server.admin, "idle")
        server.admin.request("PUT", "clusters/idle/suspension", {"reason": 'é "☃" \\', "duration": "1h"}).expect(200)
        server.restart()
        viewer = server.admin.create_token("viewer", "viewer")
        viewer.request("POST", "tasks", STATUS).expect_problem(403)
        previous, entries = "", server.admin.items("audit?limit=3")
        for seq, entry in enumerate(entries, 1):
            previous = hashlib.sha256(f"{previous}\n{entry['body']}".encode()).hexdigest()
            assert (entry["seq"], json.loads(entry["body"])["seq"], entry["hash"]) == (seq, seq, previous)
        # On PostgreSQL, a start also changes the leader.
        others = [it for it in entries if not it["event"]["event"].startswith("leader-")]
        assert [(it["event"]["event"], it["event"]["by"]) for it in others[-3:]] == [
            ("server-started", None),
            ("token-created", "admin"),
            ("refused", "viewer"),
        ]
        assert server.admin.get("audit?tail=true&limit=2")["items"] == entries[-2:]
        assert server.stop() == 0
        # On PostgreSQL, the end of the leadership is one more entry.
        head = f"{len(entries) + 1}:" if ground.is_on_postgres else f"{len(entries)}:{previous}"
        assert f"audit head {head}" in server.log()
