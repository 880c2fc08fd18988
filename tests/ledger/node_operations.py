"""The operations that leave the ring as it is."""

from quorate import Running

from tests.ledger.operation import ACCEPT_LOSS, REPORT_STALLS, Moment, Operation
from tests.ledger.tables import KEYSPACE, Table


class Restart(Operation):
    moments = (Moment.DRAIN, Moment.START)

    def prepare(self) -> list[str]:
        self.managed = self.bed.nodes
        return ["restart"]

    def on_unseen_process(self) -> None:
        for node in self.bed.nodes:
            node.service("start")

    def after_cancel(self, words: list[str]) -> list[str]:
        return words


class Upgrade(Restart):
    def prepare(self) -> list[str]:
        self.managed = self.bed.nodes
        (version,) = self.bed.cluster.shape.upgrades
        script = self.bed.file("install.sh", '#!/bin/sh\nexec install-cassandra "$VERSION"')
        # The nodes run 4.1 on Java 17, which it does not support.
        words = ["upgrade", "--to", version, "--install-script", str(script), "--any-java"]
        # On a machine with several servers, quorate may not see that this one has died.
        return [*words, "--roll-back-after", "90s"]

    def on_failure(self, run: Running, words: list[str]) -> list[str] | None:
        return words if run.matching("rolled back and healthy: .* start a new job") else None


class Repair(Operation):
    moments = (Moment.REPAIR, Moment.SESSION_END)
    repairs_all = True

    def prepare(self) -> list[str]:
        return ["repair"]

    def after_cancel(self, words: list[str]) -> list[str]:
        return words


class ScrubByDeleting(Operation):
    loses_data = True
    moments = (Moment.DRAIN, Moment.START, Moment.REPAIR)

    def prepare(self) -> list[str]:
        self.mover, self.managed, self.emptied = self.target, [self.target], [self.target]
        self.table_name = self.dice.choice(["rows", "counters", "indexed"])
        table = ["--keyspace-name", KEYSPACE, "--table", self.table_name, "--all-sstables"]
        return ["scrub", "--mode", "delete", "--host", self.target.address, *table, "--yes-through", "delete"]

    def affects(self, table: Table) -> bool:
        return table.name == f"{KEYSPACE}.{self.table_name}"


class ScrubByReplacing(Operation):
    loses_data = True
    moments = (Moment.DRAIN, Moment.STREAM, Moment.REPAIR)

    def prepare(self) -> list[str]:
        self.mover, self.managed, self.emptied = self.target, [self.target], [self.target]
        consent = [*ACCEPT_LOSS, "--yes-through", "replace"]
        return ["scrub", "--mode", "replace", "--node", self.target.address, *consent, *REPORT_STALLS]

    def on_stall(self) -> None:
        self.target.service("stop")
