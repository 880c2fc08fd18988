"""Mock clusters whose nodes can be stopped and wedged, and whose network can be cut."""

import asyncio
import multiprocessing
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from itertools import chain
from pathlib import Path
from typing import Any, Self

from tests.server.mock_clusters import MockCluster, MockClusters, machines
from tests.server.mock_cql import GENERATION, PORT, Connection, integer
from tests.support.network import ip
from tests.support.waits import wait_for

NETWORK = "127.1.0.0/16"


@dataclass(frozen=True)
class Node:
    address: str
    # The files that its nodetool reads, and its account's home.
    state: Path
    home: Path

    @property
    def starts(self) -> int:
        return sum(what == "cassandra start" for _, what in machines.ran(self.state))

    @property
    def generation(self) -> int:
        """A start rewrites the file, so it may be empty for a moment."""
        return int(wait_for("a generation", (self.state / "generation").read_text))

    def _wedge_file(self) -> Path:
        return self.state / f"wedged.{self.generation}"

    def serves(self) -> bool:
        return not (self.state / "down").exists() and not self._wedge_file().exists()

    def stop(self) -> None:
        (self.state / "down").touch()

    def start(self) -> None:
        (self.state / "down").unlink()

    def wedge(self) -> None:
        """Closes its CQL port until the next start. Gossip and nodetool show nothing wrong."""
        self._wedge_file().touch()


class NodeConnection(Connection):
    def __init__(self, node: Node, *rest: Any) -> None:
        super().__init__(*rest)
        self.node = node

    def data_received(self, data: bytes) -> None:
        if self.node.serves():
            super().data_received(data)
        else:
            self.transport.abort()

    def answer(self, opcode: int, body: bytes) -> tuple[int, bytes]:
        opcode, body = super().answer(opcode, body)
        return opcode, body.replace(integer(GENERATION)[1], integer(self.node.generation)[1])


class FaultyClusters(MockClusters):
    """Clusters of three nodes. It needs a network namespace of its own."""

    def __init__(self, directory: Path, count: int) -> None:
        super().__init__(directory, count, 3)
        self.nodes = [[self._node(cluster, it.address) for it in cluster.hosts] for cluster in self.clusters]
        self.ports = multiprocessing.get_context("fork").Process(target=lambda: asyncio.run(self._serve()), daemon=True)

    def _node(self, cluster: MockCluster, address: str) -> Node:
        return Node(address, cluster.tools / "nodes" / address, self.homes / address)

    def __enter__(self) -> Self:
        super().__enter__()
        # A real Cassandra of this machine must not count as a node's process.
        (self.directory / "proc/1").mkdir(parents=True)
        (self.directory / "proc/1/cmdline").write_text("init")
        enter = self.directory / "enter"
        enter.write_text(f"export QUORATE_TEST_PROC='{self.directory}/proc'\n{enter.read_text()}")
        nodetool, sample = self.nodetool / "nodetool", machines.SAMPLES / "compactionstats.txt"
        idle = f"#!/bin/sh\n[ $1 != compactionstats ] || exec cat '{sample}'"
        nodetool.write_text(nodetool.read_text().replace("#!/bin/sh", idle))
        for node in chain(*self.nodes):
            for name in ("bin/cassandra", "conf/cassandra.yaml", "data/data/shop/nb-1-big-Data.db"):
                (node.home / name).parent.mkdir(parents=True, exist_ok=True)
                (node.home / name).touch()
        self.ports.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.ports.kill()
        self.ports.join()
        super().__exit__()

    async def _serve(self) -> None:
        rings = {host.address: cluster.hosts for cluster in self.clusters for host in cluster.hosts}
        loop, probes, listeners = asyncio.get_running_loop(), multiprocessing.Value("q", 0), {}
        while True:
            for node in chain(*self.nodes):
                serves = node.serves()
                if serves and node not in listeners:
                    listeners[node] = await loop.create_server(
                        lambda node=node: NodeConnection(node, rings, probes), node.address, PORT
                    )
                elif not serves and node in listeners:
                    listeners.pop(node).close()
            await asyncio.sleep(0.25)

    def commands_run(self) -> list[list[str]]:
        """Returns the commands that have changed a node."""
        return [command for node in chain(*self.nodes) for command in machines.ran(node.state)]

    @contextmanager
    def cut_off(self) -> Iterator[None]:
        """Makes all nodes unreachable, also for open connections."""
        route = ["unreachable", NETWORK, "table", "local"]
        ip("route", "add", *route)
        try:
            yield
        finally:
            ip("route", "delete", *route)
