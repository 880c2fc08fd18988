"""Clients that outlive a server: they repeat requests, and resume streams."""

import http.client
import random
import threading
import time
import urllib.request
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any

from tests.support.client import Answer, Client, Event
from tests.support.waits import PATIENCE

GONE = (ConnectionError, http.client.HTTPException)


def persistently[T](attempt: Callable[[], T]) -> T:
    """Tries until a server answers."""
    deadline = time.monotonic() + 2 * PATIENCE
    while True:
        try:
            return attempt()
        except GONE:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.1)


@dataclass(frozen=True)
class AnyServer(Client):
    """Uses whichever of several servers is ready, and follows redirects. `url` has commas."""

    def _send(
        self, method: str, path: str, body: Any, headers: Mapping[str, str] | None
    ) -> tuple[http.client.HTTPConnection, http.client.HTTPResponse]:
        def once() -> tuple[http.client.HTTPConnection, http.client.HTTPResponse]:
            url = random.choice(self.url.split(","))
            while is_ready(url):
                connection, response = Client(url, self.token)._send(method, path, body, headers)
                if response.status == 307:
                    url = response.headers["location"].partition("/api/v1/")[0]
                elif response.status == 503:
                    url = ""
                else:
                    return connection, response
                connection.close()
            raise ConnectionError("no server is ready")

        return persistently(once)


def is_ready(url: str) -> bool:
    try:
        with urllib.request.urlopen(f"{url}/readyz", timeout=2):
            return True
    except (OSError, ValueError, http.client.HTTPException):
        return False


def post_task(client: Client, key: str, body: dict[str, Any]) -> Answer:
    """Queues a task exactly once, however often the server dies."""

    def once() -> Answer:
        answer = client.request("POST", "tasks", body, {"Idempotency-Key": key})
        # Another server has stored an earlier try.
        if answer.status == 409 and answer.json["code"] == "key-in-use" and isinstance(client, AnyServer):
            raise ConnectionError(str(answer))
        return answer

    return persistently(once).expect(202)


def numbered_events(client: Client, path: str, after: str | None = None) -> list[Event]:
    """Reads the past of a stream in one go."""
    with client.events(f"{path}?follow=false", after) as stream:
        return [event for event in stream if event.id is not None and event.name != "ready"]


class Follower(threading.Thread):
    """Follows a stream with `Last-Event-ID`, up to the event for which `is_last` is true."""

    def __init__(self, client: Client, path: str, is_last: Callable[[Event], bool], after: str | None = None):
        super().__init__(daemon=True)
        self.client, self.path, self.is_last, self.after = client, path, is_last, after
        self.events: list[Event] = []
        self.connections = 0
        self.is_complete = False
        self.start()

    def run(self) -> None:
        last_id = self.after
        while not self.is_complete:
            with persistently(lambda at=last_id: self.client.events(self.path, at)) as stream:
                self.connections += 1
                for event in stream:
                    if event.name == "error" and event.data["status"] == 503 and isinstance(self.client, AnyServer):
                        break
                    assert event.name != "error", f"{self.path}: {event.data}"
                    last_id = event.id or last_id
                    if event.id is not None and event.name != "ready":
                        self.events.append(event)
                    if self.is_last(event):
                        self.is_complete = True
                        break

    def check(self) -> None:
        """Compares the events with a read of the whole stream."""
        self.join(PATIENCE)
        assert self.is_complete, f"{self.path} did not reach its end"
        expected = numbered_events(self.client, self.path, self.after)
        assert self.events, f"{self.path} had no event"
        # The stream of all clusters goes on after the last event.
        if self.path == "events":
            expected = [event for event in expected if int(event.id) <= int(self.events[-1].id)]
        got, wanted = [event.id for event in self.events], [event.id for event in expected]
        assert got == wanted, f"{self.path} missed {set(wanted) - set(got)}, repeated {len(got) - len(set(got))}"
        for one, other in zip(self.events, expected, strict=True):
            assert one == other, f"{self.path}: {one} later reads as {other}"
