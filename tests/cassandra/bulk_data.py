"""Gigabytes of incompressible rows for the benchmarks. They are written once without a server, and then imported."""

import concurrent.futures
import os
import re
import shutil
from pathlib import Path

import jvm
from cluster import Cluster
from install import HERE, digest, locked, run
from node import Node

WRITER = HERE / "BulkWriter.java"

TABLE = "bulk"
SSTABLES = 8
ROW_BYTES = 2000


def row_count(megabytes: int) -> int:
    """Returns how many partitions `fill` writes. Their ids count from 0."""
    return megabytes * 1_000_000 // ROW_BYTES // SSTABLES * SSTABLES


def cached_sstables(cluster: Cluster, megabytes: int) -> Path:
    """Returns a directory of SSTables, which it writes at the first call. Each SSTable spans the whole ring."""
    installation = cluster.installation
    sizes = [str(number) for number in (SSTABLES, row_count(megabytes) // SSTABLES, ROW_BYTES)]
    directory = installation.cache / f"bulk-{installation.version}-{megabytes}-{digest(WRITER.read_text(), *sizes)}"
    with locked(installation.cache):
        if not directory.is_dir():
            print(f"writing {megabytes} MB of SSTables", flush=True)
            unfinished = directory.with_name(f"{directory.name}.unfinished")
            shutil.rmtree(unfinished, ignore_errors=True)
            unfinished.mkdir()
            writer = jvm.sstable_tool(cluster.nodes[0], installation, str(WRITER))
            run([installation.java, *writer, unfinished, *sizes], installation.cache / "bulk.log")
            unfinished.rename(directory)
    return directory


def import_owned(node: Node, keyspace: str, sstables: Path) -> None:
    """Imports the SSTables on a node, and drops the rows of which the node is no replica."""
    staging = node.directory / "tmp" / keyspace / TABLE
    staging.mkdir(parents=True, exist_ok=True)
    for path in sstables.iterdir():
        # Cassandra never changes a data file, but may rewrite the smaller components.
        (os.link if path.name.endswith("-Data.db") else shutil.copy)(path, staging / path.name)
    node.tell("import", "--no-verify", "--no-tokens", keyspace, TABLE, str(staging))
    imported = [path for path in node.sstables(keyspace) if path.parent.name.startswith(f"{TABLE}-")]
    assert len(imported) == SSTABLES, f"{node} imported {len(imported)} of {SSTABLES} SSTables: {node.log}"
    throughput = re.search(r"\d+", node.tell("getcompactionthroughput"))[0]
    node.tell("setcompactionthroughput", "0")
    node.tell("cleanup", keyspace, TABLE, timeout=1200)
    node.tell("setcompactionthroughput", throughput)


def fill(cluster: Cluster, keyspace: str, megabytes: int) -> None:
    """Creates the table `TABLE` in an existing keyspace, with `megabytes` of rows and without compaction.

    Each replica gets the same rows. Where a ring has more nodes than replicas, a node has only its share of them.
    """
    sstables = cached_sstables(cluster, megabytes)
    no_compaction = {"class": "SizeTieredCompactionStrategy", "enabled": "false"}
    columns = "id bigint PRIMARY KEY, value blob"
    cluster.execute(f"CREATE TABLE {keyspace}.{TABLE} ({columns}) WITH compaction = {no_compaction}")
    with concurrent.futures.ThreadPoolExecutor(len(cluster.nodes)) as pool:
        list(pool.map(lambda node: import_owned(node, keyspace, sstables), cluster.nodes))
