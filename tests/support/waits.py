"""Waiting for events."""

import time
from collections.abc import Callable
from typing import TypeVar

T = TypeVar("T")

# The most seconds that anything may take, on a busy machine.
PATIENCE = 240.0


def wait_for(what: str, find: Callable[[], T | None], seconds: float = PATIENCE) -> T:
    """Polls until `find` returns something true, and returns that. A long wait polls less often."""
    began = time.monotonic()
    while not (found := find()):
        waited = time.monotonic() - began
        assert waited < seconds, f"waited {seconds:.0f} s for {what}"
        time.sleep(min(0.03 + waited / 8, 1))
    return found
