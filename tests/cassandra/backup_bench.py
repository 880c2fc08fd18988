"""Times two backups and a restore by quorate and by Medusa, on one cluster and S3 server, and prints the medians."""

import argparse
import collections
import contextlib
import os
import signal
import statistics
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import bulk_data
import cpu
from archive import make_archives
from backup_commands import BackupCommands
from cluster import Cluster, Shape
from install import DEFAULT_CACHE, Missing, install
from main import DEFAULT_BINARY, present
from medusa import Medusa, install_medusa
from node import Node
from nodetool_calls import counted
from quorate import Quorate
from s3 import Store, install_programs, s3_store
from scenarios import make_guarded_keyspace, say

SHAPE = Shape(counts_detached=True)
TOOLS = ("quorate", "Medusa")

# The highest ratio of quorate's time to Medusa's that meets the aim.
AIMS = {"first backup": 1.0, "second backup": 0.8, "restore of one node": 1.1}


class Result(NamedTuple):
    seconds: float
    cpu_seconds: float
    """Of all nodes together: what ran over SSH, without Cassandra."""
    uploaded_mb: float
    downloaded_mb: float

    def __str__(self) -> str:
        return "{:.1f} s, {:.1f} s of CPU, {:.2f} MB up, {:.2f} MB down".format(*self)


@contextlib.contextmanager
def measured(cluster: Cluster, store: Store, results: list[Result]) -> Iterator[None]:
    """Appends what the block costs to `results`."""
    # No step pays for writing the data of the one before to disk.
    os.sync()
    transferred, spent, began = store.transferred(), cpu.spent(cluster.sshds), time.monotonic()
    with counted(cluster) as calls:
        yield
    seconds = time.monotonic() - began
    say(f"{seconds:.1f} s with {calls}")
    spent, transferred = cpu.spent(cluster.sshds) - spent, store.transferred() - transferred
    results.append(Result(seconds, spent.logins, transferred.uploaded / 1e6, transferred.downloaded / 1e6))


def data_sizes(node: Node, keyspace: str) -> list[int]:
    return sorted(path.stat().st_size for path in node.sstables(keyspace))


def run_steps(tool: BackupCommands | Medusa, store: Store, keyspace: str) -> list[Result]:
    """Returns a result for each step of `AIMS`."""
    cluster, results = tool.cluster, []
    node = cluster.nodes[-1]
    sizes = data_sizes(node, keyspace)
    with measured(cluster, store, results):
        tool.backup("first")
    assert results[0].uploaded_mb >= sum(sizes) * len(cluster.nodes) / 1e6, f"too little was uploaded: {results[0]}"
    with measured(cluster, store, results):
        tag = tool.backup("second")
    node.service("stop")
    node.wipe()
    # As a package leaves them. Medusa needs them.
    for name in ("data", "commitlog", "hints", "caches"):
        (node.directory / name).mkdir()
    with measured(cluster, store, results):
        tool.restore_node(tag, node)
        # Medusa does not wait for this by itself.
        cluster.wait_serving([node])
    cluster.wait_up()
    assert data_sizes(node, keyspace) == sizes, f"{node} had SSTables of {sizes}, and has {data_sizes(node, keyspace)}"
    return results


def print_medians(results: dict[tuple[str, str], list[Result]], names: list[str], title: str) -> None:
    print(f"\n| {title} | tool | time | CPU on the nodes | sent | received | ratio of times | aim |")
    print("| --- | --- | ---: | ---: | ---: | ---: | ---: | ---: |")
    for step, aim in AIMS.items():
        medians = {name: Result(*map(statistics.median, zip(*results[step, name], strict=True))) for name in names}
        for name, median in medians.items():
            figures = "{:.1f} s | {:.1f} s | {:,.2f} MB | {:,.2f} MB".format(*median)
            compared = name == "quorate" and "Medusa" in medians
            ratio = f"{median.seconds / medians['Medusa'].seconds:.2f} | {aim}" if compared else "|"
            print(f"| {step} | {name} | {figures} | {ratio} |")


def compare(cluster: Cluster, medusa: Path | None, args: argparse.Namespace) -> None:
    keyspace = make_guarded_keyspace(cluster)
    bulk_data.fill(cluster, keyspace, args.megabytes)
    quorate = Quorate(args.quorate, cluster)
    results: dict[tuple[str, str], list[Result]] = collections.defaultdict(list)
    for run in range(args.runs):
        # A new server makes each first backup a first one, and frees the disk.
        with s3_store(cluster) as store:
            # The side that goes first meets colder JVMs, so the sides take turns.
            for name in reversed(args.only) if run % 2 else args.only:
                tool = BackupCommands(quorate, cluster, store) if name == "quorate" else Medusa(medusa, cluster, store)
                tool.warm_up()
                store.wait_for_volumes()
                for step, result in zip(AIMS, run_steps(tool, store, keyspace), strict=True):
                    results[step, name].append(result)
                    print(f"run {run + 1}, {name}, {step}: {result}", flush=True)
    print_medians(results, args.only, f"{args.megabytes:,} MB on each of three nodes, median of {args.runs}")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--quorate", type=Path, default=DEFAULT_BINARY, help="the binary to measure")
    parser.add_argument("--megabytes", type=int, default=2000, help="of data on each node")
    parser.add_argument("--runs", type=int, default=3, help="how often each tool takes each step")
    parser.add_argument("--only", nargs="+", choices=TOOLS, default=TOOLS, help="the tools to measure")
    parser.add_argument("--cache", type=Path, default=DEFAULT_CACHE, help="where Cassandra and the tools are installed")
    parser.add_argument("--keep", action="store_true", help="keep the logs after a success too")
    args = parser.parse_args()
    if min(args.runs, args.megabytes) < 1:
        parser.error("--runs and --megabytes must be at least 1")
    args.only = list(dict.fromkeys(args.only))
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    try:
        if "quorate" in args.only:
            args.quorate = present(args.quorate)
        installation = install(args.cache)
        install_programs(installation.cache)
        medusa = install_medusa(installation.cache) if "Medusa" in args.only else None
    except Missing as fault:
        parser.error(str(fault))
    make_archives(installation)
    with Cluster(installation, SHAPE) as cluster:
        print(f"logs, kept after a failure: {cluster.directory}", flush=True)
        compare(cluster, medusa, args)
    if not args.keep:
        cluster.remove()
    return 0


if __name__ == "__main__":
    sys.exit(main())
