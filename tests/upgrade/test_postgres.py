"""Servers of both releases on one PostgreSQL database, in both orders."""

import signal
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.server.mock_clusters import MockClusters
from tests.support.client import Client
from tests.support.homes import environment
from tests.support.network import reserve_port
from tests.support.postgres import Postgres
from tests.support.servers import Server
from tests.support.waits import wait_for
from tests.upgrade.held_jobs import add_clusters, held_jobs, ssh_files
from tests.upgrade.releases import CommandLine, Release


@pytest.fixture
def servers(old: Release, new: Release, directory: Path) -> Iterator[list[Server]]:
    """An old and a new server of an empty database. Neither is started."""
    with Postgres(directory, "fsync=off") as postgres:
        postgres.create_database("both")
        # A busy machine may starve a heartbeat.
        options = [*postgres.options("both"), "--leader-timeout", "2m"]
        made = [
            Server(release.binary, directory / name, *options, "--name", name, listen=f"127.0.0.1:{reserve_port()}")
            for name, release in (("old", old), ("new", new))
        ]
        yield made
        for server in made:
            server.kill()


def assert_refuses_to_start(server: Server) -> None:
    done = server.run("serve", "--listen", server.listen, *server.options)
    assert done.returncode == 3 and "a newer quorate wrote it" in done.stderr, done


def test_new_server_waits_for_the_old_one_and_continues_its_jobs(
    servers: list[Server], old: Release, mock: MockClusters, directory: Path
) -> None:
    earlier, later = servers
    for server in servers:
        for name, text in ssh_files(mock).items():
            server.write_secret(name, text)
    earlier.start()
    later.spawn([later.quorate, "serve", "--listen", later.listen, *later.options], environment(later.home))
    later.wait_for_log("waiting for the servers of an older quorate to stop: old;")

    add_clusters(earlier.admin, mock)
    login = {"QUORATE_SERVER": f"http://{later.listen},{earlier.url}", "QUORATE_TOKEN": str(earlier.admin.token)}
    quorate = CommandLine(old, directory, login)
    with held_jobs(quorate, mock) as hold:
        earlier.send_signal(signal.SIGTERM)
        wait_for("the server to begin its stop", lambda: Client(earlier.url).request("GET", "/readyz").status == 503)
        assert "listening" not in later.log()
        hold.unlink()
        later.wait_for_log("leads pool default")
        wait_for("the old server to exit", lambda: not earlier.is_running())
        assert_refuses_to_start(earlier)
    assert ["new", "leader"] in [row.split()[:2] for row in quorate("server list").splitlines()]
    quorate("audit verify")


def test_old_server_refuses_the_database_of_a_new_one(servers: list[Server]) -> None:
    earlier, later = servers
    later.start()
    later.wait_for_log("leads pool default")
    before = later.admin.items("audit")
    assert_refuses_to_start(earlier)
    assert later.admin.items("audit") == before
    assert later.stop() == 0
    assert_refuses_to_start(earlier)
