"""Each worker of pytest has its own network with only loopback, its own clusters and its own PostgreSQL.

So no address in a request can reach another machine or another running test.
"""

import os
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.server.ground import Ground
from tests.support.network import enter_network_namespace
from tests.support.paths import QUORATE
from tests.support.postgres import Postgres
from tests.support.servers import SimulatedCluster


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--long", action="store_true", help="generate many more requests, and use a real S3 server")
    parser.addoption("--postgres", action="store_true", help="keep the state of `Ground.server` in PostgreSQL")


def pytest_configure() -> None:
    enter_network_namespace()
    os.umask(0o077)


@pytest.fixture(scope="session")
def prod_cluster(shared_directory: Path) -> Iterator[SimulatedCluster]:
    with SimulatedCluster(QUORATE, shared_directory, "prod") as cluster:
        yield cluster


@pytest.fixture(scope="session")
def test_cluster(shared_directory: Path) -> Iterator[SimulatedCluster]:
    with SimulatedCluster(QUORATE, shared_directory, "test") as cluster:
        yield cluster


@pytest.fixture(scope="session")
def postgres(shared_directory: Path) -> Iterator[Postgres]:
    with Postgres(shared_directory, "fsync=off") as server:
        yield server


@pytest.fixture
def ground(request: pytest.FixtureRequest, directory: Path) -> Ground:
    return Ground(request, directory)
