"""Reads nodes through quorate's adapters for JMX and for nodetool, and compares their answers."""

import contextlib
import dataclasses
import functools
import json
import os
import shlex
import subprocess
import time
from collections.abc import Iterator, Sequence
from typing import Any, Literal

from cluster import Cluster
from jmx_server import JMX_PORT
from node import JMX_LOGIN, Node
from nodetool_calls import counted

from tests.support.paths import ROOT

# The reads of the port `Cluster`, by their names in tests/sshd/jmx_driver.rs.
QUICK_READS = (
    *("streams", "net_stats", "mode", "gauge_streams", "poll_ring_members", "ring_members", "loads"),
    *("poll_own_state", "own_state", "version", "gauge_compactions", "gauge_repairs", "gauge_hints"),
)
# These wait 10 s for a node that counts as up and does not answer.
SCHEMA_READS = ("schema_versions", "cluster_name", "topology", "topology_without_tables")
MAX_TRIES = 8


@functools.cache
def driver() -> str:
    """Returns the test binary that has the driver, and builds it unless QUORATE_JMX_DRIVER names it."""
    if named := os.environ.get("QUORATE_JMX_DRIVER"):
        return named
    cargo = shlex.split(os.environ.get("DEV_CARGO", "cargo"))
    words = [*cargo, "test", "--workspace", "--test", "sshd", "--no-run", "--message-format=json"]
    messages = subprocess.check_output(words, cwd=ROOT, text=True).splitlines()
    (binary,) = filter(None, (json.loads(message).get("executable") for message in messages))
    return binary


@dataclasses.dataclass
class Answer:
    value: Any = None
    error: str | None = None
    """A variant of `ClusterErrorKind`."""
    message: str = dataclasses.field(default="", compare=False)
    jvms: int = dataclasses.field(default=0, compare=False)


class Reader:
    """One pair of adapters. As in a job, it keeps its sessions and caches from read to read."""

    def __init__(self, cluster: Cluster, process: subprocess.Popen[str]) -> None:
        self.cluster = cluster
        self.process = process
        self.warnings: list[str] = []
        self.differences: list[str] = []
        self.identified: set[Node] = set()

    def ask(self, way: Literal["jmx", "nodetool"], node: Node, read: str) -> Answer:
        with counted(self.cluster) as calls:
            print(way, node, read, file=self.process.stdin, flush=True)
            line = self.process.stderr.readline()
        assert line.startswith("{"), f"the driver has failed: {line}{self.process.communicate()[1]}"
        with open(self.cluster.directory / "reads.log", "a") as log:
            log.write(f"{time.strftime('%H:%M:%S')} {way} {node} {read}, {calls}: {line}")
        fields = json.loads(line)
        if read.startswith("topology") and "value" in fields:
            fields["value"]["keyspaces"].sort(key=lambda keyspace: keyspace["name"])
        self.warnings += fields.pop("warnings")
        return Answer(**fields, jvms=calls.total())

    def agreed(self, node: Node, read: str) -> Answer:
        """Reads over JMX between two equal answers of nodetool, notes any difference, and returns JMX's answer."""
        for tries_left in reversed(range(MAX_TRIES)):
            before, ours = self.ask("nodetool", node, read), self.ask("jmx", node, read)
            if ours.error is None:
                # nodetool identifies a host's Cassandra once. From 6.0, that takes two calls.
                if ours.jvms > (0 if node in self.identified else 2):
                    self.differences.append(f"{node} {read}: nodetool stood in for JMX")
                self.identified.add(node)
            if ours == before or ours == (after := self.ask("nodetool", node, read)):
                break
            if ours.error == "Starting" and self.is_unidentified(node, read, after):
                break
            # A gauge can rise and fall between two reads.
            if not tries_left or (before == after and not read.startswith("gauge_")):
                self.differences.append(f"{node} {read}:\n  JMX:      {ours}\n  nodetool: {after}")
                break
        return ours

    def is_unidentified(self, node: Node, read: str, answer: Answer) -> bool:
        """JMX answers nothing for a starting node until it can tell which node that is. nodetool answers some reads."""
        state = answer if read.endswith("own_state") else self.ask("nodetool", node, "own_state")
        return state.error == "Starting" or (state.value or {}).get("generation") == 0

    def compare(self, node: Node, reads: Sequence[str] = QUICK_READS + SCHEMA_READS) -> dict[str, Answer]:
        has_metadata_service = int(self.cluster.shape.version.split(".")[0]) >= 6
        return {read: self.agreed(node, read) for read in (*reads, *["metadata_members"] * has_metadata_service)}

    def values(self, node: Node, reads: Sequence[str] = QUICK_READS + SCHEMA_READS) -> dict[str, Any]:
        """Compares reads that all have to succeed."""
        answers = self.compare(node, reads)
        self.differences += [f"{node} {read} failed: {answer}" for read, answer in answers.items() if answer.error]
        return {read: answer.value for read, answer in answers.items()}

    def check(self) -> None:
        """Fails with the differences and warnings since the last check."""
        found, self.differences, self.warnings = self.differences + self.warnings, [], []
        assert not found, "\n".join(found)


@contextlib.contextmanager
def open_reader(cluster: Cluster, **settings: object) -> Iterator[Reader]:
    """`settings` are those that the driver reads. A node that needs no login ignores one."""
    user, password = JMX_LOGIN
    usual = {"ssh_config": cluster.ssh_config, "port": JMX_PORT, "timeout": 60, "user": user, "password": password}
    words = [driver(), "--ignored", "--nocapture", "jmx_driver::"]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.DEVNULL, "stderr": subprocess.PIPE}
    with subprocess.Popen(words, text=True, **pipes) as process:
        print(json.dumps({**usual, "replication": {}, **settings}, default=str), file=process.stdin, flush=True)
        yield Reader(cluster, process)
