"""A cluster of machines. It has the members of `tests/cassandra`'s `Cluster` that the load and the oracle use."""

import concurrent.futures
import contextlib
import shutil
from collections.abc import Callable
from pathlib import Path
from typing import Self

from cluster import Cluster
from shape import Shape
from sshd import make_key

from tests.machines.container import Container
from tests.machines.machine import LOGIN, Machine, Setup
from tests.machines.network import NETWORK
from tests.machines.releases import Release
from tests.machines.supplies import Supplies
from tests.support.waits import wait_for

PACKAGES = (Setup.INIT_SCRIPT, Setup.INIT_SCRIPT, Setup.UNIT)


class Machines(Cluster):
    """One machine for each of `setups`, each in a rack of its own. `with` installs and starts them."""

    def __init__(self, supplies: Supplies, url: str, directory: Path, release: Release, setups: tuple[Setup, ...]):
        self.installation = supplies
        self.shape = Shape(version=release.version, own_reads=True)
        self.repository_url = url
        self.directory = directory
        self.release = release
        # `nodes` has only the live members of the ring.
        self.machines: list[Machine] = []
        self.nodes = [self.create_machine(f"rack{n}", setup) for n, setup in enumerate(setups, start=1)]
        self.ssh_config = directory / "ssh_config"
        self.cql_access = directory / "cql-access.json"
        self.stack = contextlib.ExitStack()

    def __enter__(self) -> Self:
        self.directory.mkdir(parents=True)
        self.create_credentials()
        with contextlib.ExitStack() as stack:
            for node in self.nodes:
                stack.enter_context(node.container)
            self.each(self.install)
            self.write_ssh_config()
            self.start()
            self.stack = stack.pop_all()
        return self

    def create_credentials(self) -> None:
        self.cql_access.write_text("{}")
        make_key(self.directory / "login", "quorate test")

    def access_flags(self) -> list[str]:
        """Returns the flags with which quorate reaches the cluster."""
        return ["-F", str(self.ssh_config), "--seed-host", self.nodes[0].address]

    def create_machine(self, rack: str, setup: Setup) -> Machine:
        n = len(self.machines) + 1
        container = Container(f"node{n}", f"{NETWORK}.{n}", self.installation.image, self.directory / f"node{n}")
        self.machines.append(Machine(container, rack, setup))
        return self.machines[-1]

    def boot_spare(self, neighbour: Machine) -> Machine:
        """Returns a new machine for the neighbour's rack, with neither Java nor Cassandra."""
        spare = self.create_machine(neighbour.rack, neighbour.setup)
        self.stack.enter_context(spare.container)
        spare.set_up_system((self.directory / "login.pub").read_text(), self.repository_url)
        self.write_ssh_config()
        return spare

    def each(self, work: Callable[[Machine], object]) -> list:
        """Does something on all machines at once."""
        with concurrent.futures.ThreadPoolExecutor(len(self.nodes)) as pool:
            return list(pool.map(work, self.nodes))

    def install(self, node: Machine) -> None:
        node.set_up_system((self.directory / "login.pub").read_text(), self.repository_url)
        node.install_release(self.release, self.repository_url)
        node.configure(self.release, seed=self.nodes[0].address)

    def write_ssh_config(self) -> None:
        known_hosts = self.directory / "known_hosts"
        known_hosts.write_text("".join(f"{node} {node.host_key()}" for node in self.machines))
        self.ssh_config.write_text(
            f'User {LOGIN}\nIdentityFile "{self.directory}/login"\nIdentitiesOnly yes\n'
            f'UserKnownHostsFile "{known_hosts}"\nStrictHostKeyChecking yes\n'
        )

    def start(self) -> None:
        """Starts the seed first, because the others learn the ring from it."""
        seed, *others = self.nodes
        seed.service("start")
        self.wait_serving([seed])
        for node in others:
            node.service("start")
        self.wait_up()

    def wait_serving(self, nodes: list[Machine], timeout: float = 300) -> None:
        # An init script returns before the server's process exists.
        for node in nodes:
            wait_for(f"the server of {node}; see {node.container.directory}", node.pid, 60)
        super().wait_serving(nodes, timeout)

    def restore(self) -> None:
        for node in self.nodes:
            if not node.serves():
                # `start` does nothing if the JVM behind an init script has died.
                node.service("restart")
        self.wait_up()

    def down(self) -> None:
        """Switches the machines off. Of their files, the logs, the configuration and quorate's own stay."""
        self.stack.close()
        for node in self.machines:
            for name in ("usr", "opt", "var/lib", "var/cache"):
                shutil.rmtree(node.container.directory / "changes" / name, ignore_errors=True)
