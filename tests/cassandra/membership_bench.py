"""Times each change of the ring by quorate and by hand, on one cluster under load, and prints the medians."""

import argparse
import signal
import statistics
import sys
import time
from pathlib import Path
from typing import NamedTuple

from archive import make_archives
from by_hand import Operator
from cluster import Cluster
from install import DEFAULT_CACHE, DEFAULT_VERSION, Missing, install
from main import DEFAULT_BINARY, present
from nodetool_calls import Calls, counted
from oracle import RATE, Oracle
from quorate import Quorate
from ring_commands import SHAPES, Commands, destroy, fourth_node, fresh_host
from traffic import Traffic

# In this order, most changes find the ring that they need.
CHANGES = ("grow", "replace-same-address", "replace-other-address", "shrink", "remove-node", "assassinate")
AIM = 1.15


class Result(NamedTuple):
    seconds: float
    failed_requests: int
    """Of the client that retries once."""
    calls: Calls


def measure(change: str, cluster: Cluster, actor: Operator | Commands, label: str) -> Result:
    """Prepares a change of the fourth node and makes it under load. The result leaves out the preparation."""
    if change == "grow":
        if len(cluster.nodes) > 3:
            Operator(cluster).shrink(cluster.nodes[3])
            cluster.nodes.pop()
        node = fresh_host(cluster, cluster.nodes[0])
    else:
        node = fourth_node(cluster)
    host_id = node.identity().host_id if change == "assassinate" else ""
    new = fresh_host(cluster, node) if change == "replace-other-address" else node
    if change not in ("grow", "shrink"):
        destroy(cluster, node)
    with Traffic(cluster, label, rate=RATE) as traffic, counted(cluster) as calls:
        began = time.monotonic()
        match change:
            case "grow":
                actor.grow(new)
                cluster.nodes.append(new)
            case "replace-same-address" | "replace-other-address":
                actor.replace(node, new)
                cluster.nodes.append(new)
            case "shrink":
                actor.shrink(node)
                cluster.nodes.remove(node)
            case "remove-node":
                actor.remove_node(node)
            case "assassinate":
                actor.assassinate(node, host_id)
        seconds = time.monotonic() - began
    return Result(seconds, traffic.report["retrying"]["failed"], calls)


def compare(cluster: Cluster, quorate: Quorate, changes: list[str], runs: int, no_cleanup: bool) -> None:
    # Neither side waits for the cluster to stay healthy.
    commands = Commands(quorate, stable="0s", removal_flags=("--no-cleanup",) if no_cleanup else ())
    for command in {"replace" if change.startswith("replace") else change for change in changes}:
        quorate.warm_up(command, "--new-host" if command == "grow" else "--node", cluster.nodes[0].address)
    # With a seed in each rack, `grow` has no reason to change the lists.
    commands.run("seeds")
    Oracle(cluster)
    actors: dict[str, Operator | Commands] = {"quorate": commands, "by hand": Operator(cluster)}
    results: dict[tuple[str, str], list[Result]] = {(change, name): [] for change in changes for name in actors}
    for run in range(runs):
        # The side that goes first meets colder JVMs, so the sides take turns.
        for name in reversed(actors) if run % 2 else actors:
            for change in changes:
                label = f"run {run + 1}, {change}, {name}"
                seconds, failed, calls = result = measure(change, cluster, actors[name], label)
                results[change, name].append(result)
                print(f"{label}: {seconds:.1f} s, {failed} failed requests, {calls}", flush=True)
    title = f"Cassandra {cluster.shape.version}, median of {runs}{', removals without cleanup' if no_cleanup else ''}"
    print(f"\n| {title} | quorate | by hand | ratio (aim: {AIM}) | JVMs of each | all failed requests of each |")
    print("| --- | ---: | ---: | ---: | ---: | ---: |")
    for change in changes:
        sides = [results[change, name] for name in actors]
        ours, by_hand = (statistics.median(result.seconds for result in side) for side in sides)
        failures = ", ".join(str(sum(result.failed_requests for result in side)) for side in sides)
        jvms = ", ".join(f"{statistics.median(result.calls.total() for result in side):g}" for side in sides)
        print(f"| {change} | {ours:.1f} s | {by_hand:.1f} s | {ours / by_hand:.2f} | {jvms} | {failures} |")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--quorate", type=Path, default=DEFAULT_BINARY, help="the binary to measure")
    parser.add_argument("--runs", type=int, default=3, help="how often each side makes each change")
    parser.add_argument("--only", nargs="+", choices=CHANGES, default=CHANGES, help="the changes to measure")
    parser.add_argument("--no-cleanup", action="store_true", help="remove nodes without a cleanup first, as by hand")
    parser.add_argument("--version", choices=SHAPES, default=DEFAULT_VERSION, help="of Cassandra")
    parser.add_argument("--cache", type=Path, default=DEFAULT_CACHE, help="where Cassandra is installed")
    parser.add_argument("--keep", action="store_true", help="keep the logs after a success too")
    args = parser.parse_args()
    if args.runs < 1:
        parser.error("--runs must be at least 1")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    try:
        binary, installation = present(args.quorate), install(args.cache, args.version)
    except Missing as fault:
        parser.error(str(fault))
    make_archives(installation)
    # Otherwise the nodes of earlier runs would add 10 s to every later start.
    shape = SHAPES[args.version]._replace(waits_for_peers=False)
    with Cluster(installation, shape) as cluster:
        print(f"logs, kept after a failure: {cluster.directory}", flush=True)
        changes = [change for change in CHANGES if change in args.only]
        compare(cluster, Quorate(binary, cluster), changes, args.runs, args.no_cleanup)
    if not args.keep:
        cluster.remove()
    return 0


if __name__ == "__main__":
    sys.exit(main())
