"""The fixture of the API's tests, and the steps that several of them take."""

import hashlib
from functools import cached_property
from pathlib import Path
from typing import Any

import pytest

from tests.support.client import Client
from tests.support.paths import QUORATE
from tests.support.postgres import Postgres
from tests.support.servers import Server, SimulatedCluster

# Nothing listens there in the tests' network namespace.
NO_NODE = "127.0.0.9"


class Ground:
    """A test's directory, and the shared services, which start on first use. Tests stop no node."""

    def __init__(self, request: pytest.FixtureRequest, directory: Path) -> None:
        self._fixture, self.directory = request.getfixturevalue, directory
        self.is_long: bool = request.config.getoption("long")
        self.is_on_postgres: bool = request.config.getoption("postgres")

    @property
    def prod(self) -> SimulatedCluster:
        return self._fixture("prod_cluster")

    @property
    def test(self) -> SimulatedCluster:
        return self._fixture("test_cluster")

    @property
    def postgres(self) -> Postgres:
        return self._fixture("postgres")

    @cached_property
    def database(self) -> str:
        """The name of a new database for this test."""
        self.postgres.create_database(self.directory.name)
        return self.directory.name

    def server(self, *options: str | Path, listen: str = "127.0.0.1:0") -> Server:
        """Returns a server that `with` starts."""
        database = self.postgres.options(self.database) if self.is_on_postgres else []
        return self.server_in(self.directory, *database, *options, listen=listen)

    def server_in(self, directory: Path, *options: str | Path, listen: str = "127.0.0.1:0") -> Server:
        # A busy machine may starve a heartbeat.
        if "--database" in options and "--leader-timeout" not in options:
            options = (*options, "--leader-timeout", "2m")
        return Server(QUORATE, directory, *options, listen=listen)


def suspend(admin: Client, cluster: str) -> None:
    admin.request("PUT", f"clusters/{cluster}/suspension", {"reason": "test", "duration": "1h"}).expect(200)


def add_idle_cluster(admin: Client, name: str, **labels: str) -> None:
    """Adds a suspended cluster without nodes, whose tasks stay queued."""
    body = {"settings": {"seed-host": NO_NODE}, "labels": labels}
    admin.request("PUT", f"clusters/{name}?check=false", body).expect(201)
    suspend(admin, name)


def yearly(cluster: str, command: str = "status", **request: Any) -> dict[str, Any]:
    """Returns the definition of a schedule that is not due during a test."""
    return {"cluster": cluster, "request": {"command": command, **request}, "cron": "@every 365d", "zone": "UTC"}


def upload(client: Client, content: bytes) -> str:
    """Uploads a blob. Returns its digest."""
    digest = hashlib.sha256(content).hexdigest()
    client.request("PUT", f"blobs/{digest}", content).expect(204)
    return digest


def past_events(client: Client, path: str = "events?after=0") -> list[Any]:
    """Returns the events of a stream up to now."""
    with client.events(f"{path}{'&' if '?' in path else '?'}follow=false") as stream:
        return list(stream)
