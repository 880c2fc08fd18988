"""The manual's way from 5.0 to 6.0, with the host ids that each source shows on it."""

import re
import subprocess

from cluster import Cluster, Shape
from install import ALL_VERSIONS
from node import Node
from quorate import Quorate
from scenarios import Scenario

NEWEST = ALL_VERSIONS[-1]
COUNTER = "6d194555-f6eb-41d0-c000-"
UNFINISHED = "the upgrade to 6.0 is unfinished"
# For the driver. `quorate cql` refuses a node whose tables show another host id than nodetool.
PRINT_TABLES = """
import sys
from cassandra.cluster import Cluster
with Cluster([sys.argv[1]], connect_timeout=30) as cluster:
    session, host = cluster.connect(), cluster.metadata.get_host(sys.argv[1])
    for table in ("local", "peers_v2"):
        print(*(row.host_id for row in session.execute(f"SELECT host_id FROM system.{table}", host=host)))
"""


def host_ids(text: str) -> set[str]:
    return set(re.findall(r"[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}", text))


def ids_by_source(cluster: Cluster, node: Node) -> dict[str, set[str]]:
    words = [cluster.installation.python, "-c", PRINT_TABLES, node.address]
    tables = subprocess.check_output(words, cwd=cluster.directory, text=True, timeout=120)
    return {
        "status": host_ids(node.tell("status")),
        "gossip": set(re.findall(r"HOST_ID:\d+:(\S+)", node.tell("gossipinfo"))),
        "tables": host_ids(tables),
    }


def saved_counters(quorate: Quorate) -> bool:
    return any(COUNTER in file.read_text() for file in (quorate.home / "clusters").iterdir() if file.is_file())


def check_state_is_named(quorate: Quorate, count: int) -> None:
    health = quorate.call("health", "-c", "saved", code=1).stdout
    assert f"{count} of {count} nodes healthy; {UNFINISHED}" in health and "problem:" not in health, health
    assert "nodetool cms initialize" in health, health
    assert not saved_counters(quorate), "the provisional host ids were saved"


def unfinished_upgrade_is_named(cluster: Cluster, quorate: Quorate) -> None:
    first = cluster.nodes[0]
    add = ("add", "saved", "--replace", "-F", str(cluster.ssh_config), "--seed-host", first.address)
    quorate.call("cluster", *add)
    old = host_ids(first.tell("status"))
    for node in cluster.nodes:
        node.tell("drain")
        node.service("stop")
        node.install(NEWEST)
        node.yaml.write_text(f"{node.yaml.read_text()}\nstorage_compatibility_mode: CASSANDRA_5\n")
        node.service("start")
        cluster.wait_up()
        check_state_is_named(quorate, len(old))
    assert "Service State: GOSSIP" in first.tell("cms", "describe")
    assert UNFINISHED in quorate.call("doctor", "-c", "saved", code=1).stdout
    assert UNFINISHED in quorate.call("plan", "restart", "-c", "saved").stdout
    assert UNFINISHED in quorate.call("cluster", *add).stderr and not saved_counters(quorate)
    counters = {f"{COUNTER}{number:012x}" for number in range(1, len(old) + 1)}
    assert (found := ids_by_source(cluster, first)) == {"status": counters, "gossip": old, "tables": old}, found

    first.tell("cms", "initialize")
    first.tell("cms", "reconfigure", "3")
    assert (found := ids_by_source(cluster, first)) == dict.fromkeys(found, counters), found
    assert UNFINISHED not in quorate.call("health", "-c", "saved").stdout
    assert saved_counters(quorate), "the new host ids were not saved"


LONG = [
    Scenario("unfinished_upgrade_to_6_is_named", unfinished_upgrade_is_named, Shape(upgrades=(NEWEST,), name="to 6")),
]
