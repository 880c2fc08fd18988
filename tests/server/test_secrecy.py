"""No secret is in an answer, the log, a metric, a notification or a stored file."""

import base64
import re
from contextlib import ExitStack

from tests.server.ground import Ground, yearly
from tests.server.mocks import CqlPort, Receiver, webhook_options
from tests.support.client import Answer, Client
from tests.support.network import reserve_port
from tests.support.waits import wait_for


def read_everything(admin: Client, names: dict[str, str]) -> None:
    """Sends every GET of the OpenAPI document, and asks for a plan."""
    query = {"follow": "false", "after": "0", "verbose": "2", "limit": "1000"}
    for route, methods in admin.get("openapi.json")["paths"].items():
        if "get" in methods:
            known = {it["name"] for it in methods["get"]["parameters"]}
            words = "&".join(f"{key}={value}" for key, value in query.items() if key in known)
            # The cluster has no store.
            status = 409 if route.endswith("{cluster}/backups") else 200
            task = names["unapproved" if route.endswith("/preview") else "task"]
            admin.request("GET", f"{route.format_map(names | {'task': task})}?{words}").expect(status)
    admin.request("POST", f"clusters/{names['cluster']}/plan?verbose=true", {"command": "status"}).expect(200)


def test_no_secret_leaves_its_file(ground: Ground) -> None:
    secrets = {name: f"{name}-Zq7x3Kp9Lm2v" for name in ("cql", "jmx", "ssh", "hook", "notify", "key", "misplaced")}
    transcript: list[Answer] = []
    with ExitStack() as stack:
        receiver, port = stack.enter_context(Receiver(status=500)), reserve_port()
        notified = stack.enter_context(Receiver())
        url = f"http://127.0.0.1:{receiver.port}/"
        options = webhook_options(ground.directory, url + secrets["hook"], secrets["key"].encode())
        server = stack.enter_context(ground.server("--probe-interval", "1s", *options))
        viewer = server.admin.request("POST", "tokens", {"name": "v", "role": "viewer"}, {"Idempotency-Key": "a"})
        server.transcript = transcript
        admin, login = server.admin, server.copy_login(ground.test)
        secrets["admin token"], secrets["viewer token"] = str(admin.token), viewer.json["secret"]
        secrets["encoded key"] = base64.b64encode(secrets["key"].encode()).decode()
        # The first line of every such key is the same.
        secrets["private key"] = (server.secrets / "test/id_ed25519").read_text().splitlines()[3]
        settings = {**login, "cql-username": "ops", "jmx-username": "ops"}
        for name in ("cql", "jmx", "ssh"):
            settings[f"{name}-password-file"] = server.write_secret(name, secrets[name] + "\n").name
        notify_url = f"http://127.0.0.1:{notified.port}/{secrets['notify']}"
        settings["notify-url-file"] = server.write_secret("notify", notify_url).name
        # A simulated cluster has too few seeds, so this gives a finding.
        settings |= {"heal": "seeds-drift=propose", "heal-wait": "seeds-drift=0s"}
        admin.request("PUT", "clusters/test", {"settings": settings}).expect(201)
        admin.request("PUT", "schedules/yearly", yearly("test")).expect(201)
        task = admin.wait_for_task(admin.submit("test", "status"))["id"]
        server.wait_for_log("cannot post event")
        wait_for("the notification", lambda: notified.posts)
        assert [it.posts[0].path[1:] for it in (receiver, notified)] == [secrets["hook"], secrets["notify"]]

        # A secret in the wrong place, and a secret's file as another setting.
        misplaced, token = secrets["misplaced"], secrets["viewer token"]
        keys = ("cql-password", "ssh-password", "jmx-password", "cql-password-file", "cql-password-from")
        mistakes = [{key: misplaced} for key in keys]
        mistakes += [{key: url + misplaced} for key in ("notify-url", "notify-url-file")]
        for key in ("ssh-config", "host-map", "inventory", "hosts-variables", "cqlshrc", "cql-ca", "notify-url-file"):
            mistakes += [{key: "cql"}, {key: "test/id_ed25519"}]
        for mistake in mistakes:
            body = {"settings": {**login, "cql-username": "ops", **mistake}}
            admin.request("PUT", "clusters/mistake", body).expect_problem()
        admin.request("DELETE", f"tokens/{token}").expect_problem(404)
        for query in (f"token={token}", token, f"limit={token}"):
            admin.request("GET", f"tasks?{query}").expect_problem(400)
        admin.with_token(token + "x").request("GET", "me").expect_problem(401)
        admin.with_token(None).request("GET", "me", headers={"Authorization": token}).expect_problem(401)

        names = {"cluster": "test", "task": task, "node": ground.test.seed, "schedule": "yearly"}
        template = {"provider": "cql", "cql-username": "ops", "cql-password-from": "file:cql"}
        admin.request("PUT", "templates/small", {"settings": template}).expect(201)
        names |= {"template": "small", "token": "admin"}
        runbook = {"name": "book", "steps": [{"command": "status"}], "groups": [["test"]]}
        started = admin.request("POST", "runbooks", runbook).expect(202).json
        admin.wait_for_task(started["clusters"][0]["steps"][0]["job"])
        names["runbook"] = started["id"]
        names["unapproved"] = admin.create_token("ann", "operator").submit("test", "status", force=True)
        names["finding"] = wait_for("a finding", lambda: admin.items("findings"))[0]["id"]
        read_everything(admin, names)
        # The node refuses the CQL password, so that errors about it are written.
        node = stack.enter_context(CqlPort(ground.test.seed, port, "another"))
        settings |= {"cql-direct": True, "cql-port": port}
        admin.request("PUT", "clusters/test", {"settings": settings}, {"If-Match": "*"}).expect_problem(424)
        assert node.passwords_seen == {secrets["cql"]}
        admin.request("PUT", "clusters/test?check=false", {"settings": settings}, {"If-Match": "*"}).expect(200)
        wait_for("UNAUTHORISED", lambda: "UNAUTHORISED" in str(admin.get("clusters/test/health")))
        # It falls back to nodetool.
        names["task"] = admin.wait_for_task(admin.submit("test", "status"))["id"]
        read_everything(admin, names)
        # A kill leaves the write-ahead logs in place.
        server.kill()

    places = {f"answer {at} to {it.request}": repr(it.headers).encode() + it.body for at, it in enumerate(transcript)}
    places["the log"] = server.log_file.read_bytes()
    posts = receiver.posts + receiver.alarms + notified.posts
    places["the notifications"] = b"".join(it.body + repr(it.headers).encode() for it in posts)
    for path in server.home.rglob("*"):
        name = str(path.relative_to(server.home))
        if path.is_file() and not re.match("secrets/|cache/|server/admin-token$", name):
            places[name] = path.read_bytes()
    if ground.is_on_postgres:
        secrets["database"] = ground.postgres.password
        stored = places["PostgreSQL"] = ground.postgres.run("pg_dump", *ground.postgres.login, ground.database).encode()
    else:
        stored = places["server/server.db"] + places["server/server.db-wal"]
    assert b"test/ssh_config" in stored
    leaks = [
        f"{name} is in {place}: {content[max(0, at - 150) : at + 100]!r}"
        for name, secret in secrets.items()
        for place, content in places.items()
        if (at := content.find(secret.encode())) >= 0
    ]
    assert not leaks, "\n".join(leaks)
