"""Who may do what: routes by role, scopes, approvals and the permission for a shell."""

from __future__ import annotations

import hashlib
import itertools
import re
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from client import Answer, Client, wait_for
from ground import NO_NODE, Failures, Ground, add_idle_cluster, past_events, suspend, unchanged, upload, yearly

METHODS = ("GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS", "TRACE")

# The callers with a valid token that may use a route. An outsider's scope has none of the clusters.
ADMINS = {"admin"}
OPERATORS = ADMINS | {"operator", "scoped-operator", "scoped-admin", "outsider"}
VIEWERS = OPERATORS | {"viewer"}
STRANGERS = {"none": "no-token", "wrong": "wrong-token", "expired": "expired-token", "revoked": "wrong-token"}
EVERYBODY = VIEWERS | set(STRANGERS)

SELECT = {"statements": "SELECT key FROM system.local"}

CHECK_IN = "POST check-ins"
REPORT = {"addresses": [NO_NODE], "host_keys": ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI" + "A" * 43], "has_data": False}
REPORT |= dict.fromkeys(("boot_id", "release", "data_center", "rack"), "")


@dataclass(frozen=True)
class Call:
    """A valid request: the names for the route's braces, and the rest."""

    names: tuple[str, ...] = ()
    body: Any = None
    query: str = ""
    headers: dict[str, str] = field(default_factory=dict)

    def send(self, client: Client, method: str, route: str) -> Answer:
        path = re.sub(r"\{\w+\}", "{}", route).format(*self.names)
        return client.request(method, path + self.query, self.body, self.headers)


@dataclass(frozen=True)
class Rule:
    allowed: set[str]
    status: int
    # Makes the objects that one successful request uses up.
    prepare: Callable[[], Call] = Call
    # The request is about one cluster, so an outsider is told that there is no such object.
    is_scoped: bool = False


def expected_rules(admin: Client, finished: str, node: str) -> dict[str, Rule]:
    """Returns the rule of each route, as the design has it."""
    author, numbers = admin.create_token("author", "operator"), itertools.count()
    status, any_version = {"command": "status"}, {"If-Match": "*"}

    def name() -> str:
        return f"new-{next(numbers)}"

    def read(*names: str, query: str = "") -> Rule:
        return Rule(VIEWERS, 200, lambda: Call(names, query=query), is_scoped=bool(names))

    def operate(status: int, prepare: Callable[[], Call]) -> Rule:
        return Rule(OPERATORS, status, prepare, is_scoped=True)

    def queued(body: Any = None, **request: Any) -> Call:
        return Call((author.submit("idle", "status", **request),), body)

    def stopped() -> Call:
        task = author.submit("idle", "status")
        admin.request("POST", f"tasks/{task}/instructions", {"instruction": "stop"}).expect(200)
        return Call((task,), {})

    def suspended() -> Call:
        suspend(admin, "spare")
        return Call(("spare",))

    def cluster() -> Call:
        add_idle_cluster(admin, made := name(), env="prod")
        return Call((made,), headers=any_version)

    def schedule() -> Call:
        admin.request("PUT", f"schedules/{(made := name())}", yearly("idle")).expect(201)
        return Call((made,), headers=any_version)

    def token() -> Call:
        admin.create_token(made := name(), "viewer")
        return Call((made,))

    def finding(body: Any = None) -> Call:
        """Turns a rule off and on again. A simulated cluster has too few seeds."""

        def save(mode: str) -> None:
            saved = admin.get("clusters/test")
            healing = {"heal": f"seeds-drift={mode}", "heal-wait": "seeds-drift=0s"}
            changed = {"settings": saved["settings"] | healing, "labels": saved["labels"]}
            admin.request("PUT", "clusters/test?check=false", changed, any_version).expect(200)

        save("off")
        wait_for("the finding to end", lambda: not admin.items("findings?state=open&state=declined"))
        save("propose")
        return Call((wait_for("a finding", lambda: admin.items("findings?state=open"))[0]["id"],), body)

    def new_join_token() -> Call:
        return Call(body={"name": name(), "cluster": "prod", "data_center": "dc1"})

    def join_token() -> Call:
        return Call((admin.request("POST", "join-tokens", new_join_token().body).expect(201).json["name"],))

    def machine() -> Call:
        secret = admin.request("POST", "join-tokens", new_join_token().body).expect(201).json["secret"]
        key = f"qrm_{next(numbers):064x}"
        admin.with_token(key).request("POST", "check-ins", REPORT, {"Join-Token": secret}).expect(200)
        return Call((hashlib.sha256(key.encode()).hexdigest()[:12],))

    found = finding()
    settings = {"settings": {"seed-host": NO_NODE}, "labels": {"env": "prod"}}
    servers = admin.get("servers")
    undrained = 204 if servers["database"] == "postgresql" else 409
    return {
        "GET /livez": Rule(EVERYBODY, 200),
        "GET /readyz": Rule(EVERYBODY, 200),
        "GET openapi.json": Rule(EVERYBODY, 200),
        "GET /metrics": read(),
        "GET me": read(),
        "GET commands": read(),
        "GET events": read(query="?follow=false"),
        "PUT blobs/{digest}": Rule(OPERATORS, 204, lambda: Call((hashlib.sha256(b"x").hexdigest(),), b"x")),
        "GET clusters": read(),
        "GET clusters/{cluster}": read("prod"),
        "PUT clusters/{cluster}": Rule(ADMINS, 201, lambda: Call((name(),), settings, "?check=false")),
        "DELETE clusters/{cluster}": Rule(ADMINS, 204, cluster),
        "GET clusters/{cluster}/health": read("prod"),
        "GET clusters/{cluster}/coverage": read("prod"),
        "GET clusters/{cluster}/repairs": read("prod", query="?keyspace_name=shop"),
        "GET clusters/{cluster}/topology": read("prod"),
        "GET clusters/{cluster}/checkup": read("prod", query="?quick=true"),
        "GET clusters/{cluster}/doctor": read("prod", query=f"?host={node}"),
        "GET clusters/{cluster}/queue": read("idle"),
        "POST clusters/{cluster}/plan": operate(200, lambda: Call(("prod",), status)),
        "POST clusters/{cluster}/cql": Rule(VIEWERS, 200, lambda: Call(("prod",), SELECT), is_scoped=True),
        "POST clusters/{cluster}/stress": operate(200, lambda: Call(("prod",), {"remove": True})),
        "DELETE clusters/{cluster}/stress": operate(204, lambda: Call(("prod",))),
        "PUT clusters/{cluster}/suspension": operate(200, lambda: Call(("spare",), {"reason": "a", "duration": "1h"})),
        "DELETE clusters/{cluster}/suspension": operate(204, suspended),
        "GET tasks": read(),
        "POST tasks": operate(202, lambda: Call(body={"cluster": "idle", "request": status})),
        "GET tasks/{task}": read(finished),
        "POST tasks/{task}/instructions": operate(200, lambda: queued({"instruction": "cancel"})),
        "POST tasks/{task}/continue": operate(202, stopped),
        "POST tasks/{task}/approve": operate(200, lambda: queued(force=True)),
        "POST tasks/{task}/front": operate(200, queued),
        "GET tasks/{task}/events": read(finished),
        "GET tasks/{task}/journal": read(finished),
        "GET tasks/{task}/job": read(finished),
        "GET tasks/{task}/explain/{node}": read(finished, node),
        "GET tasks/{task}/nodes": read(finished),
        "GET tasks/{task}/nodes/{node}/out": read(finished, node),
        "GET tasks/{task}/nodes/{node}/err": read(finished, node),
        "GET schedules": read(),
        "GET schedules/{schedule}": read("yearly"),
        "GET schedules/{schedule}/slots": read("yearly"),
        "PUT schedules/{schedule}": operate(201, lambda: Call((name(),), yearly("idle"))),
        "DELETE schedules/{schedule}": operate(204, schedule),
        "POST schedules/{schedule}/run": operate(202, schedule),
        "GET findings": read(),
        "GET findings/{finding}": read(*found.names),
        "POST findings/{finding}/decision": operate(200, lambda: finding({"decision": "decline"})),
        "GET healing": read(),
        # Nothing has tripped. `healing.py` resets the breaker.
        "POST healing/reset": Rule(ADMINS, 409, lambda: Call(body={})),
        # Only a machine's key opens it.
        CHECK_IN: Rule(set(), 200, lambda: Call(body=REPORT)),
        "GET check-ins": read(),
        "DELETE check-ins/{machine}": Rule(ADMINS, 204, machine),
        "GET join-tokens": Rule(ADMINS, 200),
        "POST join-tokens": Rule(ADMINS, 201, new_join_token),
        "DELETE join-tokens/{token}": Rule(ADMINS, 204, join_token),
        "GET tokens": Rule(ADMINS, 200),
        "POST tokens": Rule(ADMINS, 201, lambda: Call(body={"name": name(), "role": "viewer"})),
        "DELETE tokens/{token}": Rule(ADMINS, 204, token),
        "GET audit": Rule(ADMINS, 200),
        "GET audit/state": Rule(ADMINS, 200),
        "GET servers": read(),
        # A lone server cannot hand over.
        "PUT servers/{server}/drain": Rule(ADMINS, 409, lambda: Call((servers["answered_by"],))),
        "DELETE servers/{server}/drain": Rule(ADMINS, undrained, lambda: Call((servers["answered_by"],))),
    }


def make_callers(admin: Client) -> dict[str, Client]:
    permissions = {"allow_shell": True, "allow_cql": True, "allow_stress": True}
    prod = {"labels": {"env": "prod"}, **permissions}
    callers = {
        "none": admin.with_token(None),
        "wrong": admin.with_token("qrt_" + "A" * 43),
        "expired": admin.create_token("expired", "admin", expires_in="1s"),
        "revoked": admin.create_token("revoked", "admin"),
        "viewer": admin.create_token("viewer", "viewer", allow_shell=True, allow_cql=True),
        "operator": admin.create_token("operator", "operator", **permissions),
        "scoped-operator": admin.create_token("scoped-operator", "operator", **prod),
        "scoped-admin": admin.create_token("scoped-admin", "admin", **prod),
        "outsider": admin.create_token("outsider", "admin", labels={"env": "other"}, **permissions),
        "admin": admin,
    }
    callers["revoked"].get("me")
    admin.request("DELETE", "tokens/revoked").expect(204)
    wait_for("the token to expire", lambda: callers["expired"].request("GET", "me").status == 401)
    return callers


def every_route_method_and_role(ground: Ground) -> None:
    with ground.server("--rate-limit", "100000") as server, Failures() as failures:
        admin = server.admin
        callers = make_callers(admin)
        add_idle_cluster(admin, "idle", env="prod")
        add_idle_cluster(admin, "spare", env="prod")
        admin.request("PUT", "schedules/yearly", yearly("idle")).expect(201)
        server.add_cluster(ground.prod, {"env": "prod"})
        server.add_cluster(ground.test, {"env": "prod"})
        finished = admin.wait_for_task(admin.submit("prod", "status"))["id"]
        rules = expected_rules(admin, finished, ground.prod.seed)
        paths = {path.removeprefix("/api/v1/"): it for path, it in admin.get("openapi.json")["paths"].items()}
        documented = {f"{method.upper()} {path}" for path, methods in paths.items() for method in methods}
        assert documented == set(rules), f"only in the document or in the table: {documented ^ set(rules)}"

        calls = {key: rule.prepare() for key, rule in rules.items()}
        allowed = {key: it.allowed - ({"outsider"} if it.is_scoped else set()) for key, it in rules.items()}
        with unchanged(server):
            for (key, rule), (name, caller) in itertools.product(rules.items(), callers.items()):
                if name in allowed[key]:
                    continue
                with failures.case(name):
                    answer = calls[key].send(caller, *key.split())
                    if key == CHECK_IN:
                        answer.expect_problem(401, "no-machine-key")
                    elif name in STRANGERS:
                        answer.expect_problem(401, STRANGERS[name])
                        assert answer.headers["www-authenticate"] == "Bearer"
                    else:
                        answer.expect_problem(404 if name in rule.allowed else 403)
            for (path, known), method, name in itertools.product(paths.items(), METHODS, callers):
                if method.lower() not in known:
                    with failures.case(name):
                        answer = Call(("prod", "node")).send(callers[name], method, path).expect(405)
                        assert set(answer.headers["allow"].lower().split(", ")) == set(known), str(answer)
                        assert method == "HEAD" or answer.expect_problem(405, "wrong-method")
        for key, rule in rules.items():
            for name in sorted(allowed[key]):
                with failures.case(name):
                    rule.prepare().send(callers[name], *key.split()).expect(rule.status)
        refused = [it["event"] for it in admin.items("audit?limit=1000") if it["event"]["event"] == "refused"]
        assert {None, "viewer", "scoped-admin"} <= {it["by"] for it in refused}, "refusals are not audited"


def scope_hides_other_clusters(ground: Ground) -> None:
    with ground.server() as server, Failures() as failures:
        admin, tasks = server.admin, {}
        for name in ("mine", "hidden"):
            add_idle_cluster(admin, name, team=name, env="prod")
            admin.request("PUT", f"schedules/of-{name}", yearly(name)).expect(201)
            tasks[name] = admin.submit(name, "status")
        scoped = admin.create_token("scoped", "operator", labels={"team": "mine"})
        for path in ("clusters", "clusters?label=env=prod", "tasks", "schedules", "/metrics", "events?after=0"):
            with failures.case(path):
                path += "&follow=false" if path.startswith("events") else ""
                assert b"hidden" in admin.request("GET", path).expect(200).body
                body = scoped.request("GET", path).expect(200).body.decode()
                assert "mine" in body and "hidden" not in body and tasks["hidden"] not in body, body
        for path in ("tasks?cluster=hidden", "schedules?cluster=hidden", "clusters?label=team=hidden"):
            assert scoped.items(path) == [], path
        assert [it.name for it in past_events(scoped, "events?after=0&cluster=hidden")] == ["ready"]
        # Neither a prefix of an id nor an ambiguous one may give a hidden task away.
        assert scoped.get(f"tasks/{tasks['mine'][:2]}")["id"] == tasks["mine"]
        hidden, missing = (scoped.request("GET", f"clusters/{name}").json for name in ("hidden", "absent"))
        assert str(hidden).replace("hidden", "absent") == str(missing)
        with unchanged(server):
            scoped.request("PUT", "schedules/of-hidden", yearly("mine"), {"If-Match": "*"}).expect_problem()
            scoped.request("PUT", "schedules/of-mine", yearly("hidden"), {"If-Match": "*"}).expect_problem(404)
        made = scoped.request("POST", "tasks", {"labels": {"env": "prod"}, "request": {"command": "status"}})
        assert [it["cluster"] for it in made.expect(202).json["tasks"]] == ["mine"]


def scope_limits_commands(ground: Ground) -> None:
    with ground.server() as server:
        admin = server.admin
        add_idle_cluster(admin, "idle")
        admin.request("PUT", "schedules/restart", yearly("idle", "restart")).expect(201)
        task, limited = admin.submit("idle", "restart"), admin.create_token("limited", "admin", commands=["status"])
        limited.submit("idle", "status")
        with unchanged(server):
            for method, path, body in [
                ("POST", "tasks", {"cluster": "idle", "request": {"command": "restart"}}),
                ("POST", "clusters/idle/plan", {"command": "restart"}),
                ("POST", f"tasks/{task}/instructions", {"instruction": "cancel"}),
                ("POST", f"tasks/{task}/front", None),
                ("POST", f"tasks/{task}/continue", None),
                ("POST", "schedules/restart/run", None),
                ("PUT", "schedules/restart", yearly("idle", "status")),
                ("PUT", "schedules/restart", {**yearly("idle", "restart"), "paused": True}),
                ("DELETE", "schedules/restart", None),
                ("DELETE", "clusters/idle/suspension", None),
                ("POST", "tokens", {"name": "wider", "role": "admin"}),
            ]:
                limited.request(method, path, body, {"If-Match": "*"}).expect_problem(403)


def revoking_ends_streams(ground: Ground) -> None:
    with ground.server() as server:
        admin = server.admin
        add_idle_cluster(admin, "idle")
        viewer, task = admin.create_token("viewer", "viewer"), admin.submit("idle", "status")
        with viewer.events("events") as all_events, viewer.events(f"tasks/{task}/events") as task_events:
            admin.request("DELETE", "tokens/viewer").expect(204)
            add_idle_cluster(admin, "later")
            assert [it.name for it in all_events] == ["ready"]
            assert "end" not in [it.name for it in task_events]
        admin.request("DELETE", "tokens/admin").expect_problem(409, "last-admin")


def weakening_needs_second_person(ground: Ground) -> None:
    with ground.server() as server, Failures() as failures:
        admin = server.admin
        add_idle_cluster(admin, "idle")
        first, second = (admin.create_token(name, "operator", allow_shell=True) for name in ("first", "second"))
        for flags in [
            {"force": True},
            {"impact": "none"},
            {"strategy": "all"},
            {"keep": ["ONE"]},
            {"accept_outage": ["shop"]},
            {"steal_lease": "abcd1234"},
        ]:
            with failures.case(str(flags)):
                task = first.submit("idle", "run", words=["true"], **flags)
                assert first.get(f"tasks/{task}")["reason"]["kind"] == "approval"
                task = admin.submit("idle", "run", words=["true"], **flags)
                assert first.get(f"tasks/{task}")["reason"]["kind"] == "suspended"
                # A schedule would run it without anybody's approval.
                definition = yearly("idle", "run", words=["true"], **flags)
                first.request("PUT", "schedules/weak", definition).expect_problem(403)

        server.add_cluster(ground.test)
        task = first.submit("test", "run", words=["true"], impact="none")
        with unchanged(server):
            first.request("POST", f"tasks/{task}/approve").expect_problem(403, "own-task")
        # The front of the queue, a stop and a new start, or a crash does not replace the approval.
        first.request("POST", f"tasks/{task}/front").expect(200)
        first.request("POST", f"tasks/{task}/instructions", {"instruction": "stop"}).expect(200)
        first.request("POST", f"tasks/{task}/continue").expect(202)
        server.restart()
        admin = server.admin
        admin.wait_for_task(admin.submit("test", "status"))
        waiting = admin.get(f"tasks/{task}")
        assert (waiting["reason"]["kind"], waiting["started"]) == ("approval", None), waiting
        admin.with_token(second.token).request("POST", f"tasks/{task}/approve").expect(200)
        admin.wait_for_task(task)
        assert [it.data["by"] for it in past_events(admin) if it.name == "task-approved"] == ["second"]


def free_text_needs_shell_permission(ground: Ground) -> None:
    with ground.server() as server, Failures() as failures:
        admin = server.admin
        add_idle_cluster(admin, "idle", env="prod")
        blob = upload(admin, b"true\n")
        shell = admin.create_token("shell", "operator", allow_shell=True)
        plain = admin.create_token("plain", "operator")
        scoped = admin.create_token("scoped", "admin", labels={"env": "prod"})
        requests: list[dict[str, Any]] = [
            {"command": "run", "words": ["true"]},
            {"command": "run", "arguments": {"command": "true"}},
            {"command": "run", "arguments": {"script": f"{blob}/a.sh"}},
            {"command": "status", "arguments": {"keyspace-name": "shop; true"}},
            {"command": "status", "arguments": {"keyspace-name": "$(true)"}},
            {"command": "status", "arguments": {"keyspace-name": "--help"}},
            {"command": "restart", "arguments": {"service": "true {verb}"}},
        ]
        with unchanged(server):
            for caller, request in itertools.product((plain, scoped), requests):
                for method, path, body in [
                    ("POST", "tasks", {"cluster": "idle", "request": request}),
                    ("POST", "clusters/idle/plan", request),
                    ("PUT", "schedules/new", {**yearly("idle"), "request": request}),
                ]:
                    with failures.case():
                        caller.request(method, path, body).expect_problem(403, "shell-not-allowed")
            plain.request("PUT", f"blobs/{blob}", b"true\n").expect_problem(403, "shell-not-allowed")
        for request in requests[:3]:
            shell.submit("idle", **request)
        plain.submit("idle", "status", arguments={"keyspace-name": "shop"})


def cql_and_stress_need_permissions(ground: Ground) -> None:
    with ground.server() as server:
        admin = server.admin
        server.add_cluster(ground.prod, {"env": "prod"})
        scoped = admin.create_token("scoped", "admin", labels={"env": "prod"}, allow_shell=True)
        viewer = admin.create_token("viewer", "viewer", allow_cql=True)
        change = {"statements": "SELECT key FROM system.local; DROP KEYSPACE shop"}
        with unchanged(server):
            scoped.request("POST", "clusters/prod/cql", SELECT).expect_problem(403, "cql-not-allowed")
            viewer.request("POST", "clusters/prod/cql", change).expect_problem(403, "operator-needed")
            for method in ("POST", "DELETE"):
                scoped.request(method, "clusters/prod/stress").expect_problem(403, "stress-not-allowed")
        key = {"Idempotency-Key": "once"}
        assert b'"rows":[["local"]]' in viewer.request("POST", "clusters/prod/cql", SELECT, key).expect(200).body
        viewer.request("POST", "clusters/prod/cql", SELECT, key).expect_problem(409, "already-run")


TESTS = [
    every_route_method_and_role,
    scope_hides_other_clusters,
    scope_limits_commands,
    revoking_ends_streams,
    weakening_needs_second_person,
    free_text_needs_shell_permission,
    cql_and_stress_need_permissions,
]
