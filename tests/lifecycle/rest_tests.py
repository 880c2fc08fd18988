"""A server creates, grows, shrinks and deletes a cluster. It gets nothing but REST calls."""

import contextlib
import hashlib
import http.server
import threading
from collections.abc import Iterator
from typing import Any

from tests.lifecycle.cluster_tests import delete_with
from tests.lifecycle.lab import JOB_TIMEOUT, NAME, Lab
from tests.lifecycle.provider import PROGRAM
from tests.lifecycle.servers import ADDRESS, Server
from tests.support.client import Client

ROWS = 50
LABELS = {"team": "shop"}


@contextlib.contextmanager
def mirror(lab: Lab) -> Iterator[dict[str, str]]:
    """Serves the tarball in the test's own network. Yields the arguments that install it."""
    content = lab.tarball.read_bytes()

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            self.send_response(200)
            self.end_headers()
            self.wfile.write(content)

    # The bridge gets its address only with the first machine.
    with http.server.ThreadingHTTPServer(("", 0), Handler) as web:
        threading.Thread(target=web.serve_forever, daemon=True).start()
        url = f"http://{ADDRESS}:{web.server_port}/{lab.tarball.name}"
        try:
            yield {"tarball-url": url, "sha256": hashlib.sha256(content).hexdigest()}
        finally:
            web.shutdown()


def template(lab: Lab, install: dict[str, str]) -> dict[str, Any]:
    settings = {"provider": PROGRAM.name, "stable": "0s"}
    machines = {"provider-setting": [f"{key}={value}" for key, value in lab.provider.settings.items()]}
    java = {"ignore-check": "java"} if lab.installation.version.startswith("4.") else {}
    arguments = {"create": install | java, "grow": install}
    return {"settings": settings | machines, "arguments": arguments, "labels": LABELS, "max_nodes": 2}


def write_rows(operator: Client) -> None:
    statements = [
        "CREATE KEYSPACE shop WITH replication = {'class': 'NetworkTopologyStrategy', 'dc1': 1}",
        "CREATE TABLE shop.orders (id int PRIMARY KEY)",
        *(f"INSERT INTO shop.orders (id) VALUES ({key})" for key in range(ROWS)),
    ]
    operator.request("POST", f"clusters/{NAME}/cql", {"statements": ";".join(statements)}).expect(200)


def check_cluster(lab: Lab, nodes: int) -> None:
    """Reads the ring and the rows from the nodes, without quorate."""
    assert len(lab.nodes) == nodes, lab.nodes
    for host in lab.nodes:
        assert len(lab.query(host, "SELECT JSON peer FROM system.peers")) == nodes - 1
        assert {row["id"] for row in lab.query(host, "SELECT JSON id FROM shop.orders")} == set(range(ROWS))


def rest_only(lab: Lab) -> None:
    """The first node is the one that leaves, so all rows and the superuser must move."""
    server = Server(lab, "rest", knows_cluster=False)
    with mirror(lab) as install, server.running(listen="127.0.0.1"):
        admin = server.admin
        admin.request("PUT", "templates/small", template(lab, install)).expect(201)
        ann = admin.create_token("ann", "operator", labels=LABELS, allow_cql=True, person="ann")
        arguments = {"name": NAME, "new-machines": "1 zones=a", "cassandra-version": lab.installation.version}
        body = {"request": {"command": "create", "arguments": arguments | {"num-tokens": "4"}}, "fail_fast": True}
        task = ann.request("POST", "templates/small/clusters", body).expect(202).json["tasks"][0]["id"]
        assert ann.get(f"clusters/{NAME}")["state"] == "creating"
        ann.wait_for_task(task, seconds=JOB_TIMEOUT)
        cluster = ann.get(f"clusters/{NAME}")
        assert cluster["state"] == "ready", cluster
        lab.password_file = server.home / "secrets" / cluster["settings"]["cql-password-from"].removeprefix("file:")
        server.wait_until_healthy()
        write_rows(ann)
        check_cluster(lab, 1)

        def submit(command: str, arguments: dict[str, Any], **request: str) -> str:
            new = {"cluster": NAME, "request": {"command": command, "arguments": arguments, **request}}
            return ann.request("POST", "tasks", new | {"fail_fast": True}).expect(202).json["tasks"][0]["id"]

        (first,) = lab.nodes
        ann.wait_for_task(submit("grow", {"new-machines": "1 zones=a"}), seconds=JOB_TIMEOUT)
        check_cluster(lab, 2)
        task = submit("shrink", {"node": first.address, "delete-machines": True}, yes_through="leave")
        ann.wait_for_task(task, seconds=JOB_TIMEOUT)
        check_cluster(lab, 1)
        assert first not in lab.nodes

        task = submit("delete", {"confirm": NAME, "delete-machines": True}, yes_through="delete-machines")
        ann.request("POST", f"tasks/{task}/approve").expect(403)
        bob = admin.create_token("bob", "operator", labels=LABELS, person="bob")
        bob.request("POST", f"tasks/{task}/approve").expect(200)
        ann.wait_for_task(task, seconds=JOB_TIMEOUT)
        assert not lab.nodes and not admin.items("clusters")
        events = [entry["event"] for entry in admin.items("audit")]
        assert "cluster-deleted" in [event["event"] for event in events]
        assert not (alarms := [event for event in events if event["event"] == "alarm"]), alarms


TESTS = {rest_only.__name__: rest_only}


def run(name: str, lab: Lab) -> None:
    if lab.nodes:
        delete_with(lab, "--delete-machines")
    local_file = lab.password_file
    TESTS[name](lab)
    lab.password_file = local_file
