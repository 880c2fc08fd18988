"""The CQL ports of thousands of healthy nodes in one process: `OPTIONS`, `STARTUP` and a few system tables."""

import asyncio
import multiprocessing
import re
import socket
import struct
import uuid
from multiprocessing.sharedctypes import Synchronized
from typing import Any, Self

from tests.server.mock_clusters import ring

PORT = 9042
GENERATION = 1795308475
HEADER = struct.Struct(">BBhBi")
ERROR, STARTUP, READY, OPTIONS, SUPPORTED, QUERY, RESULT, REGISTER = 0, 1, 2, 5, 6, 7, 8, 11
INVALID = 0x2200

# A column's type, and a value.
Cell = tuple[bytes, bytes]
Row = dict[str, Cell]


def string(value: str) -> bytes:
    return struct.pack(">H", len(value)) + value.encode()


def sized(value: bytes) -> bytes:
    return struct.pack(">i", len(value)) + value


def text(value: str) -> Cell:
    return b"\0\x0d", value.encode()


def integer(value: int) -> Cell:
    return b"\0\x09", struct.pack(">i", value)


def collection(kind: bytes, count: int, texts: list[str]) -> Cell:
    return kind, struct.pack(">i", count) + b"".join(sized(it.encode()) for it in texts)


def node_row(host: ring.Host) -> Row:
    """Returns the columns of `system.local` and `system.peers_v2` together."""
    address = b"\0\x10", socket.inet_aton(host.address)
    return dict.fromkeys(("peer", "broadcast_address", "rpc_address", "native_address"), address) | {
        "native_port": integer(PORT),
        "host_id": (b"\0\x0c", uuid.UUID(host.host_id).bytes),
        "schema_version": (b"\0\x0c", uuid.UUID(ring.SCHEMA).bytes),
        "release_version": text("5.0.4"),
        "cluster_name": text("bench"),
        "partitioner": text("org.apache.cassandra.dht.Murmur3Partitioner"),
        "gossip_generation": integer(GENERATION),
        "tokens": collection(b"\0\x22\0\x0d", len(host.tokens), [str(token) for token in host.tokens]),
    }


def keyspace_row(name: str) -> Row:
    options = ["class", "org.apache.cassandra.locator.NetworkTopologyStrategy", "dc1", str(ring.REPLICAS)]
    return {"keyspace_name": text(name), "replication": collection(b"\0\x21\0\x0d\0\x0d", 2, options)}


def select(query: str, address: str, hosts: list[ring.Host]) -> tuple[int, bytes]:
    """Answers a query. Other tables are unknown, as `system_views` is before Cassandra 4.0."""
    match = re.match(r"SELECT (.+) FROM (\S+)", query)
    columns, table = (match[1].split(", "), match[2]) if match else ([], "")
    if table in ("system.local", "system.peers_v2"):
        rows = [node_row(host) for host in hosts if (host.address == address) == (table == "system.local")]
    elif table == "system_schema.keyspaces":
        rows = [keyspace_row(name) for name in (ring.KEYSPACE, "system_auth")]
    else:
        return ERROR, struct.pack(">i", INVALID) + string(f"table {table} does not exist")
    head = struct.pack(">iii", 2, 1, len(columns)) + b"".join(map(string, table.split(".")))
    head += b"".join(string(column) + rows[0][column][0] for column in columns)
    cells = b"".join(sized(row[column][1]) for row in rows for column in columns)
    return RESULT, head + struct.pack(">i", len(rows)) + cells


class Connection(asyncio.Protocol):
    def __init__(self, rings: dict[str, list[ring.Host]], probes: Synchronized[int]):
        self.rings, self.probes, self.buffer = rings, probes, b""

    def connection_made(self, transport: Any) -> None:
        self.transport = transport

    def data_received(self, data: bytes) -> None:
        self.buffer += data
        while len(self.buffer) >= HEADER.size:
            _, _, stream, opcode, length = HEADER.unpack_from(self.buffer)
            end = HEADER.size + length
            if len(self.buffer) < end:
                return
            opcode, body = self.answer(opcode, self.buffer[HEADER.size : end])
            self.buffer = self.buffer[end:]
            self.transport.write(HEADER.pack(0x84, 0, stream, opcode, len(body)) + body)

    def answer(self, opcode: int, body: bytes) -> tuple[int, bytes]:
        if opcode == OPTIONS:
            self.probes.value += 1
            return SUPPORTED, b"\0\1" + string("CQL_VERSION") + b"\0\1" + string("3.4.7")
        if opcode in (STARTUP, REGISTER):
            return READY, b""
        assert opcode == QUERY, f"unexpected opcode {opcode}"
        address = self.transport.get_extra_info("sockname")[0]
        return select(body[4 : 4 + int.from_bytes(body[:4], "big")].decode(), address, self.rings[address])


class MockCql:
    """Listens on every address, so it needs a network namespace of its own."""

    def __init__(self, rings: list[list[ring.Host]]):
        self.rings = {host.address: hosts for hosts in rings for host in hosts}
        context = multiprocessing.get_context("fork")
        # The number of answers to `OPTIONS`.
        self.probes = context.Value("q", 0)
        self.listener = socket.create_server(("", PORT))
        self.process = context.Process(target=lambda: asyncio.run(self.serve()), daemon=True)

    async def serve(self) -> None:
        loop = asyncio.get_running_loop()
        server = await loop.create_server(lambda: Connection(self.rings, self.probes), sock=self.listener, backlog=4096)
        await server.serve_forever()

    def __enter__(self) -> Self:
        self.process.start()
        self.listener.close()
        return self

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self.process.join()
