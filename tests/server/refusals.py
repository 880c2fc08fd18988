"""Bad requests get a 4xx with a code and a hint, and change nothing."""

from __future__ import annotations

from typing import Any

from ground import NO_NODE, Failures, Ground, add_idle_cluster, unchanged, upload, yearly

PRIVATE = "text-of-a-private-file"

PATH_SETTINGS = (
    "inventory", "host-map", "hosts-variables", "ssh-config", "ssh-identity-file", "ssh-password-file",
    "jmx-password-file", "cql-password-file", "cqlshrc", "cql-ca", "cql-cert", "cql-key", "notify-url-file",
)  # fmt: skip
PASSWORD_SETTINGS = ("ssh-password-from", "jmx-password-from", "cql-password-from")


def request_names_no_path_or_program(ground: Ground) -> None:
    private, marker = ground.directory / "private.sh", ground.directory / "marker"
    private.write_text(f"#!/bin/sh\n# {PRIVATE}\ntouch {marker}\n")
    private.chmod(0o700)
    with ground.server() as server, Failures() as failures:
        admin = server.admin
        add_idle_cluster(admin, "idle")
        blob = upload(admin, b"true\n")
        paths = [str(private), "../private.sh", f"{blob}/../../../../private.sh", f"{blob}/..", blob, "-"]
        paths += [f"{'0' * 64}/missing.sh", f"{blob}//private.sh"]
        requests: list[dict[str, Any]] = [{"command": "par", "words": [str(private)]}]
        requests.append({"command": "delete", "arguments": {"confirm": "idle"}})
        # Compiling these takes long.
        large = () if ground.is_long else ("upgrade", "create", "add-dc", "move-dc", "restore-cluster")
        for command in (it for it in admin.get("commands")["commands"] if it["name"] not in large):
            files = [it for it in command["arguments"] if it["kind"] in ("file", "upload")]
            for argument in files:
                place = ":/tmp/copy" if argument["name"] == "file" else ""
                others = {"to": "5.0.4"} if command["name"] == "upgrade" else {}
                for path in paths:
                    arguments = {argument["name"]: path + place, **others}
                    requests.append({"command": command["name"], "arguments": arguments})
        assert {"run", "configure"} <= {it["command"] for it in requests}
        for path in (str(private), "../private.sh", "./private.sh"):
            requests += [{"command": path}, {"command": "status", "strategy": path}]
        requests.append({"command": "status", "strategy": "one", "strategy_arg": [f"file={private}"]})
        requests.append({"command": "status", "strategy": "canary", "strategy_arg": [f"file={private}"]})
        for host in (f"root@{NO_NODE}", f"{NO_NODE}:2222", "[::1]:2222", f"ssh://{NO_NODE}", "-oUser=root", "a b", ""):
            requests.append({"command": "status", "host": [host]})
        for key in ("seed_host", "host_file", "notify", "nodetool", "plugin_dir", *PATH_SETTINGS, *PASSWORD_SETTINGS):
            requests.append({"command": "status", key.replace("-", "_"): str(private)})
            requests.append({"command": "status", "arguments": {key.replace("_", "-"): str(private)}})
        requests += [{"command": "status", "without": [key]} for key in ("ssh-config", "seed-host", "sudo")]
        with unchanged(server):
            for request in requests:
                for method, path, body in [
                    ("POST", "tasks", {"cluster": "idle", "request": request}),
                    ("POST", "clusters/idle/plan", request),
                    ("PUT", "schedules/new", {**yearly("idle"), "request": request}),
                ]:
                    with failures.case():
                        assert PRIVATE not in str(admin.request(method, path, body).expect_problem(422))
            for host in (f"root@{NO_NODE}", f"{NO_NODE}:2222"):
                for route in ("topology", "checkup", "doctor", "repairs"):
                    admin.request("GET", f"clusters/idle/{route}?host={host}").expect_problem(422)
        task = admin.submit("idle", "status")
        for node in ("..", "%2e%2e", "..%2f..%2f..%2fserver%2fadmin-token", "%2fprivate.sh", "a%00b"):
            admin.request("GET", f"tasks/{task}/nodes/{node}/out").expect_problem(422)
        assert not marker.exists(), "the server ran a program of a request"


