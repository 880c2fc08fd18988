"""The set-up of all suites that use pytest."""

import gc
import signal
import sys
from collections.abc import Iterator
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

from tests.support.tools import GC_THRESHOLD


def pytest_configure() -> None:
    # Builds and Rust tests list the folders of tests/golden and plugins/providers.
    sys.dont_write_bytecode = True
    gc.set_threshold(GC_THRESHOLD)
    # A terminated run tears its fixtures down, as an interrupted one does.
    signal.signal(signal.SIGTERM, signal.default_int_handler)


@pytest.fixture
def directory() -> Iterator[Path]:
    """An empty directory. If the test fails, pytest shows the ends of the logs in it."""
    with TemporaryDirectory(prefix="quorate-", ignore_cleanup_errors=True) as name:
        yield Path(name)
        for log in Path(name).rglob("*.log"):
            print(f"--- {log}\n{log.read_text(errors='replace')[-3000:]}")


@pytest.fixture(scope="session")
def shared_directory() -> Iterator[Path]:
    with TemporaryDirectory(prefix="quorate-", ignore_cleanup_errors=True) as name:
        yield Path(name)
