"""Times a restart of three nodes by quorate and by hand, on one cluster under load, and prints the medians."""

import argparse
import signal
import statistics
import sys
from pathlib import Path
from typing import NamedTuple

from archive import make_archives
from cluster import Cluster, Shape
from events import beyond_stable, events, spread
from install import DEFAULT_CACHE, Missing, install
from main import DEFAULT_BINARY, present
from nodetool_calls import counted
from quorate import Quorate
from scenarios import restart_by_hand, restart_under_load, say
from traffic import RATE, Traffic

BY_HAND = "by-hand"
FLAGS = {"quorate": (), "jmx-off": ("--jmx", "off"), "via-nodetool": ("--via", "nodetool")}


class Result(NamedTuple):
    seconds: float
    """Without quorate's stable time."""
    jvms: int
    reading_jvms: int


def measure(side: str, cluster: Cluster, quorate: Quorate, label: str) -> Result:
    if side == BY_HAND:
        with Traffic(cluster, label) as traffic, counted(cluster, only_ssh=False) as calls:
            seconds = sum(restart_by_hand(cluster))
        say(traffic.figures())
        return Result(seconds, calls.total(), calls.other_than("drain"))
    restart = restart_under_load(label, cluster, quorate, RATE, *FLAGS[side])
    say(restart.traffic.figures())
    say(f"healthy to the next start, beyond --stable: {spread(beyond_stable(restart.run))}")
    stable = events(restart.run, "created")[0]["policy"]["stable_ms"] / 1000
    return Result(restart.seconds - stable * len(cluster.nodes), restart.calls.total(), restart.reading_jvms)


def compare(cluster: Cluster, quorate: Quorate, sides: list[str], runs: int) -> None:
    quorate.warm_up()
    results: dict[str, list[Result]] = {side: [] for side in sides}
    for run in range(runs):
        for side in reversed(results) if run % 2 else results:
            label = f"run {run + 1}, {side}"
            results[side].append(result := measure(side, cluster, quorate, label))
            print(f"{label}: {result.seconds:.1f} s, {result.jvms} JVMs", flush=True)
    medians = {side: Result(*map(statistics.median, zip(*rows, strict=True))) for side, rows in results.items()}
    title = f"Cassandra {cluster.shape.version}, median of {runs}"
    print(f"\n| {title} | time without `--stable` | ratio (aim: 1) | JVMs | of them for reads (aim: 3) |")
    print("| --- | ---: | ---: | ---: | ---: |")
    for side, median in medians.items():
        ratio = f"{median.seconds / medians[BY_HAND].seconds:.2f}" if BY_HAND in medians else ""
        print(f"| {side} | {median.seconds:.1f} s | {ratio} | {median.jvms:g} | {median.reading_jvms:g} |")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--quorate", type=Path, default=DEFAULT_BINARY, help="the binary to measure")
    parser.add_argument("--runs", type=int, default=3, help="how often each side restarts the cluster")
    parser.add_argument("--only", nargs="+", choices=(*FLAGS, BY_HAND), default=("quorate", BY_HAND), help="the sides")
    parser.add_argument("--cache", type=Path, default=DEFAULT_CACHE, help="where Cassandra is installed")
    parser.add_argument("--keep", action="store_true", help="keep the logs after a success too")
    args = parser.parse_args()
    if args.runs < 1:
        parser.error("--runs must be at least 1")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    try:
        binary, installation = present(args.quorate), install(args.cache)
    except Missing as fault:
        parser.error(str(fault))
    make_archives(installation)
    with Cluster(installation, Shape()) as cluster:
        print(f"logs, kept after a failure: {cluster.directory}", flush=True)
        compare(cluster, Quorate(binary, cluster), args.only, args.runs)
    if not args.keep:
        cluster.remove()
    return 0


if __name__ == "__main__":
    sys.exit(main())
