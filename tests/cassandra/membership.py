"""`grow`, `shrink`, `replace`, `remove-node`, `assassinate`, `seeds` and `scrub --mode replace`, under load.

The tests of a release follow each other on one cluster, and each can also run alone. Each writes new values before its
change, so that copies from an earlier ring cannot stand in for rows that were not streamed.
"""

import contextlib
import functools
import re
import time
from collections.abc import Iterator
from datetime import datetime

from cluster import Cluster
from node import ADDRESS, Node
from oracle import KEYSPACE, RATE, Oracle
from quorate import Quorate
from ring_commands import SHAPES, Commands, destroy, fourth_node, fresh_host
from scenarios import Scenario, say
from traffic import Traffic
from watch import Watch

# The time in which news reaches all nodes.
GOSSIP_SECONDS = 3

# Lines of Cassandra's log.
STARTED = "Cassandra version:"
JOINING = "JOINING: sleeping"
LEAVING = "LEAVING: sleeping"
REPAIRING = "Starting repair command"


def is_rejected_by_removal(cluster: Cluster, failure: dict) -> bool:
    """Returns whether a write timed out on a node that knew of a `removenode` before the others.

    Cassandra itself rejects those writes; see "Leaving" in releases.md.
    """
    for node in cluster.nodes:
        stamps = re.findall(r"\] (\S+ \S+) Gossiper - (?:Removing host|Advertising removal)", node.log.read_text())
        if failure["kind"] != "WriteTimeout" or len(stamps) < 2:
            continue
        began, announced = (datetime.fromisoformat(stamp).timestamp() for stamp in stamps[-2:])
        knows_since = began if node.address == failure["coordinator"] else announced
        if knows_since <= failure["at"] + failure["after"] and failure["at"] <= announced + GOSSIP_SECONDS:
            return True
    return False


@contextlib.contextmanager
def under_load(cluster: Cluster, name: str, stops: Node | None = None) -> Iterator[None]:
    """Checks that the `with` costs no request, stops no other member, and ends with `cluster.nodes` as the ring."""
    others = [node for node in cluster.nodes if node is not stops]
    with Traffic(cluster, name, rate=RATE) as traffic, Watch(others) as watch:
        began = time.monotonic()
        yield
        seconds = time.monotonic() - began
        assert all(node.serves() for node in cluster.nodes), f"{name} has ended, and a node serves no clients"
        cluster.wait_shown({node.address: "UN" for node in cluster.nodes}, cluster.nodes, timeout=0)
    say(f"FIGURES {name} on {cluster.shape.version} {seconds:.0f} s, {traffic.figures()}")
    watch.check_nothing_happened()
    if cluster.shape.version.startswith("4."):
        traffic.excuse(functools.partial(is_rejected_by_removal, cluster))
    if stops:
        traffic.check_goodbyes_alone(seconds)
    else:
        traffic.check_unharmed(seconds)


def check_seeds_are_members(cluster: Cluster) -> None:
    members = {node.address for node in cluster.nodes}
    for node in cluster.nodes:
        assert node.seeds() and node.seeds() <= members, f"{node} has the seeds {node.seeds()}"


def check_configured(node: Node) -> None:
    conf = node.yaml.parent
    assert not (conf / "cassandra-topology.properties").exists(), f"{node} still has the stock topology file"
    assert "replace_address" not in (conf / "cassandra-env.sh").read_text(), f"{node} still has the replace flag"
    assert re.search(rf"(?m)^Rack +: {node.rack}$", node.tell("info")), f"{node} is not in {node.rack}"
    assert node.sstables(KEYSPACE), f"{node} has no rows in its own directory"


def stored_bytes(node: Node) -> int:
    return sum(path.stat().st_size for path in node.sstables(KEYSPACE))


def grow(cluster: Cluster, quorate: Quorate, killed: bool = False) -> None:
    oracle, neighbour = Oracle(cluster), cluster.nodes[0]
    new = fresh_host(cluster, neighbour)
    neighbour.settle(KEYSPACE)
    before = stored_bytes(neighbour)
    with under_load(cluster, "grow-killed" if killed else "grow"):
        Commands(quorate, kill_at=(new, JOINING) if killed else None).grow(new)
        cluster.nodes.append(new)
    oracle.check()
    check_configured(new)
    check_seeds_are_members(cluster)
    assert new.count_logged(STARTED) == 1, f"{new} was started more than once"
    assert stored_bytes(neighbour) < before, f"{neighbour} was not cleaned up"


def shrink(cluster: Cluster, quorate: Quorate, killed: bool = False) -> None:
    leaver = fourth_node(cluster)
    oracle = Oracle(cluster)
    with under_load(cluster, "shrink-killed" if killed else "shrink", stops=leaver):
        Commands(quorate, kill_at=(leaver, LEAVING) if killed else None).shrink(leaver)
        cluster.nodes.remove(leaver)
    oracle.check()
    check_seeds_are_members(cluster)
    assert leaver.count_logged(LEAVING) == 1, f"{leaver} began to leave more than once"
    assert leaver.pid() is None and (leaver.directory / "disabled").exists(), f"{leaver} is not stopped and disabled"