def cluster_names_no_path_or_program(ground: Ground) -> None:
    private, marker = ground.directory / "private", ground.directory / "marker"
    private.write_text(PRIVATE)
    with ground.server() as server, Failures() as failures:
        admin = server.admin
        server.write_secret("inside", "password")
        (server.secrets / "link").symlink_to(private)
        (server.secrets / "relative-link").symlink_to("../server/admin-token")
        (server.secrets / "up").symlink_to(ground.directory)
        (server.secrets / "folder").mkdir()
        paths = [str(private), str(server.secrets / "inside"), "../server/admin-token", "folder/../../../private"]
        paths += ["link", "relative-link", "up/private", "~/private", "-", "", ".", "folder", "missing", "a\0b"]
        changes: list[dict[str, Any]] = [{key: path} for key in PATH_SETTINGS for path in paths]
        changes += [{"ssh-identity-file": ["inside", path]} for path in paths]
        for key in PASSWORD_SETTINGS:
            changes += [{key: it} for it in (f"exec:touch {marker}", "env:HOME", *(f"file:{it}" for it in paths))]
        changes += [{"notify": f"touch {marker}"}, {"notify": [f"touch {marker}"]}, {"ask-ssh-password": True}]
        changes += [{key: "value"} for key in ("ssh-password", "jmx-password", "cql-password", "notify-url", "other")]
        users = {"seed-host": NO_NODE, "cql-username": "ops", "jmx-username": "ops"}
        bodies: list[dict[str, Any]] = [{"settings": {**users, **change}} for change in changes]
        for command, name in (("run", "script"), ("configure", "file"), ("upgrade", "install-script")):
            bodies.append({"settings": users, "arguments": {command: {name: str(private)}}})
        with unchanged(server):
            for body in bodies:
                with failures.case():
                    answer = admin.request("PUT", "clusters/new?check=false", body)
                    assert PRIVATE not in str(answer.expect_problem(422))
            for name in ("..", "%2e%2e%2fnew", "a%00b", "a%20b", "-a", "a" * 300):
                with failures.case():
                    admin.request("PUT", f"clusters/{name}?check=false", {"settings": users}).expect_problem(422)
        # The same request is accepted with a file inside, until a link replaces that file.
        body = {"settings": {**users, "cql-password-file": "inside", "jmx-password-from": "file:inside"}}
        admin.request("PUT", "clusters/new?check=false", body).expect(201)
        (server.secrets / "link").replace(server.secrets / "inside")
        admin.request("POST", "tasks", {"cluster": "new", "request": {"command": "status"}}).expect_problem(422)
        assert not marker.exists(), "the server ran a program of a cluster"


def bad_values_change_nothing(ground: Ground) -> None:
    with ground.server() as server, Failures() as failures:
        admin = server.admin
        add_idle_cluster(admin, "idle")
        task, status = admin.submit("idle", "status"), {"command": "status"}
        rows: list[tuple[int, str, str, Any]] = []
        for text in (b"{", b"[]", b"null", b'{"request": {"command": "status"}} {}', b'{"cluster": "\xff"}'):
            rows.append((400, "POST", "tasks", text))
        rows.append((422, "POST", "tasks", b'{"request":' + b"[" * 100_000))
        for flags in [
            {"command": "absent"}, {"command": ""}, {"timeout": "soon"}, {"timeout": "9" * 30 + "h"},
            {"max_concurrency": -1}, {"max_concurrency": 0}, {"max_failures": "200%"}, {"between": ["25:00-26:00"]},
            {"keep": ["MOST"]}, {"gate": ["?"]}, {"no_gate": ["absent"]}, {"strategy": "absent"}, {"impact": "some"},
            {"words": ["extra"]}, {"arguments": {"absent": "1"}}, {"arguments": {"keyspace-name": True}},
            {"command": "run"}, {"command": "run", "words": ["a\0b"]},
        ]:  # fmt: skip
            rows.append((422, "POST", "tasks", {"cluster": "idle", "request": {**status, **flags}}))
        for target in ({}, {"labels": {}}, {"labels": {"a": "b"}}, {"cluster": "idle", "labels": {"a": "b"}}):
            rows.append((422, "POST", "tasks", {**target, "request": status}))
        for change in [
            {"cron": "* * *"}, {"cron": "0 0 31 2 *"}, {"cron": "@every 0s"}, {"zone": "Mars/Base"}, {"zone": ""},
            {"zone": "../UTC"}, {"grace": "1"}, {"deadline": "-1d"}, {"jitter": "400d"}, {"overlap": "kill"},
        ]:  # fmt: skip
            rows.append((422, "PUT", "schedules/new", {**yearly("idle"), **change}))
        for change in ({"name": "a b"}, {"role": "root"}, {"expires_in": "never"}, {"certificate": "ab"}):
            rows.append((422, "POST", "tokens", {"name": "new", "role": "viewer", **change}))
        for change in ({"reason": " "}, {"reason": "a\nb"}, {"duration": "0s"}, {"duration": "2"}, {"allow": ["/"]}):
            rows.append((422, "PUT", "clusters/idle/suspension", {"reason": "a", "duration": "1h", **change}))
        for query in ("limit=0", "limit=1001", "limit=1&limit=2", "offset=1", "cursor=x", "state=odd", "since=today"):
            rows.append((400, "GET", f"tasks?{query}", None))
        rows += [
            (404, "POST", "tasks", {"cluster": "absent", "request": status}),
            (404, "GET", "tasks/%25", None),
            (404, "GET", "tasks/*", None),
            (404, "GET", "/api/v2/tasks", None),
            (404, "DELETE", "tokens/absent", None),
            (409, "POST", "tokens", {"name": "admin", "role": "viewer"}),
            (409, "POST", f"tasks/{task}/approve", None),
            (409, "POST", f"tasks/{task}/continue", None),
            (409, "POST", f"tasks/{task}/instructions", {"instruction": "pause"}),
            (409, "GET", f"tasks/{task}/job", None),
            (422, "POST", f"tasks/{task}/instructions", {"instruction": "explode"}),
            (422, "PUT", "clusters/new?check=false", {"settings": {}}),
            (422, "PUT", "clusters/new?check=false", {"settings": {"seed-host": NO_NODE, "lease-dir": "locks"}}),
            (424, "PUT", "clusters/silent", {"settings": {"seed-host": NO_NODE}}),
        ]
        with unchanged(server):
            for expected, method, path, body in rows:
                with failures.case():
                    admin.request(method, path, body).expect_problem(expected)
            admin.request("DELETE", "clusters/idle", headers={"If-Match": "*"}).expect_problem(409, "cluster-in-use")


TESTS = [request_names_no_path_or_program, cluster_names_no_path_or_program, bad_values_change_nothing]
