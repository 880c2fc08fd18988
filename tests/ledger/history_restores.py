"""The restores that follow a history. Each does what a refusal says, and excuses only what its job has warned of."""

import dataclasses
import math
import random
import re
import time
from collections.abc import Sequence
from typing import NamedTuple

from quorate import Running
from scenarios import say

from tests.ledger import checker, restore_operations
from tests.ledger.console import advised_commands, closing_lines
from tests.ledger.fault_cluster import allow_many_streams
from tests.ledger.model import Outcome, Write, merge
from tests.ledger.operation import Operation
from tests.ledger.restore_operations import HAS_FINDINGS, KEYSPACES, printed_truncations
from tests.ledger.tables import ShortGraceTable, Table, TransactionTable, ViewedTable, keyspace_with
from tests.ledger.testbed import Testbed, new_testbed, schema_version
from tests.ledger.trial import Trial
from tests.ledger.views import create_view, drop_view
from tests.support import native

QUICK = ("--stable", "0s")
QUICK_REPAIR = ("--segments", "1", "--intensity", "1")
# No replica of a view is down during a write, so no batch waits for its replay.
CATCH_UP_SECONDS = 20


class Backup(NamedTuple):
    tag: str
    time: float
    outcomes: dict[Write, Outcome]


def store_flags(bed: Testbed) -> list[str]:
    directory = bed.cluster.directory / "store"
    directory.mkdir(exist_ok=True)
    return ["--store", f"file://{directory}"]


def table_flags(names: Sequence[str]) -> list[str]:
    return [word for name in names for word in ("--table", name)]


def back_up(bed: Testbed, names: Sequence[str] = ()) -> Backup:
    """No client writes meanwhile, so the backup's writes are known exactly."""
    earlier = bed.console.jobs()
    bed.console.succeed("backup", *table_flags(names), "--bandwidth", "off", "--transfers", "4", *QUICK)
    (job,) = bed.console.jobs() - earlier
    return Backup(f"backup-{job.name}", time.time(), {write: write.outcome for write in bed.ledger.writes()})


def forget(bed: Testbed, names: Sequence[str]) -> None:
    """Records that these keyspaces or tables were emptied."""
    bed.ledger.roll_back(tuple(names), -math.inf, -math.inf)


def require_right_rows(bed: Testbed, promise: checker.Promise) -> None:
    """Checks the rows, and again after the clients have gone on with their old partitions."""
    placement = bed.placement()
    verdict = checker.check(bed.ledger, placement, promise)
    with_consent = verdict.accepted_losses
    if not verdict.violations:
        promise = checker.Promise(time.time(), catch_up_seconds=CATCH_UP_SECONDS)
        bed.ledger.fill(20)
        bed.ledger.read(20)
        verdict = checker.check(bed.ledger, placement, promise)
    verdict.accepted_losses = with_consent
    say(str(verdict))
    verdict.require_no_violation()


