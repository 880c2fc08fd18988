"""The other ends of the server's own connections: a webhook's receiver, and a node's CQL port."""

import base64
import json
import socket
import socketserver
import struct
import threading
import time
from contextlib import suppress
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from typing import Any, Self

ERROR, STARTUP, AUTHENTICATE, OPTIONS, SUPPORTED, AUTH_RESPONSE, AUTH_SUCCESS = 0, 1, 3, 5, 6, 15, 16
SERVER_ERROR, BAD_CREDENTIALS = 0, 0x100


class Mock(socketserver.ThreadingTCPServer):
    """A TCP server that `with` runs in threads."""

    daemon_threads = allow_reuse_address = True

    def __enter__(self) -> Self:
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        self.shutdown()
        self.server_close()

    @property
    def port(self) -> int:
        return self.server_address[1]


@dataclass(frozen=True)
class Post:
    path: str
    headers: dict[str, str]
    body: bytes
    # The status that it got.
    status: int

    @property
    def json(self) -> Any:
        return json.loads(self.body)


class Receiver(Mock):
    """Collects POSTs, and answers them with `status`."""

    def __init__(self, status: int = 200) -> None:
        super().__init__(("127.0.0.1", 0), PostHandler)
        self.status = status
        self.posts: list[Post] = []
        # The server's own alarms, which are not in the order of its journal.
        self.alarms: list[Post] = []


def webhook_options(directory: Path, url: str, key: bytes) -> list[str | Path]:
    (directory / "url").write_text(f"{url}\n")
    (directory / "key").write_text(f"whsec_{base64.b64encode(key).decode()}\n")
    return ["--webhook-url-file", directory / "url", "--webhook-secret-file", directory / "key"]


class PostHandler(BaseHTTPRequestHandler):
    server: Receiver

    def do_POST(self) -> None:
        headers = {name.lower(): value for name, value in self.headers.items()}
        length = int(headers["content-length"])
        body = self.rfile.read(length)
        if len(body) < length:
            # The sender was killed. A real receiver drops such a request too.
            return
        post = Post(self.path, headers, body, self.server.status)
        is_alarm = headers.get("webhook-id", "").startswith("alarm-")
        (self.server.alarms if is_alarm else self.server.posts).append(post)
        with suppress(ConnectionError):
            self.send_response(post.status)
            self.send_header("Content-Length", "0")
            self.end_headers()

    def log_message(self, *_: object) -> None:
        """Keeps the tests' output clean."""


def string(text: str) -> bytes:
    return struct.pack(">H", len(text)) + text.encode()


class CqlPort(Mock):
    """Answers OPTIONS and a login in the native protocol, and refuses every query."""

    def __init__(self, address: str, port: int, password: str) -> None:
        super().__init__((address, port), socketserver.BaseRequestHandler)
        self.password, self.delay, self.is_broken = password, 0.0, False
        self.passwords_seen: set[str] = set()

    def finish_request(self, request: Any, client_address: Any) -> None:
        with suppress(ConnectionError):
            while len(head := request.recv(9, socket.MSG_WAITALL)) == 9:
                version, _, stream, opcode, length = struct.unpack(">BBhBI", head)
                opcode, body = self.answer(opcode, request.recv(length, socket.MSG_WAITALL) if length else b"")
                time.sleep(self.delay)
                request.sendall(struct.pack(">BBhBI", version | 0x80, 0, stream, opcode, len(body)) + body)

    def answer(self, opcode: int, body: bytes) -> tuple[int, bytes]:
        if self.is_broken or opcode not in (OPTIONS, STARTUP, AUTH_RESPONSE):
            return ERROR, struct.pack(">i", SERVER_ERROR) + string("java.lang.IllegalStateException")
        if opcode == OPTIONS:
            return SUPPORTED, b"\0\1" + string("CQL_VERSION") + b"\0\1" + string("3.4.6")
        if opcode == STARTUP:
            return AUTHENTICATE, string("org.apache.cassandra.auth.PasswordAuthenticator")
        password = body.rpartition(b"\0")[2].decode()
        self.passwords_seen.add(password)
        if password == self.password:
            return AUTH_SUCCESS, struct.pack(">i", -1)
        return ERROR, struct.pack(">i", BAD_CREDENTIALS) + string("Provided username and/or password are incorrect")
