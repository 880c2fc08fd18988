"""The operations that change the ring."""

import shutil
import time

from node import Node
from quorate import Running

from tests.ledger.checker import Promise, check_new_replicas
from tests.ledger.console import advised_commands
from tests.ledger.fault_cluster import BALLAST
from tests.ledger.operation import ACCEPT_LOSS, REPORT_STALLS, Moment, Operation
from tests.ledger.placement import Placement

PAUSE = "Not marking nodes down due to local pause"


def host_flags(hosts: list[Node]) -> list[str]:
    return [word for host in hosts for word in ("--new-host", f"{host} dc={host.data_center} rack={host.rack}")]


class Joining(Operation):
    def add_hosts(self, count: int) -> list[str]:
        self.managed = self.joining = [self.bed.new_host() for _ in range(count)]
        self.mover = self.joining[0]
        return [*host_flags(self.joining), *REPORT_STALLS]

    def on_stall(self) -> None:
        [host for host in self.joining if host.pid()][-1].service("stop")

    def on_failure(self, run: Running, words: list[str]) -> list[str] | None:
        if run.matching("stop Cassandra on this host, then retry"):
            self.on_stall()
        return None


class Grow(Joining):
    sizes = (3,)
    moments = (Moment.ANNOUNCE, Moment.STREAM, Moment.SESSION_END)
    has_read_logs_again = False

    def prepare(self) -> list[str]:
        return ["grow", *self.add_hosts(1), "--settle", "0s"]

    def on_failure(self, run: Running, words: list[str]) -> list[str] | None:
        if not (advice := run.matching("add the host again")):
            return None
        commands = advised_commands(advice[:1])
        # If a member's log gave no answer, the other steps apply only after a failed retry.
        if commands[0][0] == "continue":
            retry = commands.pop(0)
            if not self.has_read_logs_again:
                self.has_read_logs_again = True
                return retry
        for command in commands:
            self.bed.console.finish(command)
        return words

    def promise(self, before: Placement | None, plan: str, began: float) -> Promise:
        """Cassandra lets a node finish its join and answer reads, although it was dropped and has missed writes."""
        promise, ended = super().promise(before, plan, began), time.time()
        was_dropped = any(node.count_logged(f"FatClient /{self.mover}:") for node in self.bed.nodes)
        if was_dropped and self.mover.count_logged(PAUSE):
            promise.allows_stale_read = lambda finding: began < finding.time < ended
        return promise

    def after_cancel(self, words: list[str]) -> list[str]:
        self.bed.console.succeed("repair", "--node", self.mover.address)
        for record in self.mover.directory.glob("home/.quorate-join*"):
            shutil.rmtree(record)
        self.bed.console.succeed("seeds")
        return ["cleanup"]


class Shrink(Operation):
    sizes = (4,)
    moments = (Moment.ANNOUNCE, Moment.STREAM, Moment.SESSION_END)

    def candidates(self) -> list[Node]:
        """Returns the nodes with the largest partition, whose session ends long after the others."""
        addresses = self.bed.nodes[0].tell("getendpoints", *BALLAST.split("."), "0").split()
        return [node for node in self.bed.nodes if node.address in addresses]

    def prepare(self) -> list[str]:
        self.mover, self.leaving = self.target, [self.target]
        # An SSTable with one receiver is sent in pieces so large that all sessions end together.
        self.target.tell("compact", *BALLAST.split("."))
        return ["shrink", "--node", self.target.address, "--yes-through", "leave", *REPORT_STALLS]

    def on_stall(self) -> None:
        self.target.service("restart")

    def on_failure(self, run: Running, words: list[str]) -> None:
        """Writes much before the retry, which must stream also the ranges that it has sent already."""
        if not self.has_left():
            self.bed.cluster.wait_serving(self.bed.nodes)
            self.bed.ledger.write_burst()

    def has_left(self) -> bool:
        return bool(self.target.count_logged("Announcing that I have left"))

    def abort(self) -> None:
        if not self.has_left():
            self.target.kill()
            self.target.service("start")
            self.bed.cluster.wait_up()

    def after_cancel(self, words: list[str]) -> list[str]:
        if self.has_left():
            return super().after_cancel(words)
        self.bed.console.succeed("cleanup", "--stable", "0s")
        return words


class Replace(Joining):
    loses_data = True
    moments = (Moment.ANNOUNCE, Moment.STREAM, Moment.SESSION_END, Moment.REPAIR)

    def prepare(self) -> list[str]:
        self.bed.lose(self.target)
        self.emptied = [self.target]
        return ["replace", "--node", self.target.address, *self.add_hosts(1), *ACCEPT_LOSS, "--yes-through", "join"]


class ReplaceWithOwnFiles(Replace):
    """The new host has its configuration already, as from Puppet."""

    def add_hosts(self, count: int) -> list[str]:
        self.mover = self.bed.cluster.add_spare(self.target)
        self.managed = self.joining = [self.mover]
        return [*host_flags(self.joining), "--keep-config", *REPORT_STALLS]


class ReplaceInPlace(Replace):
    moments = (Moment.STREAM, Moment.SESSION_END, Moment.REPAIR)

    def add_hosts(self, count: int) -> list[str]:
        self.managed = self.joining = [self.target]
        self.mover = self.target
        return [*REPORT_STALLS]


class ReplaceAll(Joining):
    """Replaces two nodes, so that the second streams from the first."""

    loses_data = True
    moments = (Moment.ANNOUNCE, Moment.STREAM, Moment.SESSION_END)

    def prepare(self) -> list[str]:
        others = [node for node in self.bed.nodes if node is not self.target]
        self.emptied = self.leaving = [self.target, others.pop()]
        kept = [word for node in others for word in ("--except", node.address)]
        return ["replace", "--all", *kept, *self.add_hosts(2), *ACCEPT_LOSS, "--yes-through", "join-1"]


class RemoveNode(Operation):
    loses_data = True
    sizes = (4,)
    moments = (Moment.ANNOUNCE, Moment.STREAM, Moment.REPAIR)

    def prepare(self) -> list[str]:
        self.bed.lose(self.target)
        self.emptied = [self.target]
        return ["remove-node", "--node", self.target.address, *ACCEPT_LOSS, "--yes-through", "remove", *REPORT_STALLS]

    def on_stall(self) -> None:
        for node in self.bed.nodes:
            if "Removing token" in node.tell("removenode", "status"):
                node.tell("removenode", "force")


class MoveDataCenter(Operation):
    sizes = (3,)
    moments = (Moment.REBUILD, Moment.REPAIR, Moment.LEAVE)
    repairs_all = True

    def prepare(self) -> list[str]:
        self.began, name = time.time(), f"dc{len(self.bed.cluster.all_nodes)}"
        self.joining, self.leaving = [self.bed.new_host(name) for _ in range(3)], list(self.bed.nodes)
        flags = ["--num-tokens", "4", "--clients-are-local", "--quiet-time", "1s", *REPORT_STALLS]
        return ["move-dc", "--from", self.bed.data_center, *host_flags(self.joining), *flags]

    def on_pause(self, run: Running) -> None:
        """Moves the clients. A local quorum there need not have the last writes until the final repair."""
        bed = self.bed
        if bed.data_center != self.joining[0].data_center:
            bed.ledger.stop()
            check_new_replicas(bed.ledger, bed.placement(), [node.address for node in self.joining], self.began)
            bed.data_center = self.joining[0].data_center
            bed.ledger.use_only_new_partitions()
            bed.ledger.start()