class Restore(Operation):
    """Merges a backup with the live rows."""

    flags: tuple[str, ...] = ()
    # The replicas that a change of the replication leaves of three.
    lowered_factor = 2

    def __init__(self, bed: Testbed, dice: random.Random, names: Sequence[str] = KEYSPACES) -> None:
        super().__init__(bed, dice)
        self.names = names
        self.tables = [table for table in bed.ledger.tables if {table.keyspace, table.name} & set(names)]
        self.lines: list[str] = []
        self.failed_steps: list[str] = []
        self.began = math.inf

    def run(self, backup: Backup) -> None:
        self.backup, self.began = backup, time.time()
        self.finish(self.prepare())
        self.record()
        if self.has_said("drop it, retry|create it anew"):
            create_view(self.bed)

    def prepare(self) -> list[str]:
        return ["restore", *self.flags, "--tag", self.backup.tag, *table_flags(self.names)]

    def finish(self, words: list[str]) -> None:
        """Runs the job to its end, and then the repair or cleanup that it advises."""
        console, trial = self.bed.console, Trial(self.bed, self, None, None)
        self.unchanged = self.state()
        next_steps = trial.finish_job([*words, *QUICK])
        self.lines += console.current.lines
        trial.wait_for_members()
        for step in next_steps:
            run = console.run([*step, *QUICK, *(QUICK_REPAIR if step[0] == "repair" else ())])
            if run.process.returncode:
                self.failed_steps.append(run.tail())

    def follows(self, words: list[str]) -> bool:
        return words[0] in ("repair", "cleanup")

    def record(self) -> None:
        """Tells the ledger what the restore has done."""
        for table in self.tables:
            for history in table.histories:
                merge(history, self.backup.outcomes)

    def state(self) -> object:
        """Returns all that a refusal must leave alone."""
        state: list[object] = []
        for node in self.bed.nodes:
            with self.bed.ledger.connect(node.address) as connection:
                state += [schema_version(node), connection.execute("SELECT JSON truncated_at FROM system.local")]
        with self.bed.ledger.connect(self.bed.nodes[0].address) as connection:
            return [*state, *(table.read(connection, "", native.ALL) for table in self.bed.ledger.tables)]

    def has_said(self, pattern: str) -> bool:
        return any(re.search(pattern, line) for line in self.lines)

    def on_pause(self, run: Running) -> None:
        self.lines += run.lines
        assert self.state() == self.unchanged, f"the job has changed data before its question: {run.tail()}"
        if names := self.empty_tables(run):
            forget(self.bed, names)
            self.unchanged = self.state()

    def empty_tables(self, run: Running) -> Sequence[str]:
        """Empties the keyspaces or tables that the operator empties before the load, and returns their names."""
        return []

    def on_failure(self, run: Running, words: list[str]) -> list[str] | None:
        self.lines += run.lines
        assert self.state() == self.unchanged, f"the job has failed after a change: {run.tail()}"
        commands = advised_commands(closing_lines(run.lines))
        if stream := next((command for command in commands if "--stream" in command), None):
            return [*stream, *QUICK]
        if run.matching("drop it, retry"):
            drop_view(self.bed)
            self.unchanged = self.state()
        if setting := next((command for command in commands if command[0] == "set"), None):
            self.bed.console.succeed(*setting)
        elif flags := re.findall(r"\badd (--[\w-]+)", "\n".join(self.lines)):
            return [*words, *dict.fromkeys(flags)]
        return None

    def accepts_loss(self, table: Table, write: Write) -> bool:
        """Gives up a delete whose tombstone may be purged, if the job has warned of that."""
        if not isinstance(table, ShortGraceTable) or write.cells[0] is not None:
            return False
        if write.began > self.backup.time:
            return self.has_said(rf"longer ago than gc_grace_seconds.*{table.name}.*come back")
        return self.has_said(rf"needed a cleanup.*{table.name}.*come back")

    def repairs(self, table: Table, partition: int) -> bool:
        return False

    def check(self) -> None:
        promise = checker.Promise(self.began, self.repairs, catch_up_seconds=CATCH_UP_SECONDS)
        promise.accepts_loss = self.accepts_loss
        require_right_rows(self.bed, promise)
        assert not self.failed_steps, f"an advised command fails: {self.failed_steps}"


class Merge(Restore):
    # With two replicas, one of them would still have each write.
    lowered_factor = 1

    def empty_tables(self, run: Running) -> Sequence[str]:
        """Leaves out some tables, so that their rows meet those of the backup."""
        kept = {self.bed.ledger.table(kind).name for kind in (Table, ViewedTable, ShortGraceTable)}
        statements = {name: statement for name, statement in printed_truncations(run).items() if name not in kept}
        self.bed.execute(*statements.values())
        return list(statements)


class Stream(Restore):
    flags = ("--stream",)


class RollBack(Restore):
    flags = ("--roll-back", "--quiet-time", "1s", *QUICK_REPAIR)

    def empty_tables(self, run: Running) -> Sequence[str]:
        """After a change of the ring, the job leaves this and the safety snapshot to the operator."""
        if not self.has_said("TRUNCATE each table"):
            return []
        snapshot = next(words for words in advised_commands(self.lines) if words[0] == "snapshot")
        self.bed.console.succeed(*snapshot, *QUICK)
        for table in self.tables:
            if self.has_said(rf"do not truncate .*{table.name}.*drop it"):
                self.bed.execute(f"DROP TABLE {table.name}", *table.schema())
            else:
                self.bed.execute(f"TRUNCATE {table.name}")
        return self.names

    def record(self) -> None:
        forget(self.bed, self.names)
        super().record()

    def accepts_loss(self, table: Table, write: Write) -> bool:
        return write.began < self.backup.time and super().accepts_loss(table, write)


