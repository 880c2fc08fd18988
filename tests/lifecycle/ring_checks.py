"""Checks of a finished cluster of one data center, read from the nodes without quorate."""

import collections
import re
from typing import Any

from tests.lifecycle.lab import NAME, Host, Lab

RING_SIZE = 2**64


def local(lab: Lab, host: Host) -> dict[str, Any]:
    return lab.query(host, "SELECT JSON cluster_name, data_center, rack, tokens FROM system.local")[0]


def check_ring(lab: Lab, data_center: str, tokens: int) -> None:
    """Checks that the machines are exactly the ring, one in each of three racks."""
    hosts = lab.nodes
    addresses = {host.address for host in hosts}
    assert sorted(host.zone for host in hosts) == ["a", "b", "c"], hosts
    for host in hosts:
        row = local(lab, host)
        assert (row["cluster_name"], row["data_center"], row["rack"]) == (NAME, data_center, host.zone), row
        assert len(row["tokens"]) == tokens, row
        peers = {row["peer"] for row in lab.query(host, "SELECT JSON peer FROM system.peers_v2")}
        assert peers == addresses - {host.address}, f"{host.address} has the peers {peers}"
        yaml = (host.home / "conf/cassandra.yaml").read_text()
        (seeds,) = re.findall(r"^[ -]*seeds:.*", yaml, re.MULTILINE)
        assert set() < set(re.findall(r"\d+(?:\.\d+){3}", seeds)) <= addresses, f"{host.address} has {seeds}"
        assert "\nstart_native_transport: false" not in yaml, f"{host.address} would restart without CQL"
    for row in lab.query(hosts[0], "SELECT JSON keyspace_name, replication FROM system_schema.keyspaces"):
        if not row["replication"].pop("class").endswith("LocalStrategy"):
            assert row["replication"] == {data_center: "3"}, row
    lab.run("health", "-c", NAME)


def check_ownership(lab: Lab) -> None:
    """Compares the primary ranges. With three replicas, each of three nodes would own everything."""
    ring = sorted((int(token), host.address) for host in lab.nodes for token in local(lab, host)["tokens"])
    shares: dict[str, float] = collections.defaultdict(float)
    for index, (token, address) in enumerate(ring):
        shares[address] += (token - ring[index - 1][0]) % RING_SIZE / RING_SIZE
    print("    ownership:", ", ".join(f"{share:.1%}" for share in shares.values()))
    assert all(abs(share * len(shares) - 1) <= 0.1 for share in shares.values()), f"uneven ownership: {shares}"
