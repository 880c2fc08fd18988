"""What no procedure may cost: a row that was written before it, or a request during it."""
from __future__ import annotations

import contextlib
import json
import subprocess
import time
from collections.abc import Iterator

from cluster import Cluster
from install import HERE
from node import Node, NodeFault
from scenarios import say
from traffic import Traffic
from watch import Watch

# Of each kind of client. The usual rate takes a core from the procedures' many calls of nodetool.
RATE = 20

ROWS = 1000
KEYSPACE = "oracle"
TABLE = ("--keyspace-name", KEYSPACE, "--table", "rows")


class Oracle:
    """Rows with values that no earlier oracle wrote. Each row has three replicas."""

    def __init__(self, cluster: Cluster, keyspace: str = KEYSPACE):
        """Writes the rows at QUORUM, through the nodes that serve."""
        assert cluster.shape.own_reads, "another replica could answer for a node that lacks rows"
        self.cluster = cluster
        self.arguments = [cluster.cql_access, keyspace, str(ROWS), str(time.time_ns())]
        self.call("write", [node for node in cluster.nodes if node.serves()])

    def call(self, verb: str, nodes: list[Node]) -> str:
        words = [self.cluster.installation.python, HERE / "rows.py", verb, *self.arguments, *map(str, nodes)]
        answer = subprocess.run(words, capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=300)
        if answer.returncode != 0:
            raise NodeFault(f"the oracle couldn't {verb} its rows: {answer.stderr.strip()[-500:]}")
        return answer.stdout

    def missing(self) -> dict[str, dict[str, int]]:
        """How many rows a read misses, by level and by the node that is asked."""
        return json.loads(self.call("read", self.cluster.nodes))

    def missing_on(self, node: Node) -> int:
        """Returns how many rows the node itself lacks."""
        return json.loads(self.call("read-one", [node]))["ONE"][node.address]

    def check(self) -> None:
        """Every node gives every row, at ONE and at LOCAL_QUORUM."""
        missing = self.missing()
        assert not any(count for level in missing.values() for count in level.values()), f"missing rows: {missing}"

    def check_lost_on(self, nodes: list[Node]) -> None:
        """At ONE these nodes give no row, and the others every row."""
        missing = self.missing()["ONE"]
        wanted = {node.address: ROWS if node in nodes else 0 for node in self.cluster.nodes}
        assert missing == wanted, f"the nodes were to lack {wanted} rows, and lack {missing}"


@contextlib.contextmanager
def harmless(name: str, oracle: Oracle, stops: int = 0, rate: int = RATE) -> Iterator[None]:
    """The `with` runs under load and costs no request and no row; so many nodes go out, one at a time."""
    cluster = oracle.cluster
    with Traffic(cluster, name, rate=rate) as traffic, Watch(cluster.nodes) as watch:
        began = time.monotonic()
        yield
        seconds = time.monotonic() - began
        down = [node.address for node in cluster.nodes if not node.serves()]
        assert not down, f"{name} has ended, and {down} serve no clients"
    say(f"FIGURES {name} {seconds:.0f} s, {traffic.figures()}")
    if stops:
        watch.check_out_in_turn(stops)
        traffic.check_goodbyes_alone(seconds)
    else:
        watch.check_nothing_happened()
        traffic.check_unharmed(seconds)
    oracle.check()
