"""The servers and clusters on which the dashboard is tested, measured and photographed."""

import os
import shutil
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

from tests.server.mock_clusters import MAX_STARTUPS, MockClusters, Sshd, machines, ring
from tests.server.mock_cql import MockCql
from tests.support.network import reserve_port
from tests.support.servers import Server, SimulatedCluster
from tests.support.waits import wait_for

# A command that is not bundled. Its texts are markup.
SCRIPT = """#!/bin/sh
# C* description: Greet <b id=injected>everybody</b>
# C* strategy: all
# C* argument: {"option": "--word", "name": "WORD", "description": "<script>alert(2)</script>", "default": "\\"><i>"}
printf '%s\\n\\033[31mred\\342\\200\\256\\n' "$WORD"
printf '%s\\n' "$WORD" >&2
"""

FAST = {"stable": "500ms", "round-pause": "500ms"}


@dataclass(frozen=True)
class Setup:
    stack: ExitStack
    quorate: Path
    directory: Path
    # The number of nodes or clusters of a benchmark.
    size: int = 0

    def server(self, *options: str) -> Server:
        # The browser must find the server at the same address after its death.
        listen = f"127.0.0.1:{reserve_port()}"
        return self.stack.enter_context(Server(self.quorate, self.directory, *options, listen=listen))

    def store(self) -> dict[str, str]:
        """Returns the setting of a directory for backups."""
        (self.directory / "store").mkdir(exist_ok=True)
        return {"store": f"file://{self.directory}/store"}

    def simulate(self, name: str, dcs: int = 1, nodes_per_rack: int = 1, version: str = "4.1") -> SimulatedCluster:
        cluster = SimulatedCluster(self.quorate, self.directory, name)
        cluster.shape = ["--dcs", str(dcs), "--nodes", str(nodes_per_rack), "--cassandra-version", version]
        return self.stack.enter_context(cluster)


def for_tests(setup: Setup) -> Server:
    clusters = {"shop": "test", "bank": "prod", "lab": "test"}
    simulated = [setup.simulate(name) for name in clusters]
    server = setup.server("--probe-interval", "1s")
    (server.home / "commands").mkdir(mode=0o700, exist_ok=True)
    (server.home / "commands/greet.sh").write_text(SCRIPT)
    for cluster in simulated:
        store = setup.store() if cluster.name == "lab" else {}
        server.add_cluster(cluster, {"env": clusters[cluster.name]}, FAST | store)
    return server


def for_screenshots(setup: Setup) -> Server:
    clusters = [
        (setup.simulate("orders", 2, 3), "prod", "eu"),
        (setup.simulate("payments", 2, 2, "5.0"), "prod", "eu"),
        (setup.simulate("catalog", 1, 2, "5.0"), "prod", "us"),
        (setup.simulate("sessions", 1, 2), "prod", "us"),
        (setup.simulate("analytics", 1, 1, "4.0"), "prod", "us"),
        (setup.simulate("staging", 1, 1, "5.0"), "test", "eu"),
    ]
    server = setup.server("--probe-interval", "2s")
    for cluster, env, region in clusters:
        server.add_cluster(cluster, {"env": env, "region": region}, {"stable": "3s"} | setup.store())
    return server


def large_cluster(setup: Setup) -> Server:
    """One cluster of mock nodes, behind a real sshd."""
    hosts, tools = ring.make_hosts(1, setup.size), setup.directory / "tools"
    machines.write(tools, hosts)
    addresses = [host.address for host in hosts]
    # Real nodes take no CPU time from the server and the browser, so the mocks get only one core.
    # Niceness would do nothing: Linux shares time equally between sessions, and each login is one.
    cores = os.sched_getaffinity(0)
    os.sched_setaffinity(0, {max(cores)})
    sshd = setup.stack.enter_context(Sshd(setup.directory / "sshd", tools, addresses, MAX_STARTUPS["raised"]))
    setup.stack.enter_context(MockCql([hosts]))
    os.sched_setaffinity(0, cores)
    server = setup.server()
    shutil.copy(sshd.client_config, server.secrets / "ssh_config")
    settings = {"seed-host": addresses[:2], "ssh-config": "ssh_config", "cql-direct": True, "stable": "200ms"}
    settings |= {"round-pause": "200ms", "jmx": "off"}
    server.admin.request("PUT", "clusters/large", {"settings": settings}).expect(201)
    return server


def many_clusters(setup: Setup) -> Server:
    """Mock clusters of six nodes. Returns when all rings are read and all nodes are probed."""
    mock = setup.stack.enter_context(MockClusters(setup.directory, setup.size, 6))
    setup.stack.enter_context(MockCql([cluster.hosts for cluster in mock.clusters]))
    server = setup.server("--rate-limit", "5000")
    for index, cluster in enumerate(mock.clusters):
        settings = mock.settings(cluster, server.home) | {"via": "cql", "cql-direct": True}
        body = {"settings": settings, "labels": {"env": ["staging", "test"][index % 2], "team": f"team-{index % 20}"}}
        server.admin.request("PUT", f"clusters/{cluster.name}?check=false", body).expect(201)

    def are_up() -> bool:
        return all(it["health"] == "UP" for it in server.admin.items("clusters?limit=1000"))

    wait_for("all clusters to be up", are_up, 120 + setup.size)
    return server
