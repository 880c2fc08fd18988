"""The events of a job that runs with `--output json`."""
from __future__ import annotations

import json
import statistics
from datetime import datetime

from quorate import Running

JSON = ("--output", "json")


def pattern(*names: str) -> str:
    """Matches the lines of these events."""
    return f'"event":"({"|".join(names)})"'


def events(run: Running, *names: str) -> list[dict]:
    return [json.loads(line) for line in run.matching(pattern(*names))]


def when(event: dict) -> float:
    """By the clock of `time.time`."""
    return datetime.fromisoformat(event["time"]).timestamp()


def beyond_stable(run: Running) -> list[float]:
    """For a job of one node at a time: seconds from `healthy` to the next start, less --stable."""
    told = events(run, "healthy", "started")
    steps = [(before, event) for before, event in zip(told, told[1:]) if event["event"] == "started"]
    assert all(before["event"] == "healthy" for before, _ in steps), f"a start follows a start: {run.log}"
    return [when(start) - when(healthy) - healthy["stable_ms"] / 1000 for healthy, start in steps]


def seconds_out(run: Running) -> list[float]:
    """For a job of one node at a time: seconds from each start to `healthy`."""
    return [when(healthy) - when(start) for start, healthy in zip(events(run, "started"), events(run, "healthy"))]


def spread(seconds: list[float]) -> str:
    return f"median {statistics.median(seconds) * 1000:.0f} ms, worst {max(seconds) * 1000:.0f} ms of {len(seconds)}"