class NeedsAnotherCluster(Exception):
    """The job was refused, and its way forward leaves this cluster."""


class Copy(Restore):
    """Restores each table that a history changes with `--as`. The live tables must stay as they are."""

    def run(self, backup: Backup) -> None:
        self.backup, self.began, self.needs_another_cluster = backup, time.time(), False
        try:
            for table in map(self.bed.ledger.table, (ViewedTable, TransactionTable, ShortGraceTable)):
                copy = self.saved_part(table, f"{table.name}_copy")
                self.finish(["restore", "--tag", backup.tag, "--table", table.name, "--as", copy.name])
                self.bed.ledger.tables.append(copy)
        except NeedsAnotherCluster:
            self.needs_another_cluster = True

    def saved_part(self, table: Table, name: str) -> Table:
        """Returns a table with the writes that the backup has of this one, and without its view."""
        copy = (Table if isinstance(table, ViewedTable) else type(table))(name.partition(".")[2])
        saved = self.backup.outcomes
        copy.histories = [
            [dataclasses.replace(write, outcome=saved[write]) for write in history if write in saved]
            for history in table.histories
        ]
        return copy

    def on_failure(self, run: Running, words: list[str]) -> list[str] | None:
        words = super().on_failure(run, words)
        if run.matching("--stream into another cluster"):
            raise NeedsAnotherCluster
        return words

    def accepts_loss(self, table: Table, write: Write) -> bool:
        return write.began < self.backup.time and super().accepts_loss(table, write)

    def check(self) -> None:
        super().check()
        if self.needs_another_cluster:
            self.check_in_another_cluster(self.bed.ledger.table(Table))

    def check_in_another_cluster(self, table: Table) -> None:
        bed = self.bed
        while bed.nodes:
            bed.nodes.pop().kill()
        with new_testbed(bed.cluster.installation, 1, bed.seed, is_empty=True) as other:
            create = f"CREATE {keyspace_with(table.keyspace, other.data_center, 1)}"
            other.start_over([self.saved_part(table, table.name)], [create])
            flags = [*store_flags(bed), "--tag", self.backup.tag, "--table", table.name, *QUICK]
            other.console.finish(["restore", "--stream", *flags])
            require_right_rows(other, checker.Promise(self.began))


class RestoreNode(Restore, restore_operations.RestoreNode):
    def prepare(self) -> list[str]:
        self.placement = self.bed.placement()
        allow_many_streams(self.target)
        return [*self.lose_target(["--tag", self.backup.tag]), *QUICK_REPAIR]

    def state(self) -> object:
        return self.target.pid(), [self.target.sstables(keyspace) for keyspace in KEYSPACES]

    def is_only_replica(self, table: Table, partition: int) -> bool:
        return self.placement.replicas(table, partition) == {self.target.address}

    def record(self) -> None:
        """Truncated rows may be back only where no other replica could refill the node."""
        for table in self.tables:
            for partition, history in enumerate(table.histories):
                if self.is_only_replica(table, partition) and self.has_said(rf"{table.name}\b.*truncated.*come back"):
                    merge(history, self.backup.outcomes)

    def accepts_loss(self, table: Table, write: Write) -> bool:
        is_warned = self.has_said(rf"only replica of its rows in .*\b{table.keyspace}\b")
        is_alone = is_warned and self.is_only_replica(table, write.partition)
        return write.began > self.backup.time and (is_alone or super().accepts_loss(table, write))

    def repairs(self, table: Table, partition: int) -> bool:
        return self.target.address in self.placement.replicas(table, partition)


class RestoreCluster(Restore, restore_operations.RestoreCluster):
    def prepare(self) -> list[str]:
        return self.lose_cluster(["--tag", self.backup.tag, *store_flags(self.bed)])

    def is_finished(self, run: Running) -> bool:
        """The job's only finding may be a view that it could not restore."""
        if run.process.returncode == HAS_FINDINGS:
            return bool(run.matching(f"{self.bed.ledger.table(ViewedTable).view}.*create it anew"))
        return super().is_finished(run)

    def state(self) -> object:
        return [(host.pid(), host.sstables("system")) for host in self.joining]

    def record(self) -> None:
        forget(self.bed, self.names)
        super().record()
