"""Many mock clusters behind one real sshd, in a network namespace. Their nodetool is a shell script."""

import dataclasses
import shutil
from pathlib import Path

import machines
import ring
from sshd import MAX_STARTUPS, Sshd

# Runs the program of the same name in the directory of the node's cluster.
DISPATCHER = """#!/bin/sh
address=${SSH_CONNECTION% *}
address=${address##* }
exec "${0%/*}/${address%.*}/${0##*/}" "$@"
"""


@dataclasses.dataclass(frozen=True)
class MockCluster:
    name: str
    hosts: list[ring.Host]
    # The directory of its nodetool.
    tools: Path


class MockClusters(Sshd):
    # Nodes probe each other's CQL ports, in the tests' own network namespace.
    forwarding = "local"

    def __init__(self, directory: Path, count: int, nodes: int):
        tools = directory / "tools"
        self.clusters: list[MockCluster] = []
        for index in range(count):
            network = f"127.{index // 250 + 1}.{index % 250}"
            made = enumerate(ring.make_hosts(index, nodes), 1)
            hosts = [dataclasses.replace(host, address=f"{network}.{number}") for number, host in made]
            machines.write(tools / network, hosts)
            self.clusters.append(MockCluster(f"c{index:04}", hosts, tools / network))
        for name in ("nodetool", "service"):
            (tools / name).write_text(DISPATCHER)
            (tools / name).chmod(0o755)
        addresses = [host.address for cluster in self.clusters for host in cluster.hosts]
        super().__init__(directory / "sshd", tools, addresses, MAX_STARTUPS["raised"])

    def settings(self, cluster: MockCluster, home: Path) -> dict[str, object]:
        """Returns the settings with which the server in `home` reaches a cluster. The mocks have no JMX."""
        shutil.copy(self.client_config, home / "secrets" / "ssh_config")
        return {"seed-host": [host.address for host in cluster.hosts[:2]], "ssh-config": "ssh_config", "jmx": "off"}
