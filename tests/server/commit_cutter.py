"""A proxy for PostgreSQL that breaks a connection in the middle of a commit."""

import select
import socket
import socketserver
import threading
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

from tests.server.mocks import Mock


@dataclass
class Cut:
    """Hits the next transaction that contains `statement`."""

    statement: bytes
    # The database gets the commit, and only its answer is lost.
    is_committed: bool
    # No connection works afterwards, until `CommitCutter.is_open` is set again.
    closes: bool
    done: threading.Event = field(default_factory=threading.Event)


class CommitCutter(Mock):
    request_queue_size = 64

    def __init__(self, database_port: int) -> None:
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self.database_port, self.is_open = database_port, True
        self.cuts: list[Cut] = []
        # While this is clear, the next append stops in the middle of a statement, with its locks
        # held.
        self.has_hung = threading.Event()
        self.has_hung.set()

    def finish_request(self, request: Any, client_address: Any) -> None:
        with suppress(OSError), socket.create_connection(("127.0.0.1", self.database_port)) as database:
            for end in (request, database):
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            transaction = b""
            while self.is_open:
                source = select.select([request, database], [], [])[0][0]
                if not (data := source.recv(1 << 20)) or not self.is_open:
                    return
                if source is database:
                    request.sendall(data)
                    continue
                if not self.has_hung.is_set() and data.startswith(b"P") and b"INSERT INTO job_record" in data:
                    self.has_hung.set()
                    database.sendall(data[: 1 + int.from_bytes(data[1:5], "big")])
                    while database.recv(1 << 16):
                        pass
                    return
                transaction += data
                if b"COMMIT\0" in data or b"ROLLBACK\0" in data:
                    if self.cut(transaction, data, database):
                        return
                    transaction = b""
                database.sendall(data)
                transaction = transaction[-(1 << 20) :]

    def cut(self, transaction: bytes, end: bytes, database: socket.socket) -> bool:
        try:
            cut = next(it for it in self.cuts if it.statement in transaction and b"COMMIT\0" in end)
            self.cuts.remove(cut)
        except (StopIteration, ValueError):
            return False
        self.is_open = not cut.closes
        if cut.is_committed:
            database.sendall(end)
            answer = b""
            while b"COMMIT\0" not in answer and (more := database.recv(1 << 16)):
                answer += more
        cut.done.set()
        return True
