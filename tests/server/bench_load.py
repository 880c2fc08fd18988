"""Load on a server: GETs at a fixed rate, and watchers of a stream of events."""

import asyncio
import contextlib
import re
import time
from collections.abc import AsyncIterator, Callable
from urllib.parse import urlsplit

from tests.support.client import Client
from tests.support.waits import PATIENCE

Connection = tuple[asyncio.StreamReader, asyncio.StreamWriter]

# The server accepts 512 connections from one address. Requests that wait here count as slow.
MAX_CONNECTIONS = 256

EVENTS_PER_SECOND = 5


async def connect(client: Client) -> Connection:
    url = urlsplit(client.url)
    return await asyncio.open_connection(url.hostname, url.port)


async def send_get(client: Client, connection: Connection, path: str) -> bytes:
    """Sends a request, and returns the head of its answer, which must be 200."""
    reader, writer = connection
    host = urlsplit(client.url).netloc
    writer.write(f"GET {path} HTTP/1.1\r\nHost: {host}\r\nAuthorization: Bearer {client.token}\r\n\r\n".encode())
    async with asyncio.timeout(PATIENCE):
        head = await reader.readuntil(b"\r\n\r\n")
    assert head.startswith(b"HTTP/1.1 200"), f"GET {path} -> {head.decode()}"
    return head


async def open_loop(
    client: Client, next_path: Callable[[], str], rate: float, seconds: float
) -> list[tuple[str, float]]:
    """Sends GETs on time, however slow the answers are. Returns each path with the seconds from the
    time at which it was due to the end of its answer."""
    idle: list[Connection] = []
    slots = asyncio.Semaphore(MAX_CONNECTIONS)

    async def get(path: str, due: float) -> tuple[str, float]:
        async with slots:
            # The server closes idle connections.
            while idle and idle[-1][0].at_eof():
                idle.pop()[1].close()
            connection = idle.pop() if idle else await connect(client)
            length = re.search(rb"content-length: (\d+)", await send_get(client, connection, path))
            assert length, f"GET {path} has no content-length"
            await connection[0].readexactly(int(length[1]))
            idle.append(connection)
        return path, time.monotonic() - due

    began, requests = time.monotonic(), []
    for index in range(max(1, round(rate * seconds))):
        due = began + index / rate
        await asyncio.sleep(due - time.monotonic())
        requests.append(asyncio.create_task(get(next_path(), due)))
    answers = await asyncio.gather(*requests)
    for _, writer in idle:
        writer.close()
    return answers


@contextlib.asynccontextmanager
async def watchers(client: Client, count: int, cluster: str, lifetime: float | None = None) -> AsyncIterator[list[int]]:
    """Follows `/events` many times, and causes events by suspending a cluster. A watcher reconnects
    after `lifetime` seconds. Yields the number of events that each has got."""
    received = [0] * count

    async def read(index: int, reader: asyncio.StreamReader) -> None:
        while data := await reader.read(65_536):
            received[index] += data.count(b"event: suspended")
        raise AssertionError("the server closed an event stream")

    async def watch(index: int) -> None:
        while True:
            connection = await connect(client)
            with contextlib.closing(connection[1]):
                await send_get(client, connection, "/api/v1/events")
                with contextlib.suppress(TimeoutError):
                    # Not `wait_for`, which can swallow a cancellation, and so hang after a failure.
                    async with asyncio.timeout(lifetime and lifetime * (0.5 + index / count)):
                        await read(index, connection[0])

    async def cause_events() -> None:
        body = {"reason": "benchmark", "duration": "1m"}
        while True:
            answer = await asyncio.to_thread(client.request, "PUT", f"clusters/{cluster}/suspension", body)
            answer.expect(200, 201)
            await asyncio.sleep(1 / EVENTS_PER_SECOND)

    async with asyncio.TaskGroup() as group:
        tasks = [group.create_task(it) for it in (cause_events(), *map(watch, range(count)))]
        yield received
        for task in tasks:
            task.cancel()
    assert min(received) > 0, "a watcher got no event"
