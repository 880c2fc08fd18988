"""Several clusters with their ledgers, and an operator who reaches them only through one server."""

import contextlib
import shlex
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from quorate import Running
from scenarios import say

from tests.ledger.fault_cluster import LOGIN
from tests.ledger.tables import SINGLE_KEYSPACE
from tests.ledger.testbed import Testbed
from tests.support.homes import environment
from tests.support.network import reserve_port
from tests.support.paths import QUORATE
from tests.support.servers import Server

type Json = dict[str, Any]


def store_of(bed: Testbed) -> Path:
    return bed.cluster.directory / "store"


class Fleet:
    def __init__(self, server: Server, beds: dict[str, Testbed]) -> None:
        self.server = server
        self.beds = beds
        # The first cluster's directory also has the operator's files and logs.
        self.desk = next(iter(beds.values()))

    def spawn(self, *words: str) -> Running:
        say(f"{time.strftime('%H:%M:%S')} quorate {shlex.join(words)}")
        login = {"QUORATE_SERVER": self.server.url, "QUORATE_TOKEN": str(self.server.admin.token)}
        console = self.desk.console
        return Running([str(QUORATE), *words], environment(console.home) | login, console.next_log(words[0]))

    def run(self, *words: str, code: int = 0, seconds: float = 600) -> Running:
        with self.spawn(*words) as run:
            assert run.ended(seconds) == code, f"expected the exit code {code}: {run.tail()}"
        return run

    def add_cluster(self, name: str) -> None:
        bed = self.beds[name]
        store_of(bed).mkdir()
        self.server.write_secret(f"{name}/ssh_config", bed.cluster.ssh_config.read_text())
        self.server.write_secret(f"{name}/password", LOGIN[1])
        ssh = ["--seed-host", bed.nodes[0].address, "-F", f"{name}/ssh_config"]
        cql = ["--cql-username", LOGIN[0], "--cql-password-file", f"{name}/password"]
        saved = ["--store", f"file://{store_of(bed)}", "--stable", "1s", "--label", f"env={name}"]
        self.run("cluster", "add", name, *ssh, *cql, *saved, "--accept-outage", SINGLE_KEYSPACE)

    def newest_runbook(self) -> Json:
        return self.server.admin.get("runbooks")["runbooks"][0]

    def task(self, job: str) -> Json:
        return self.server.admin.get(f"tasks/{job}")

    def scheduled_tasks(self, name: str) -> list[Json]:
        return [task for task in self.server.admin.items(f"tasks?cluster={name}&limit=1000") if task["schedule"]]

    def audit(self) -> list[Json]:
        """Returns the server's events, oldest first."""
        entries = self.server.admin.items("audit?limit=1000")
        return [entry["event"] for entry in sorted(entries, key=lambda entry: entry["seq"])]

    def job_events(self, job: str) -> list[Json]:
        """Returns the events of a job that has ended."""
        with self.server.admin.events(f"tasks/{job}/events") as stream:
            return [event.data for event in stream if event.name == "job"]


@contextlib.contextmanager
def new_fleet(beds: dict[str, Testbed]) -> Iterator[Fleet]:
    """Yields a server that knows these clusters, each with its name as the label `env`. A restart keeps its port."""
    directory = next(iter(beds.values())).cluster.directory / "server"
    with Server(QUORATE, directory, listen=f"127.0.0.1:{reserve_port()}") as server:
        fleet = Fleet(server, beds)
        for name in beds:
            fleet.add_cluster(name)
        yield fleet
