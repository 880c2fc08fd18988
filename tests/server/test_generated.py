"""schemathesis sends generated requests, and checks the answers against the OpenAPI document.

It invents host names and addresses, so each run has its own network namespace. It also invents
commands, and simulated nodes have real shells. So the run with nodes has a token without the
permission for a shell, and the run with an admin's token has no nodes.
"""

import json
import os
from collections.abc import Iterator

import pytest

from tests.server.ground import Ground, add_idle_cluster, yearly
from tests.support.client import Client
from tests.support.network import empty_network
from tests.support.paths import QUORATE
from tests.support.processes import run
from tests.support.servers import Server, SimulatedCluster
from tests.support.tools import GC_THRESHOLD, installed

ADMIN_ROUTES = (
    r"^((get|post)_(audit|review)\w*|\w+[_-]tokens\w*|(put|delete)_clusters_cluster|put_blobs_digest"
    r"|(put|delete)_templates_template|(get|delete)_people\w*"
    r"|post_healing_reset|(post|delete)_check.ins\w*)$"
)

# Left out: that valid data is accepted, since a schema cannot say which names and durations exist.
CHECKS = (
    "not_a_server_error,status_code_conformance,content_type_conformance,response_headers_conformance,"
    "response_schema_conformance,negative_data_rejection,unsupported_method,ignored_auth"
)
REFUSALS = ["400", "401", "403", "404", "405", "406", "409", "412", "415", "422", "428", "429", "5xx"]


@pytest.fixture(autouse=True)
def own_network() -> Iterator[None]:
    with empty_network():
        yield


def generate(ground: Ground, server: Server, client: Client, selection: str, parameters: dict[str, object]) -> None:
    """Runs schemathesis with fixed values for some parameters."""
    lines = ["[parameters]", *(f'"{key}" = {json.dumps(value)}' for key, value in parameters.items())]
    # 412 is a refusal too, and comes before the check of a cluster's settings.
    lines += ["[checks.negative_data_rejection]", f"expected-statuses = {json.dumps(REFUSALS)}"]
    (ground.directory / "schemathesis.toml").write_text("\n".join(lines))
    start = f"import gc; gc.set_threshold({GC_THRESHOLD}); from schemathesis.cli import schemathesis; schemathesis()"
    words = [installed("schemathesis") / "bin/python", "-c", start]
    words += ["run", f"{server.url}/api/v1/openapi.json", "--checks", CHECKS, "--no-color"]
    words += ["--header", f"Authorization: Bearer {client.token}", selection, ADMIN_ROUTES, "--request-timeout", "60"]
    words += ["--suppress-health-check", "all", "--generation-database", "none"]
    if ground.is_long:
        words += ["--phases", "examples,coverage,fuzzing", "--max-time", "600"]
    else:
        words += ["--phases", "examples,fuzzing", "--max-examples", "4", "--seed", "1", "--no-shrink"]
    # The first run compiles its modules for the others.
    run(*words, cwd=ground.directory, env=os.environ | {"PYTHONDONTWRITEBYTECODE": ""})
    assert server.is_running() and "panicked" not in server.log()


def test_requests_of_operator(ground: Ground) -> None:
    cluster = SimulatedCluster(QUORATE, ground.directory, "own")
    with cluster, ground.server_in(ground.directory, "--rate-limit", "100000") as server:
        admin = server.admin
        server.add_cluster(cluster)
        task = admin.wait_for_task(admin.submit("own", "status"))["id"]
        admin.request("PUT", "schedules/yearly", yearly("own")).expect(201)
        parameters = {"path.cluster": "own", "path.task": task, "path.node": cluster.seed, "path.schedule": "yearly"}
        parameters |= {"query.follow": "false", "body.cluster": "own", "body.request.command": "status"}
        parameters |= {"body.command": "status"}
        operator = admin.create_token("operator", "operator")
        generate(ground, server, operator, "--exclude-operation-id-regex", parameters)
        events = {it["event"]["event"] for it in admin.items("audit?limit=1000") if it["event"]["by"] == "operator"}
        assert "task-queued" in events, f"the requests did not reach the handlers: {events}"


def test_requests_of_admin(ground: Ground) -> None:
    with ground.server_in(ground.directory, "--rate-limit", "100000") as server:
        add_idle_cluster(server.admin, "idle")
        server.admin.create_token("spare", "viewer")
        parameters = {"path.cluster": "idle", "path.token": "spare", "header.If-Match": "*"}
        generate(ground, server, server.admin, "--include-operation-id-regex", parameters)
        assert "spare" not in [it["name"] for it in server.admin.items("tokens")], "no request reached a handler"
