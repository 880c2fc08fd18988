"""CQL and nodetool show the same ring; and what each costs."""
from __future__ import annotations

import json
import statistics
import time

import cpu
import ring
from cluster import Cluster, Shape
from events import JSON
from install import VERSIONS
from node import Node
from quorate import INSTEAD_OF_CQL, WAYS, Quorate
from scenarios import Scenario, say
from two_centers import REPLICATION, make_keyspaces

REPEATS = 3


def topology(quorate: Quorate, via: str, *args: str, settled: bool = True) -> dict:
    said = quorate.look("topology", "--via", via, *args, *JSON)
    if settled:
        assert INSTEAD_OF_CQL not in said.stderr, said.stderr
    elif via == "cql":
        assert "nodetool read the ring instead of CQL" in said.stderr, f"who read it isn't said: {said.stderr}"
    return json.loads(said.stdout)


def agreed(quorate: Quorate, *args: str, settled: bool = True) -> dict:
    """The answer, which both ways have to give."""
    one, other = (topology(quorate, via, *args, settled=settled) for via in WAYS)
    wrong = {key: (one.get(key), other.get(key)) for key in one | other if one.get(key) != other.get(key)}
    assert not wrong, f"topology {' '.join(args)} differs (by CQL, by nodetool): {wrong}"
    return one


def check_health(cluster: Cluster, quorate: Quorate, *args: str) -> None:
    said = quorate.look("health", "--via", "cql", "--max-latency", "5s", *args, *JSON)
    health = json.loads(said.stdout)
    ports = {node["node"]: node["cql"] for node in health["nodes"]}
    assert health["fine"] and ports == {node.address: "UP" for node in cluster.nodes}, health


def say_costs(cluster: Cluster, quorate: Quorate) -> None:
    costs = {via: [] for via in WAYS}
    for via in WAYS * REPEATS:
        before, began = cpu.spent(cluster.sshds), time.monotonic()
        topology(quorate, via)
        costs[via].append((time.monotonic() - began, *(cpu.spent(cluster.sshds) - before)))
    for via, rows in costs.items():
        wall, servers, logins = map(statistics.median, zip(*rows, strict=True))
        say(
            f"FIGURES {cluster.shape.version} topology --via {via}, median of {REPEATS}: {wall:.2f} s, "
            f"CPU over SSH {logins:.2f} s, of the servers {servers:.2f} s (with their idling)"
        )


def check_changing(quorate: Quorate, node: Node, status: str) -> None:
    """nodetool reads for both ways then, so that one keyspace stands for all."""
    states = {row["address"]: row["state"] for row in agreed(quorate, settled=False)["nodes"]}
    assert states.get(node.address) == status, f"{node} is {status}, and it shows {states}"
    agreed(quorate, "--ranges", "simple", settled=False)


def same_ring(cluster: Cluster, quorate: Quorate) -> None:
    make_keyspaces(cluster)
    agreed(quorate)
    agreed(quorate, "--ranges", "two_and_one")
    check_health(cluster, quorate, "--quick")


def same_ring_through_changes(cluster: Cluster, quorate: Quorate) -> None:
    make_keyspaces(cluster)
    placed = [row["name"] for row in agreed(quorate)["keyspaces"] if "LocalStrategy" not in row["replication"]]
    assert {*REPLICATION, "system_auth"} <= set(placed), f"the keyspaces are {placed}"
    for keyspace in placed:
        ranges = agreed(quorate, "--ranges", keyspace)["ranges"]
        assert len(ranges) == len(cluster.nodes) * cluster.shape.tokens, f"{keyspace}: {len(ranges)} ranges"
    say_costs(cluster, quorate)
    check_health(cluster, quorate)
    with ring.joining(cluster) as node:
        check_changing(quorate, node, "UJ")
    agreed(quorate)
    with ring.leaving(cluster, node):
        check_changing(quorate, node, "UL")
    agreed(quorate)


SHORT = [Scenario("cql_and_nodetool_show_the_same_ring", same_ring, Shape(data_centers=2))]
LONG = [
    Scenario(
        f"cql_and_nodetool_agree_through_a_join_and_a_leave_on_{version}",
        same_ring_through_changes,
        Shape(data_centers=2, version=version, leaving_seconds=90),
    )
    for version in VERSIONS
]
