"""What a test gets: a cluster of machines with rows in it, and quorate with one of the manual's sudoers files."""

import contextlib
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

from oracle import Oracle, harmless
from quorate import JOB_TIMEOUT, Quorate, Running

from tests.machines.machine import Machine, Setup
from tests.machines.machines import PACKAGES, Machines
from tests.machines.releases import Release
from tests.machines.sudoers import Sudoers

NAME = "test"

# Requests a second of each kind of client. More would take the cores from nodetool.
RATE = 10


class Testbed:
    def __init__(self, cluster: Machines, binary: Path):
        self.cluster = cluster
        self.nodes = cluster.nodes
        self.quorate = Quorate(binary, cluster)
        self.oracle = Oracle(cluster)
        self.sudoers: Sudoers | None = None

    def allow(self, sudoers: Sudoers) -> None:
        """Installs the file, and saves the cluster with the flags that belong to it."""
        if sudoers != self.sudoers:
            self.cluster.each(lambda node: node.allow(sudoers.text))
            self.quorate.call("cluster", "add", NAME, "--replace", *self.cluster.access_flags(), *sudoers.flags)
            self.sudoers = sudoers

    def start(self, command: str, *args: str, on: Machine | None = None) -> Running:
        """Starts a job on one node or on all."""
        targets = ("--host", on.address) if on else ()
        words = [str(self.quorate.binary), command, "-c", NAME, "--plain", "-v", "--stable", "2s", *targets, *args]
        return self.quorate.spawn(command, words)

    def perform(self, command: str, *args: str, on: Machine | None = None, code: int = 0) -> Running:
        """Runs a job, which has to end with this exit code."""
        with self.start(command, *args, on=on) as run:
            ended = run.ended(JOB_TIMEOUT)
        assert ended == code, f"{command} ended with {ended}: {run.tail()}"
        return run

    def look(self, command: str, *args: str, code: int = 0) -> subprocess.CompletedProcess[str]:
        """Runs a verb that is no job."""
        return self.quorate.call(command, "-c", NAME, *args, code=code)

    def last_job(self) -> Path:
        return max(self.quorate.jobs(), key=lambda job: job.stat().st_mtime_ns)

    def harmless(self, name: str, stops: int = 0) -> contextlib.AbstractContextManager[None]:
        """The `with` runs under load, and may cost no request and no row. It stops so many nodes, one at a time."""
        return harmless(name, self.oracle, stops, RATE)


class Test(NamedTuple):
    run: Callable[[Testbed], None]
    sudoers: Sudoers
    # The rows of the table in docs/reference/releases.md that this test fills.
    rows: tuple[str, ...] = ()
    # The columns, if they are not that of the cluster's release.
    lines: tuple[str, ...] = ()


class Suite(NamedTuple):
    """Tests that run in this order on one cluster."""

    name: str
    release: Release
    tests: tuple[Test, ...]
    setups: tuple[Setup, ...] = PACKAGES
    upgrades: tuple[Release, ...] = ()
    cluster_type: type[Machines] = Machines
