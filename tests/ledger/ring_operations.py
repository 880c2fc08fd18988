"""The operations that change the ring."""

from __future__ import annotations

from node import Node
from quorate import Running

from tests.ledger.operation import ACCEPT_LOSS, REPORT_STALLS, Moment, Operation


def host_flags(hosts: list[Node]) -> list[str]:
    return [word for host in hosts for word in ("--new-host", f"{host} dc={host.data_center} rack={host.rack}")]


class Joining(Operation):
    def add_hosts(self, count: int) -> list[str]:
        self.managed = self.joining = [self.bed.new_host() for _ in range(count)]
        self.mover = self.joining[0]
        return [*host_flags(self.joining), *REPORT_STALLS]

    def on_stall(self) -> None:
        [host for host in self.joining if host.pid()][-1].service("stop")


class Grow(Joining):
    sizes = (3,)
    moments = (Moment.ANNOUNCE, Moment.STREAM, Moment.SESSION_END)

    def prepare(self) -> list[str]:
        return ["grow", *self.add_hosts(1), "--settle", "0s"]

    def after_cancel(self, words: list[str]) -> list[str]:
        self.bed.cluster.wait_serving(self.joining)
        self.bed.console.succeed("repair", "--node", self.mover.address)
        self.bed.console.succeed("seeds")
        return ["cleanup"]


class Shrink(Operation):
    sizes = (4,)
    moments = (Moment.ANNOUNCE, Moment.STREAM, Moment.SESSION_END)

    def prepare(self) -> list[str]:
        self.mover, self.leaving = self.target, [self.target]
        return ["shrink", "--node", self.target.address, "--yes-through", "leave", *REPORT_STALLS]

    def on_stall(self) -> None:
        self.target.service("restart")

    def after_cancel(self, words: list[str]) -> list[str]:
        self.target.service("restart")
        self.bed.cluster.wait_up()
        self.bed.console.succeed("cleanup", "--stable", "0s")
        return words


class Replace(Joining):
    loses_data = True
    moments = (Moment.ANNOUNCE, Moment.STREAM, Moment.SESSION_END, Moment.REPAIR)

    def prepare(self) -> list[str]:
        self.bed.lose(self.target)
        self.emptied = [self.target]
        return ["replace", "--node", self.target.address, *self.add_hosts(1), *ACCEPT_LOSS, "--yes-through", "join"]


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
        name = f"dc{len(self.bed.cluster.all_nodes)}"
        self.joining, self.leaving = [self.bed.new_host(name) for _ in range(3)], list(self.bed.nodes)
        flags = ["--num-tokens", "4", "--clients-are-local", "--quiet-time", "1s", *REPORT_STALLS]
        return ["move-dc", "--from", self.bed.data_center, *host_flags(self.joining), *flags]

    def on_pause(self, run: Running) -> None:
        """Moves the clients. A local quorum there need not have the last writes until the final repair."""
        bed = self.bed
        if bed.data_center != self.joining[0].data_center:
            bed.ledger.stop()
            bed.data_center = self.joining[0].data_center
            bed.ledger.use_only_new_partitions()
            bed.ledger.start()
