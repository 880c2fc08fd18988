"""Idempotency keys, ETags, cursors, event streams, blobs, plans, labels and the audit chain."""

from __future__ import annotations

import hashlib
import itertools
import json
from concurrent.futures import ThreadPoolExecutor

from ground import NO_NODE, Ground, add_idle_cluster, past_events, unchanged, upload, yearly

STATUS = {"cluster": "idle", "request": {"command": "status"}}


def repeated_post_changes_nothing(ground: Ground) -> None:
    with ground.server() as server:
        admin, key = server.admin, {"Idempotency-Key": "one"}
        add_idle_cluster(admin, "idle")
        # A refusal does not use the key up.
        admin.request("POST", "tasks", {**STATUS, "cluster": "absent"}, key).expect_problem(404)
        with ThreadPoolExecutor(8) as pool:
            answers = list(pool.map(lambda _: admin.request("POST", "tasks", STATUS, key).expect(202, 409), range(8)))
        (first,) = (it for it in answers if it.status == 202 and "idempotency-replayed" not in it.headers)
        assert len(admin.items("tasks")) == 1
        new_token, token_key = {"name": "other", "role": "operator"}, {"Idempotency-Key": "two"}
        secret = admin.request("POST", "tokens", new_token, token_key).expect(201).json["secret"]
        server.restart()
        admin = server.admin
        with unchanged(server):
            again = admin.request("POST", "tasks", STATUS, key).expect(202)
            assert (again.body, again.headers["idempotency-replayed"]) == (first.body, "true")
            admin.request("POST", "tasks", {**STATUS, "fail_fast": True}, key).expect_problem(422, "key-reused")
            admin.request("POST", "tasks/last/front", STATUS, key).expect_problem(422, "key-reused")
            admin.request("POST", "tasks", STATUS, {"Idempotency-Key": "k" * 256}).expect_problem(400)
            assert secret not in str(admin.request("POST", "tokens", new_token, token_key).expect_problem(409))
        # Each token has its own keys.
        assert admin.with_token(secret).request("POST", "tasks", STATUS, key).expect(202).body != first.body
        assert again.headers.get("location") == first.headers["location"], "the repeated answer has no Location"


def edits_need_current_etag(ground: Ground) -> None:
    with ground.server() as server:
        admin = server.admin
        add_idle_cluster(admin, "idle")
        cluster = {"settings": {"seed-host": NO_NODE}}
        for path, query, body, changed in [
            ("clusters/new", "?check=false", cluster, {**cluster, "labels": {"env": "prod"}}),
            ("schedules/new", "", yearly("idle"), {**yearly("idle"), "paused": True}),
        ]:
            admin.request("PUT", path + query, body, {"If-Match": "*"}).expect_problem(412)
            old = admin.request("PUT", path + query, body, {"If-None-Match": "*"}).expect(201).headers["etag"]
            assert admin.request("GET", path).headers["etag"] == old
            edit = ("PUT", path + query, changed, {"If-Match": old})
            with ThreadPoolExecutor(6) as pool:
                edits = [pool.submit(admin.request, *edit) for _ in range(6)]
            assert sorted(it.result().status for it in edits) == [200] + [412] * 5
            server.restart()
            admin = server.admin
            new = admin.request("GET", path).headers["etag"]
            with unchanged(server):
                for method, target, content in (("PUT", path + query, body), ("DELETE", path, None)):
                    admin.request(method, target, content).expect_problem(428)
                    admin.request(method, target, content, {"If-Match": old}).expect_problem(412)
                admin.request("PUT", path + query, body, {"If-None-Match": "*"}).expect_problem(412)
            admin.request("DELETE", path, headers={"If-Match": new}).expect(204)
            admin.request("GET", path).expect_problem(404)
            # A new object of the same name must not match an old ETag.
            assert admin.request("PUT", path + query, body).expect(201).headers["etag"] not in (old, new)


