"""Waiting for events, and work that goes on meanwhile."""

import contextlib
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

# The most seconds that anything may take, on a busy machine.
PATIENCE = 240.0


def wait_for[T](what: str, find: Callable[[], T | None], seconds: float = PATIENCE) -> T:
    """Polls until `find` returns something true, and returns that. A long wait polls less often."""
    began = time.monotonic()
    while not (found := find()):
        waited = time.monotonic() - began
        assert waited < seconds, f"waited {seconds:.0f} s for {what}"
        time.sleep(min(0.03 + waited / 8, 1))
    return found


@contextlib.contextmanager
def repeating(step: Callable[[], None], pause: float) -> Iterator[None]:
    """Repeats a step until the `with` ends, and once more. The step's first exception is raised then."""
    ended = threading.Event()

    def repeat() -> None:
        while not ended.wait(pause):
            step()
        step()

    with ThreadPoolExecutor(1) as pool:
        result = pool.submit(repeat)
        try:
            yield
        finally:
            ended.set()
        result.result()