def seeds(cluster: Cluster, quorate: Quorate) -> None:
    first, second, third = (node.address for node in cluster.nodes[:3])
    with under_load(cluster, "seeds"):
        for args, wanted in (((), {first, second, third}), (("--seed", first, "--seed", second), {first, second})):
            Commands(quorate).run("seeds", *args)
            for node in cluster.nodes:
                loaded = set(re.findall(ADDRESS, node.tell("getseeds")))
                assert node.seeds() == wanted, f"the yaml of {node} has the seeds {node.seeds()}"
                assert loaded == wanted - {node.address}, f"{node} runs with the seeds {loaded}"


def replace_at_same_address(cluster: Cluster, quorate: Quorate) -> None:
    """The node is no seed, so nobody gossips to it unless quorate sees to that (CASSANDRA-19580)."""
    oracle, node = Oracle(cluster), cluster.nodes[-1]
    identity, repairs = node.identity(), node.count_logged(REPAIRING)
    destroy(cluster, node)
    with under_load(cluster, "replace-same-address"):
        Commands(quorate).replace(node, node)
        cluster.nodes.append(node)
    oracle.check()
    check_configured(node)
    assert node.identity() == identity, f"{node} has another host id or other tokens than {identity}"
    assert node.count_logged(REPAIRING) > repairs, f"{node} was not repaired"


def replace_at_other_address(cluster: Cluster, quorate: Quorate) -> None:
    """The dead node is a seed."""
    oracle, dead = Oracle(cluster), cluster.nodes[0]
    before, new = dead.identity(), fresh_host(cluster, dead)
    destroy(cluster, dead)
    with under_load(cluster, "replace-other-address"):
        Commands(quorate).replace(dead, new)
        cluster.nodes.append(new)
    oracle.check()
    check_configured(new)
    check_seeds_are_members(cluster)
    after = new.identity()
    assert after.tokens == before.tokens and after.host_id != before.host_id, f"{after} has replaced {before}"


def scrub_by_replacement(cluster: Cluster, quorate: Quorate) -> None:
    oracle, node = Oracle(cluster), cluster.nodes[-1]
    node.settle(KEYSPACE)
    identity, began = node.identity(), time.time()
    # Cassandra gives system_auth one replica, and this cluster has no logins.
    consent = ("--accept-loss", "system_auth", "--yes-through", "replace")
    with under_load(cluster, "scrub-replace", stops=node):
        Commands(quorate).run("scrub", "--mode", "replace", "--node", node.address, *consent)
    oracle.check()
    check_configured(node)
    assert node.identity() == identity, f"{node} has another host id or other tokens than {identity}"
    old = [path for path in node.sstables(KEYSPACE) if path.stat().st_mtime < began]
    assert not old, f"old SSTables are still live: {old}"


def remove_node(cluster: Cluster, quorate: Quorate) -> None:
    dead = fourth_node(cluster)
    oracle = Oracle(cluster)
    destroy(cluster, dead)
    with under_load(cluster, "remove-node"):
        Commands(quorate).remove_node(dead)
    oracle.check()
    check_seeds_are_members(cluster)


def assassinate(cluster: Cluster, quorate: Quorate) -> None:
    """Nothing is streamed, so this also shows that the oracle notices a replica without its rows."""
    dead = fourth_node(cluster)
    oracle, host_id = Oracle(cluster), dead.identity().host_id
    destroy(cluster, dead)
    with under_load(cluster, "assassinate"):
        Commands(quorate).assassinate(dead, host_id)
    (heir,) = (node for node in cluster.nodes if node.rack == dead.rack)
    missing = oracle.missing()["ONE"]
    lacking = [address for address, count in missing.items() if count]
    assert lacking == [heir.address], f"only {heir} should lack rows before the repair: {missing}"
    heir.tell("repair", "--full", KEYSPACE)
    oracle.check()


STEPS = {
    "grow_adds_a_node": grow,
    "shrink_removes_a_node": shrink,
    "grow_survives_sigkill": functools.partial(grow, killed=True),
    "shrink_survives_sigkill": functools.partial(shrink, killed=True),
    "seeds_are_reloaded": seeds,
    "replace_keeps_the_address": replace_at_same_address,
    "replace_moves_a_seed": replace_at_other_address,
    "scrub_streams_all_rows": scrub_by_replacement,
    "remove_node_restores_replicas": remove_node,
    "assassinate_streams_nothing": assassinate,
}
SCENARIOS = [
    Scenario(f"membership_{version}_{name}", step, shape)
    for version, shape in SHAPES.items()
    for name, step in STEPS.items()
]
