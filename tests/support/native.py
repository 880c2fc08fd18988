"""A minimal client of the native protocol, version 4. Unlike a driver, it contacts only one node."""

import contextlib
import io
import json
import socket
import ssl
import struct
from collections.abc import Iterator
from typing import Any

PORT = 9042
ERROR, STARTUP, AUTHENTICATE, QUERY, AUTH_RESPONSE = 0x00, 0x01, 0x03, 0x07, 0x0F
ALL, LOCAL_QUORUM, SERIAL, LOCAL_ONE = 0x05, 0x06, 0x08, 0x0A
UNAVAILABLE = 0x1000
HEADER = struct.Struct(">BBhBi")
HAS_WARNINGS, SKIP_METADATA, ROWS, NULL = 0x08, 0x02, 2, 0xFFFFFFFF

Login = tuple[str, str]


class CqlError(Exception):
    """An error that the node has sent."""

    def __init__(self, code: int, message: str) -> None:
        super().__init__(f"{code:#06x} {message}")
        self.code = code


def sized(text: str, width: int) -> bytes:
    return len(text.encode()).to_bytes(width, "big") + text.encode()


def number(body: io.BytesIO, width: int) -> int:
    return int.from_bytes(body.read(width), "big")


class Connection:
    def __init__(self, stream: socket.socket) -> None:
        self.stream = stream

    def receive(self, count: int) -> bytes:
        data = b""
        while len(data) < count:
            if not (part := self.stream.recv(count - len(data))):
                raise ConnectionError("the node has closed the connection")
            data += part
        return data

    def exchange(self, opcode: int, request: bytes) -> tuple[int, io.BytesIO]:
        self.stream.sendall(HEADER.pack(4, 0, 0, opcode, len(request)) + request)
        _, flags, _, opcode, length = HEADER.unpack(self.receive(HEADER.size))
        body = io.BytesIO(self.receive(length))
        for _ in range(number(body, 2) if flags & HAS_WARNINGS else 0):
            body.read(number(body, 2))
        if opcode == ERROR:
            raise CqlError(number(body, 4), body.read(number(body, 2)).decode())
        return opcode, body

    def raw_rows(self, statement: str, level: int) -> list[list[bytes | None]]:
        """Runs a statement, and returns all its rows without decoding their values."""
        _, body = self.exchange(QUERY, sized(statement, 4) + struct.pack(">HB", level, SKIP_METADATA))
        if number(body, 4) != ROWS:
            return []
        _flags, columns, count = struct.unpack(">iii", body.read(12))

        def value() -> bytes | None:
            length = number(body, 4)
            return None if length == NULL else body.read(length)

        return [[value() for _ in range(columns)] for _ in range(count)]

    def execute(self, statement: str, level: int = LOCAL_ONE) -> list[dict[str, Any]]:
        """Runs a statement. One that returns rows must be a `SELECT JSON`."""
        return [json.loads(text) for (text,) in self.raw_rows(statement, level)]


@contextlib.contextmanager
def connect(address: str, login: Login, timeout: float = 30, tls: ssl.SSLContext | None = None) -> Iterator[Connection]:
    """Yields a connection that may send statements, also if the node has asked for no login."""
    with contextlib.ExitStack() as stack:
        stream = stack.enter_context(socket.create_connection((address, PORT), timeout=1))
        stream.settimeout(timeout)
        if tls:
            stream = stack.enter_context(tls.wrap_socket(stream, server_hostname=address))
        connection = Connection(stream)
        opcode, _ = connection.exchange(STARTUP, b"\0\1" + sized("CQL_VERSION", 2) + sized("3.0.0", 2))
        if opcode == AUTHENTICATE:
            connection.exchange(AUTH_RESPONSE, sized("\0" + "\0".join(login), 4))
        yield connection
