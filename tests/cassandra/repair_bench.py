"""Times `quorate repair` and `nodetool repair -full -pr` on each node in turn, and prints the medians."""

import argparse
import contextlib
import itertools
import signal
import statistics
import sys
import time
from pathlib import Path
from typing import NamedTuple

from archive import make_archives
from bulk_data import fill
from cluster import Cluster, Shape
from cpu_limits import equal_shares
from install import DEFAULT_CACHE, Missing, install
from main import DEFAULT_BINARY, present
from nodetool_calls import counted
from oracle import Oracle
from quorate import JOB_TIMEOUT, Quorate


class Case(NamedTuple):
    shape: Shape
    is_large: bool
    aim: float
    """The highest ratio to nodetool's time that is wanted."""
    limits_cpu: bool = False


def ring(nodes: int, tokens: int) -> Shape:
    return Shape(racks=nodes, tokens=tokens, own_reads=True, even_tokens=tokens == 1)


# Cases of one shape share a cluster. Of six evenly spaced nodes, two groups of three can repair
# at once. That saves time only if idle nodes cannot lend their processors to the others.
CASES = {
    "16-small": Case(ring(3, 16), False, 1.2),
    "16-large": Case(ring(3, 16), True, 1.2),
    "256-small": Case(ring(3, 256), False, 1.2),
    "256-large": Case(ring(3, 256), True, 1.2),
    "side-by-side": Case(ring(6, 1), True, 1.0),
    "own-cpu": Case(ring(6, 1), True, 1.0, limits_cpu=True),
}


def prepare(cluster: Cluster, case: Case, megabytes: int) -> str:
    """Writes the case's table with three replicas, and returns its keyspace."""
    if not case.is_large:
        Oracle(cluster, "small")
        for node in cluster.nodes:
            node.tell("flush", "small")
        return "small"
    cluster.execute("CREATE KEYSPACE large WITH replication = {'class': 'NetworkTopologyStrategy', 'dc1': 3}")
    fill(cluster, "large", megabytes)
    return "large"


def measure(cluster: Cluster, quorate: Quorate, keyspace: str, name: str, runs: int) -> tuple[float, float]:
    """Returns the median seconds of quorate and of nodetool."""

    def by_quorate() -> None:
        quorate.perform("repair", "--keyspace-name", keyspace, "--intensity", "1").check_no_fallback()

    def by_nodetool() -> None:
        for node in cluster.nodes:
            output = node.tell("repair", "-full", "-pr", keyspace, timeout=JOB_TIMEOUT)
            assert "Repair completed successfully" in output, output[-500:]

    sides = {"quorate": by_quorate, "nodetool": by_nodetool}
    seconds: dict[str, list[float]] = {side: [] for side in sides}
    for run in range(runs):
        # The side that goes first meets colder JVMs, so the sides take turns.
        for side in reversed(sides) if run % 2 else sides:
            began = time.monotonic()
            with counted(cluster, only_ssh=False) as calls:
                sides[side]()
            seconds[side].append(time.monotonic() - began)
            print(f"{name}, run {run + 1}, {side}: {seconds[side][-1]:.1f} s, {calls}", flush=True)
    return statistics.median(seconds["quorate"]), statistics.median(seconds["nodetool"])


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--quorate", type=Path, default=DEFAULT_BINARY, help="the binary to measure")
    parser.add_argument("--runs", type=int, default=3, help="how often each side repairs in each case")
    parser.add_argument("--megabytes", type=int, default=2000, help="of the large table; three nodes each hold all")
    parser.add_argument("--only", nargs="+", choices=CASES, default=CASES, help="the cases to measure")
    parser.add_argument("--cache", type=Path, default=DEFAULT_CACHE, help="where Cassandra is installed")
    parser.add_argument("--keep", action="store_true", help="keep the logs after a success too")
    args = parser.parse_args()
    if args.runs < 1 or args.megabytes < 1:
        parser.error("--runs and --megabytes must be at least 1")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    try:
        binary, installation = present(args.quorate), install(args.cache, Shape().version)
    except Missing as fault:
        parser.error(str(fault))
    make_archives(installation)
    rows = []
    chosen = [name for name in CASES if name in args.only]
    for shape, names in itertools.groupby(chosen, lambda name: CASES[name].shape):
        with Cluster(installation, shape) as cluster:
            print(f"{shape}; logs, kept after a failure: {cluster.directory}", flush=True)
            quorate = Quorate(binary, cluster)
            quorate.warm_up("repair")
            keyspaces: dict[bool, str] = {}
            for name in names:
                case = CASES[name]
                if case.is_large not in keyspaces:
                    keyspaces[case.is_large] = prepare(cluster, case, args.megabytes)
                with equal_shares(cluster.nodes) if case.limits_cpu else contextlib.nullcontext():
                    ours, theirs = measure(cluster, quorate, keyspaces[case.is_large], name, args.runs)
                rows.append(f"| {name} | {ours:.1f} s | {theirs:.1f} s | {ours / theirs:.2f} | {case.aim} |")
        if not args.keep:
            cluster.remove()
    title = f"Cassandra {installation.version}, large: {args.megabytes} MB, median of {args.runs}"
    print(f"\n| {title} | quorate | nodetool | ratio | aim |", "| --- | ---: | ---: | ---: | ---: |", *rows, sep="\n")
    return 0


if __name__ == "__main__":
    sys.exit(main())
