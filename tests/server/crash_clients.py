"""Clients that outlive a server: they repeat requests, and resume streams."""
from __future__ import annotations

import http.client
import threading
import time
from collections.abc import Callable
from typing import Any, TypeVar

from client import PATIENCE, Answer, Client, Event

T = TypeVar("T")

GONE = (ConnectionError, http.client.HTTPException)


def persistently(attempt: Callable[[], T]) -> T:
    """Tries until a server answers."""
    deadline = time.monotonic() + 2 * PATIENCE
    while True:
        try:
            return attempt()
        except GONE:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.1)


def post_task(client: Client, key: str, body: dict[str, Any]) -> Answer:
    """Queues a task exactly once, however often the server dies."""
    return persistently(lambda: client.request("POST", "tasks", body, {"Idempotency-Key": key})).expect(202)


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
