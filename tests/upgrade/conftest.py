"""The two releases, and a network with only loopback, which the tests share with their container. Needs root."""

import os
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.server.mock_clusters import MockClusters
from tests.support.network import enter_mount_namespace, enter_network_namespace
from tests.support.paths import QUORATE
from tests.upgrade.releases import RELEASED, RELEASED_PACKAGE, Release
from tests.upgrade.server_machine import system_image


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--old", type=Path, default=RELEASED_PACKAGE, help=f"the binary or the .deb of {RELEASED}")
    parser.addoption("--new", type=Path, default=QUORATE, help="the binary or the .deb under test")


def pytest_sessionstart(session: pytest.Session) -> None:
    if os.geteuid() != 0:
        raise pytest.UsageError("containers need root")
    for name in ("old", "new"):
        if not (path := session.config.getoption(name)).is_file():
            raise pytest.UsageError(f"there is no {path}: run `cargo xtask check upgrade`, or give --{name}=FILE")
    os.umask(0o022)
    # Only this step uses the network.
    system_image()
    enter_network_namespace()
    enter_mount_namespace()


@pytest.fixture(scope="session")
def old(pytestconfig: pytest.Config, shared_directory: Path) -> Release:
    return Release(pytestconfig.getoption("old").resolve(), shared_directory / "old", RELEASED)


@pytest.fixture(scope="session")
def new(pytestconfig: pytest.Config, shared_directory: Path) -> Release:
    return Release(pytestconfig.getoption("new").resolve(), shared_directory / "new", None)


@pytest.fixture
def mock(directory: Path) -> Iterator[MockClusters]:
    with MockClusters(directory, 2, 3) as clusters:
        yield clusters
