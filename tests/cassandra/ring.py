"""Nodes that join and leave, slowly enough to be looked at."""
from __future__ import annotations

import concurrent.futures
import contextlib
from collections.abc import Iterator

from cluster import Cluster
from node import Node, NodeFault


def shown_as(cluster: Cluster, node: Node, status: str) -> dict[str, str]:
    return {other.address: "UN" for other in cluster.nodes} | {node.address: status}


@contextlib.contextmanager
def joining(cluster: Cluster) -> Iterator[Node]:
    """A spare that all show as UJ while the `with` lasts; afterwards one of `cluster.nodes`."""
    node = cluster.add_spare(cluster.nodes[0])
    options = node.directory / "conf" / "jvm-server.options"
    usual = options.read_text()
    # With this a node fetches its data, and then waits for `nodetool join`.
    options.write_text("-Dcassandra.write_survey=true\n" + usual)
    cluster.nodes.append(node)
    try:
        node.service("start")
        node.wait_logged("Startup complete, but write survey mode is active")
    finally:
        options.write_text(usual)
    try:
        cluster.wait_shown(shown_as(cluster, node, "UJ"), cluster.nodes)
        yield node
    finally:
        node.tell("join")
        node.tell("enablebinary")
        cluster.wait_up()


@contextlib.contextmanager
def leaving(cluster: Cluster, node: Node) -> Iterator[None]:
    """All show the node as UL while the `with` lasts; afterwards it has left and is stopped.

    A `with` that outlasts `Shape.leaving_seconds` fails. The first node, the seed, has to stay.
    """
    wanted = shown_as(cluster, node, "UL")
    seconds = cluster.shape.leaving_seconds
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        # Forced, since some keyspace may be left with fewer nodes than replicas.
        decommission = pool.submit(node.tell, "decommission", "--force", timeout=seconds + 300)
        try:
            cluster.wait_shown(wanted, cluster.nodes, timeout=seconds)
            yield
            if node.statuses() != wanted:
                raise NodeFault(f"{node} left while it was looked at: leaving_seconds={seconds} is too short")
        finally:
            decommission.result()
            node.kill()
            cluster.nodes.remove(node)
    cluster.wait_up()
