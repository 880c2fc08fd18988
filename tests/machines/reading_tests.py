"""The verbs that only read a cluster, and the jobs that only print."""

import json
import re

from events import JSON
from oracle import KEYSPACE, ROWS
from quorate import INSTEAD_OF_CQL, WAYS

from tests.machines.sudoers import SERVICE
from tests.machines.testbed import Test, Testbed


def topology_is_the_same_by_cql_and_nodetool(bed: Testbed) -> None:
    answers = [bed.look("topology", "--via", way, "--rf", f"{KEYSPACE}:dc1=3", *JSON) for way in WAYS]
    assert INSTEAD_OF_CQL not in answers[0].stderr, answers[0].stderr
    by_cql, by_nodetool = (json.loads(answer.stdout) for answer in answers)
    if bed.cluster.release.major < 4:
        # nodetool does not print the replication of the other keyspaces.
        by_cql, by_nodetool = by_cql["nodes"], by_nodetool["nodes"]
    assert by_cql == by_nodetool, f"CQL shows {by_cql}, and nodetool {by_nodetool}"
    for node in bed.nodes:
        assert f'"{node.address}' in answers[0].stdout, f"{node} is missing: {answers[0].stdout}"


def health_and_doctor_find_nothing(bed: Testbed) -> None:
    for verb in ("health", "doctor"):
        shown = bed.look(verb).stdout
        assert all(node.address in shown for node in bed.nodes), shown
    nodes = json.loads(bed.look("doctor", *JSON).stdout)["nodes"]
    assert {node["read_by"] for node in nodes} == {"jmx"}, nodes


def cql_counts_the_rows(bed: Testbed) -> None:
    answer = bed.look("cql", f"SELECT count(*) FROM {KEYSPACE}.rows", "--consistency", "ALL").stdout
    assert str(ROWS) in answer.split(), answer


def stress_loses_no_request(bed: Testbed) -> None:
    *_, summary = map(json.loads, bed.look("stress", "--duration", "3s", *JSON).stdout.splitlines())
    assert summary["requests"] > 0 and summary["failed"] == 0, summary
    bed.look("stress", "--remove")


def metric_shows_the_load_of_each_node(bed: Testbed) -> None:
    bean = "type=Storage,name=Load"
    shown = bed.look("metric", bean, "--attribute", "Count").stdout
    assert all(re.search(rf"{node} +{bean} +[1-9]", shown) for node in bed.nodes), shown


def run_and_status_print_for_each_node(bed: Testbed) -> None:
    bed.perform("run", "--command", "hostname; id -un", "--impact", "none")
    for node in bed.nodes:
        out = (bed.last_job() / node.address / "out").read_text()
        assert out.split() == [node.container.name, "ops"], f"{node} printed {out!r}"
    bed.perform("status")
    for node in bed.nodes:
        out = (bed.last_job() / node.address / "out").read_text()
        assert out.count("\nUN ") == len(bed.nodes), f"{node} printed {out!r}"


TESTS = (
    Test(topology_is_the_same_by_cql_and_nodetool, SERVICE, ("topology",)),
    Test(health_and_doctor_find_nothing, SERVICE, ("health", "doctor")),
    Test(cql_counts_the_rows, SERVICE, ("cql",)),
    Test(stress_loses_no_request, SERVICE, ("stress",)),
    Test(metric_shows_the_load_of_each_node, SERVICE, ("metric",)),
    Test(run_and_status_print_for_each_node, SERVICE, ("run", "status")),
)
