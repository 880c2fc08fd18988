"""Two jobs on mock clusters, which wait in the middle of a remote command while their server is upgraded."""

import contextlib
import shlex
from collections.abc import Iterator
from pathlib import Path

from tests.server.crashes import RESTART_STEPS, SETTINGS, run_request
from tests.server.mock_clusters import MockCluster, MockClusters, machines
from tests.support.client import Client
from tests.support.waits import PATIENCE, wait_for
from tests.upgrade.releases import CommandLine


def ssh_files(mock: MockClusters) -> dict[str, str]:
    """Returns the files that a server needs in its secrets."""
    config = f"Port {mock.port}\nUser {mock.user}\n"
    return {"config": config, "id_ed25519": mock.login_key.read_text(), "known_hosts": mock.known_hosts.read_text()}


def add_clusters(admin: Client, mock: MockClusters) -> None:
    for cluster in mock.clusters:
        settings = {"seed-host": [host.address for host in cluster.hosts[:2]], **SETTINGS}
        admin.request("PUT", f"clusters/{cluster.name}", {"settings": settings}).expect(201)


def nodes(cluster: MockCluster) -> list[Path]:
    return [cluster.tools / "nodes" / host.address for host in cluster.hosts]


def ran(cluster: MockCluster) -> list[list[str]]:
    """Returns the commands that have run on each node."""
    return [[what for _, what in machines.ran(node)] for node in nodes(cluster)]


def run_line(cluster: MockCluster, name: str, then: str = "true") -> str:
    """Returns a `run` that `ran` shows under this name."""
    command = f"{run_request(cluster, name)['arguments']['command']}; {then}"
    return f"run -c {cluster.name} --impact none --strategy one --command {shlex.quote(command)}"


@contextlib.contextmanager
def held_jobs(quorate: CommandLine, mock: MockClusters) -> Iterator[Path]:
    """Holds a restart and a `run` on their first nodes. Yields the file that holds the restarting node.

    Afterwards, the command lines must see their jobs succeed, and each command must have run once.
    """
    first, second = mock.clusters
    holds = [place / "held" for place in (*nodes(first), second.tools)]
    for hold in holds:
        hold.touch()
    line = run_line(second, "held", f"while [ -e {holds[-1]} ]; do sleep 0.2; done")
    with quorate.start(f"restart -c {first.name}") as restart, quorate.start(line) as run:

        def are_held() -> bool:
            assert restart.is_running() and run.is_running(), restart.log() + run.log()
            return any("cassandra start" in steps for steps in ran(first)) and any(ran(second))

        wait_for("both jobs to be held", are_held)
        [busy] = [node for node in nodes(first) if machines.ran(node)]
        yield busy / "held"
        assert sorted(ran(second)) == [[], [], ["held"]]
        for hold in holds:
            hold.unlink(missing_ok=True)
        for job in (restart, run):
            assert job.process and job.process.wait(PATIENCE) == 0, job.log()
            assert "reconnected" in job.log() and "all 3 nodes done" in job.log(), job.log()
    assert ran(first) == [RESTART_STEPS] * 3
    assert ran(second) == [["held"]] * 3
    assert (first.tools / "happened").read_text().split()[::2] == ["down", "up"] * 3
