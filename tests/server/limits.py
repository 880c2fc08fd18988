"""Oversized, slow and cut requests, the rate limit, and a stream that nobody reads."""

from __future__ import annotations

import hashlib
import http.client
import json
import select
import socket
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from urllib.parse import urlsplit

from client import PATIENCE, Answer, Client, wait_for
from ground import Ground, add_idle_cluster, past_events, unchanged

MIB = 1 << 20
TASK = json.dumps({"cluster": "idle", "request": {"command": "status"}}).encode()


def head(client: Client, line: str, *headers: str) -> bytes:
    lines = [f"{line} HTTP/1.1", "Host: localhost", f"Authorization: Bearer {client.token}", *headers]
    return "".join(f"{it}\r\n" for it in [*lines, ""]).encode()


def connect(client: Client, first: bytes = b"") -> socket.socket:
    connection = socket.create_connection(("127.0.0.1", urlsplit(client.url).port or 0), timeout=PATIENCE)
    # The server may answer and close before it has read all.
    with suppress(ConnectionError):
        connection.sendall(first)
    return connection


def read_answer(connection: socket.socket) -> Answer | None:
    """Returns the answer; `None` if the server closes the connection without one."""
    with connection, http.client.HTTPResponse(connection) as response:
        try:
            response.begin()
        except ConnectionError:
            return None
        headers = {name.lower(): value for name, value in response.getheaders()}
        return Answer("raw request", response.status, headers, response.read())


def expect_answer(connection: socket.socket) -> Answer:
    answer = read_answer(connection)
    assert answer, "the server closed the connection without an answer"
    return answer


def oversized_requests(ground: Ground) -> None:
    with ground.server() as server:
        admin, post = server.admin, "POST /api/v1/tasks"
        add_idle_cluster(admin, "idle")
        with unchanged(server):
            expect_answer(connect(admin, head(admin, post, f"Content-Length: {MIB + 1}"))).expect_problem(413)
            # Most clients send the whole body before they read.
            admin.request("POST", "tasks", TASK.ljust(MIB + 1)).expect_problem(413)
            chunks = b"%x\r\n%s\r\n" % (MIB + 1, TASK.ljust(MIB + 1))
            expect_answer(connect(admin, head(admin, post, "Transfer-Encoding: chunked") + chunks)).expect_problem(413)
            blob = head(admin, f"PUT /api/v1/blobs/{'0' * 64}", f"Content-Length: {1024 * MIB + 1}")
            expect_answer(connect(admin, blob)).expect_problem(413)
            for request in (
                head(admin, "GET /api/v1/me", "Padding: " + "a" * 200_000),
                head(admin, "GET /api/v1/" + "a" * 200_000),
                head(admin, "GET /api/v1/me", *(f"H{number}: a" for number in range(1000))),
                head(admin, post, "Content-Length: 1", "Content-Length: 2"),
                b"\x16\x03\x01 not HTTP\r\n\r\n",
            ):
                expect_answer(connect(admin, request)).expect(400, 414, 431)
        admin.request("POST", "tasks", TASK.ljust(MIB)).expect(202)


def cut_requests(ground: Ground) -> None:
    with ground.server() as server:
        admin, blobs = server.admin, server.home / "server/blobs"
        add_idle_cluster(admin, "idle")
        # Each body would be valid without its last byte.
        requests = [
            head(admin, "POST /api/v1/tasks", f"Content-Length: {len(TASK) + 1}") + TASK,
            head(admin, "POST /api/v1/tasks", "Transfer-Encoding: chunked") + b"%x\r\n%s\r\n" % (len(TASK), TASK),
            head(admin, f"PUT /api/v1/blobs/{hashlib.sha256(b'abc').hexdigest()}", "Content-Length: 4") + b"abc",
        ]
        with unchanged(server):
            for request in requests:
                for length in range(len(request), 0, -7):
                    connection = connect(admin, request[:length])
                    connection.shutdown(socket.SHUT_WR)
                    answer = read_answer(connection)
                    assert answer is None or answer.status == 400, f"{request[:length]!r}: {answer}"
            wait_for("the cut uploads to be removed", lambda: not any(blobs.iterdir()))
        assert "panicked" not in server.log()


def slow_requests(ground: Ground) -> None:
    with ground.server() as server, ThreadPoolExecutor(4) as pool:
        admin = server.admin
        add_idle_cluster(admin, "idle")

        def drip(first: bytes, piece: bytes) -> Answer | None:
            connection, deadline = connect(admin, first), time.monotonic() + 30
            while not select.select([connection], [], [], 0.7)[0]:
                assert time.monotonic() < deadline, f"the server still waits after {first[:30]!r}"
                connection.sendall(piece)
            return read_answer(connection)

        with unchanged(server):
            silent = [connect(admin) for _ in range(200)]
            heads = pool.submit(drip, b"GET /livez HTTP/1.1\r\nPadding: ", b"a")
            lines = ("POST /api/v1/tasks", f"PUT /api/v1/blobs/{'0' * 64}")
            bodies = [pool.submit(drip, head(admin, line, "Content-Length: 9999") + TASK, b" ") for line in lines]
            admin.get("me")
            assert not heads.done(), "slow clients have delayed another"
            for answer in [heads.result(), *map(read_answer, silent)]:
                assert answer is None or answer.status == 408, str(answer)
            for body in bodies:
                assert (answer := body.result()) and answer.expect_problem(408)


def rate_is_limited_per_token(ground: Ground) -> None:
    with ground.server("--rate-limit", "2") as server:
        admin = server.admin
        busy, stranger = admin.create_token("busy", "viewer"), admin.with_token("qrt_wrong")
        for client, usual in ((busy, 200), (stranger, 401)):
            answers = [client.request("GET", "me").expect(usual, 429) for _ in range(40)]
            refused = [it for it in answers if it.status == 429]
            assert answers[0].status == usual and refused, [it.status for it in answers]
            assert refused[0].expect_problem(429) and int(refused[0].headers["retry-after"]) >= 1
            admin.get("me")
            client.request("GET", "/livez").expect(200)
        wait_for("the limit to pass", lambda: busy.request("GET", "me").status == 200)


def is_established(connection: socket.socket) -> bool:
    """Returns `True` while the server's end of a connection is open."""
    ends = [f"0100007F:{port:04X}" for _, port in (connection.getpeername(), connection.getsockname())]
    return any(line.split()[1:4] == [*ends, "01"] for line in Path("/proc/net/tcp").read_text().splitlines())


def unread_stream_stalls_nothing(ground: Ground) -> None:
    with ground.server() as server:
        admin = server.admin
        add_idle_cluster(admin, "idle")
        with connect(admin, head(admin, "GET /api/v1/events?after=0")) as unread:
            unread.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            # More than the kernel buffers.
            tasks = [admin.submit("idle", "run", words=["a" * 100_000]) for _ in range(60)]
            assert [it.data["task"] for it in past_events(admin) if it.name == "task-queued"] == tasks
            server.add_cluster(ground.prod)
            admin.wait_for_task(admin.submit("prod", "status"))
            wait_for("the server to close the stream", lambda: not is_established(unread))


TESTS = [unread_stream_stalls_nothing, slow_requests, oversized_requests, cut_requests, rate_is_limited_per_token]
