"""What each test of `api.py` gets, and the steps that several of them take."""

from __future__ import annotations

import ctypes
import hashlib
import os
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Self

from client import Client
from harness import Server, SimulatedCluster
from postgres import Postgres

CLONE_NEWUSER, CLONE_NEWNET = 0x10000000, 0x40000000

# Nothing listens there in the tests' network namespace.
NO_NODE = "127.0.0.9"

# Records that the server writes by itself, or because it refused a request.
UNREQUESTED_EVENTS = {"refused", "health", "alarm", "repair-alarm", "backup-alarm", "blind", "ring-read"}
UNREQUESTED_EVENTS |= {"finding", "finding-changed", "racks-read"}


def enter_network_namespace() -> None:
    """Moves this process, which must have one thread, into a new namespace with only loopback."""
    user, group = os.geteuid(), os.getegid()
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET | (CLONE_NEWUSER if user else 0)) != 0:
        raise OSError(f"cannot make a network namespace: {os.strerror(ctypes.get_errno())}")
    if user:
        for name, text in (("uid_map", f"0 {user} 1"), ("setgroups", "deny"), ("gid_map", f"0 {group} 1")):
            Path("/proc/self", name).write_text(text)
    path = os.environ.get("PATH", "") + ":/usr/sbin:/sbin"
    subprocess.run(["ip", "link", "set", "lo", "up"], env={"PATH": path}, check=True)
    # A proxy of the machine is out of reach here.
    for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
        del os.environ[name]


@dataclass(frozen=True)
class Ground:
    """A test's directory, and two simulated clusters. All tests share those, and stop no node."""

    quorate: Path
    directory: Path
    prod: SimulatedCluster
    test: SimulatedCluster
    is_long: bool
    # It has an empty database for each test that needs one.
    postgres: Postgres
    # Every server uses that database.
    is_on_postgres: bool

    @property
    def database(self) -> str:
        return self.directory.name[:63]

    def server(self, *options: str | Path, listen: str = "127.0.0.1:0") -> Server:
        """Returns a server that `with` starts."""
        database = self.postgres.options(self.database) if self.is_on_postgres else []
        return self.server_in(self.directory, *database, *options, listen=listen)

    def server_in(self, directory: Path, *options: str | Path, listen: str = "127.0.0.1:0") -> Server:
        # All tests start at once, and may starve a heartbeat.
        if "--database" in options and "--leader-timeout" not in options:
            options = (*options, "--leader-timeout", "2m")
        server = Server(self.quorate, directory, *options, listen=listen)
        server.make_home()
        return server


def compile_commands(quorate: Path, directory: Path) -> None:
    """Fills the shared cache, so that tests which start together do not each compile."""
    requests = {"configure": {"arguments": {"set": "a=1"}}, "restart": {}, "run": {"words": ["true"]}, "status": {}}
    with Server(quorate, directory) as server, ThreadPoolExecutor() as pool:
        add_idle_cluster(server.admin, "idle")
        list(pool.map(lambda command: server.admin.submit("idle", command, **requests[command]), requests))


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


def state_of(server: Server) -> dict[str, Any]:
    """Returns all that a request can change."""
    admin = server.admin
    audit = admin.items("audit?limit=1000")
    return {
        "audit": [it["body"] for it in audit if it["event"]["event"] not in UNREQUESTED_EVENTS],
        "clusters": [{**it, "health": None} for it in admin.items("clusters")],
        **{name: admin.items(name) for name in ("tasks", "schedules", "tokens")},
        "files": sorted([*server.secrets.rglob("*"), *(server.home / "server/blobs").glob("*")]),
    }


@contextmanager
def unchanged(server: Server) -> Iterator[None]:
    """Checks that the requests in the block change nothing."""
    before = state_of(server)
    yield
    after = state_of(server)
    changes = {key: [it for it in after[key] if it not in before[key]] for key in after if after[key] != before[key]}
    assert not changes, f"a refused request changed {changes}"


class Failures:
    """Collects failed assertions, so that one run shows all wrong rows of a table."""

    def __init__(self) -> None:
        self.texts: list[str] = []

    def __enter__(self) -> Self:
        return self

    def __exit__(self, _kind: object, error: BaseException | None, _trace: object) -> None:
        if self.texts and isinstance(error, Exception | None):
            raise AssertionError("\n".join(self.texts))

    @contextmanager
    def case(self, name: str = "") -> Iterator[None]:
        try:
            yield
        except AssertionError as error:
            self.texts.append(f"{name}: {error}"[:900])