def cursors_skip_and_repeat_nothing(ground: Ground) -> None:
    with ground.server() as server:
        admin, tasks = server.admin, []
        for name in "abcde":
            add_idle_cluster(admin, name)
            admin.create_token(name, "viewer")
            admin.request("PUT", f"schedules/{name}", yearly(name)).expect(201)
            tasks.append(admin.submit(name, "status"))
        for path, limit in itertools.product(("clusters", "schedules", "tokens", "tasks", "audit"), (1, 2, 5)):
            whole = admin.get(path)
            assert whole["next"] is None and len(whole["items"]) >= 5
            assert len(admin.get(f"{path}?limit={limit}")["items"]) == limit
            assert admin.items(f"{path}?limit={limit}") == whole["items"], path
        first = admin.get("tasks?limit=2")
        newest = admin.submit("a", "restart")
        rest = admin.get(f"tasks?cursor={first['next']}")
        assert [it["id"] for it in first["items"] + rest["items"]] == tasks[::-1]
        assert [it["id"] for it in admin.items("tasks?cluster=a&limit=1")] == [newest, tasks[0]]
        assert [it["id"] for it in admin.items("tasks?command=restart&state=queued&by=admin")] == [newest]
        assert admin.items("tasks?state=done") == admin.items("tasks?since=2999-01-01T00:00:00Z") == []


def streams_resume_after_any_event(ground: Ground) -> None:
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


def blob_reaches_nodes(ground: Ground) -> None:
    with ground.server() as server:
        admin, script = server.admin, b"#!/bin/sh\necho from the blob\necho warning >&2\n"
        with unchanged(server):
            admin.request("PUT", f"blobs/{'0' * 64}", script).expect_problem(422)
            admin.request("PUT", "blobs/..%2fadmin-token", script).expect_problem(422)
        digest = upload(admin, script)
        assert upload(admin, script) == digest
        upload(admin, bytes(3 << 20))
        server.add_cluster(ground.test)
        task = admin.submit("test", "run", arguments={"script": f"{digest}/my script.sh"}, impact="none")
        admin.wait_for_task(task)
        nodes = admin.get(f"tasks/{task}/nodes")["nodes"]
        assert [(it["out"], it["err"]) for it in nodes] == [(14, 8)] * 3, nodes
        for piece, expected in [
            ("out", b"from the blob\n"),
            ("err", b"warning\n"),
            ("out?offset=5&bytes=3", b"the"),
            ("out?tail=true&bytes=5", b"blob\n"),
            ("out?offset=99", b""),
        ]:
            assert admin.request("GET", f"tasks/{task}/nodes/{ground.test.seed}/{piece}").body == expected, piece


def task_demands_its_plan(ground: Ground) -> None:
    with ground.server() as server:
        server.add_cluster(ground.test)
        admin, request = server.admin, {"command": "run", "words": ["true"], "impact": "none"}
        with unchanged(server):
            digest = admin.request("POST", "clusters/test/plan", request).expect(200).json["digest"]
        for change, state in (({}, "done"), ({"words": ["date"]}, "failed"), ({"host": [ground.test.seed]}, "failed")):
            body = {"cluster": "test", "request": {**request, **change}, "plan_digest": digest}
            task = admin.request("POST", "tasks", body).expect(202).json["tasks"][0]["id"]
            ended = admin.wait_for_task(task, state)
            assert state == "done" or ended["job"] is None and "plan" in ended["error"]["text"], ended


def first_cluster_of_label_is_canary(ground: Ground) -> None:
    with ground.server() as server:
        admin, fail = server.admin, ground.directory / "fail"
        for cluster in (ground.prod, ground.test):
            server.add_cluster(cluster, {"team": "a"}, {"stable": "0s"})
        add_idle_cluster(admin, "other", team="b")
        body = {"labels": {"team": "a"}, "request": {"command": "run", "impact": "load", "strategy": "all"}}
        body["request"]["words"] = ["test", "!", "-e", str(fail)]
        first, second = admin.request("POST", "tasks", body).expect(202).json["tasks"]
        assert (first["cluster"], second["cluster"]) == ("prod", "test")
        assert admin.wait_for_task(first["id"])["ended"] <= admin.wait_for_task(second["id"])["started"]
        fail.touch()
        first, second = admin.request("POST", "tasks", body).expect(202).json["tasks"]
        with admin.events(f"tasks/{first['id']}/events") as stream:
            assert list(stream)[-1].data["result"] == "failed"
        admin.wait_for_task(admin.submit("test", "status"))
        assert admin.get(f"tasks/{second['id']}")["started"] is None, "it began although its canary failed"


def audit_chain_is_unbroken(ground: Ground) -> None:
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


TESTS = [
    repeated_post_changes_nothing,
    edits_need_current_etag,
    cursors_skip_and_repeat_nothing,
    streams_resume_after_any_event,
    blob_reaches_nodes,
    task_demands_its_plan,
    first_cluster_of_label_is_canary,
    audit_chain_is_unbroken,
]
