"""Made-up nodes whose Cassandra can be stopped and started, and machines that can be switched off."""
from __future__ import annotations

import os
import shutil
import signal
import time
import uuid
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path

import ring
from install import program
from sshd import MAX_STARTUPS, Sshd

HERE = Path(__file__).resolve().parent
SAMPLES = HERE.parent / "cassandra" / "samples" / "5.0.4" / "normal"
# What a test waits for comes within this time, in seconds.
LIMIT = 240
BOOT_ID = "/proc/sys/kernel/random/boot_id"


def until(what: str, holds: Callable[[], object]) -> None:
    end = time.monotonic() + LIMIT
    while not holds():
        assert time.monotonic() < end, f"{what} did not come about"
        time.sleep(0.1)


def write(nodetool: Path, hosts: list[ring.Host]) -> None:
    """Makes the directory of `nodetool` and `service` of all these hosts, with how each of them is."""
    ring.write(nodetool, hosts)
    for path in (HERE / "bin").iterdir():
        shutil.copy(path, nodetool)
    shutil.copy(SAMPLES / "netstats.txt", nodetool)
    (nodetool / "happened").touch()
    for host in hosts:
        node = nodetool / "nodes" / host.address
        node.mkdir(parents=True)
        (node / "generation").write_text("1795308475\n")
        # Whichever account restarts it.
        for path in (nodetool / "happened", node, node / "generation"):
            path.chmod(0o777)


def ran(node: Path) -> list[list[str]]:
    """What ran on a host: for which action, and what."""
    path = node / "ran"
    return [line.split(" ", 1) for line in path.read_text().splitlines()] if path.exists() else []


class Machine(Sshd):
    """A host of its own: its processes have a namespace, and go with it when it is switched off."""

    def __init__(self, directory: Path, nodetool: Path, address: str, accounts: Sequence[str]):
        super().__init__(directory, nodetool, [address], MAX_STARTUPS["raised"], accounts)
        self.node = nodetool / "nodes" / address
        self.boot_id = directory / "boot_id"

    def command(self) -> list[object]:
        self.boot_id.write_text(f"{uuid.uuid4()}\n")
        boots = f'mount --bind "$0" {BOOT_ID} && exec "$@"'
        apart = [program("unshare", "util-linux"), "--mount", "--pid", "--fork", "--mount-proc", "--kill-child"]
        return [*apart, "sh", "-c", boots, self.boot_id, *super().command()]

    def __exit__(self, *_: object) -> None:
        """Switches it off, without a word to anybody."""
        if self.process is None or self.process.poll() is not None:
            return
        # Its first process, with which all others end. Who waits for it ends last.
        for pid in Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children").read_text().split():
            os.kill(int(pid), signal.SIGKILL)
        self.process.wait(60)

    def leaves(self) -> bool:
        """Whether somebody has asked for its reboot."""
        return (self.node / "leaves").exists()

    def off(self) -> None:
        """Switches it off, and its Cassandra with it."""
        with (self.node.parent.parent / "happened").open("a") as happened:
            happened.write(f"down {self.node.name}\n")
        (self.node / "down").touch()
        (self.node / "leaves").unlink(missing_ok=True)
        self.__exit__()

    def on(self) -> None:
        """Switches it on again, in another boot. Nothing starts its Cassandra."""
        assert self.listen(), f"{self.node.name} does not start"


class Machines:
    """A cluster of them."""

    def __init__(self, directory: Path, hosts: list[ring.Host], machines: list[Machine]):
        self.directory, self.hosts, self.machines = directory, hosts, machines
        self.nodetool = directory / "nodetool"
        self.client_config = directory / "ssh_config"
        self.client_config.write_text("".join(machine.client_config.read_text() for machine in machines))

    def next_to_leave(self) -> Machine:
        """Waits until somebody asks a machine for its reboot."""
        until("a reboot", lambda: any(machine.leaves() for machine in self.machines))
        [machine] = [machine for machine in self.machines if machine.leaves()]
        return machine

    def hold_starts(self, holds: bool) -> None:
        """Whether every start of a Cassandra takes until this is taken back."""
        for machine in self.machines:
            held = machine.node / "held"
            held.touch() if holds else held.unlink()

    def restarts(self) -> list[int]:
        """How often each Cassandra was started."""
        return [sum(what == "cassandra start" for _, what in ran(machine.node)) for machine in self.machines]

    def most_down(self) -> int:
        """How many replicas of one range were down at the same time, at most."""
        pairs = ring.in_order(self.hosts)
        ranges = [{host.address for host in ring.replicas(pairs, at)} for at in range(len(pairs))]
        down: set[str] = set()
        most = 0
        for line in (self.nodetool / "happened").read_text().splitlines():
            what, address = line.split()
            down = down | {address} if what == "down" else down - {address}
            most = max([most, *(len(down & replicas) for replicas in ranges)])
        return most


@contextmanager
def machines(directory: Path, network: int, count: int, accounts: Sequence[str] = ()) -> Iterator[Machines]:
    """Switches on so many of 127.`network`.0.0/16, and off again at the end."""
    directory.mkdir()
    hosts = ring.make_hosts(network, count)
    write(directory / "nodetool", hosts)
    with ExitStack() as stack:
        made = [Machine(directory / host.address, directory / "nodetool", host.address, accounts) for host in hosts]
        for machine in made:
            stack.enter_context(machine)
        yield Machines(directory, hosts, made)
