"""Compares every replica with the ledger, after the clients have stopped. Only its SERIAL reads repair."""

import collections
import contextlib
import itertools
import time
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field

from tests.ledger.model import Cells, Mismatch, Outcome, Write
from tests.ledger.placement import Placement
from tests.ledger.tables import IndexedTable, Table, TransactionTable, ViewedTable
from tests.ledger.workload import Finding, Ledger
from tests.support import native

# Cassandra builds indexes, and replays the batches of views, in the background.
CATCH_UP_SECONDS = 150

Partitions = Mapping[int, Cells]


@dataclass
class Promise:
    """An operation's promise beyond the usual one, and the exceptions of which its plan has warned."""

    began: float
    # Whether all replicas of this partition must have the writes from before the operation.
    repairs: Callable[[Table, int], bool] = lambda table, partition: False
    allows_stale_read: Callable[[Finding], bool] = lambda finding: False
    accepts_loss: Callable[[Table, Write], bool] = lambda table, write: False
    catch_up_seconds: float = CATCH_UP_SECONDS


@dataclass
class Verdict:
    # The writes since the operation began, by outcome.
    outcomes: dict[str, int]
    reads: int
    writes_checked: int
    stale_reads: int = 0
    accepted_losses: int = 0
    violations: list[Finding] = field(default_factory=list)

    @property
    def writes_lost(self) -> int:
        return count_writes(self.violations)

    def __str__(self) -> str:
        outcomes = ", ".join(f"{count} {outcome}" for outcome, count in sorted(self.outcomes.items()))
        return (
            f"{outcomes}; {self.reads} reads, {self.stale_reads} stale with a warning; {self.writes_checked} writes "
            f"checked, {self.writes_lost} lost, {self.accepted_losses} lost with consent"
        )

    def require_no_violation(self) -> None:
        kinds = collections.defaultdict(list)
        for finding in self.violations:
            kinds[finding.table.name, finding.mismatch.damage, finding.where.partition(" through ")[0]].append(finding)
        lines = [f"{len(findings)} like this: {findings[0]}" for findings in kinds.values()]
        assert not lines, "\n".join([str(self), *lines])
        assert self.reads and self.outcomes.get(Outcome.ACKNOWLEDGED.value), f"the clients got no answers: {self}"


def count_writes(findings: list[Finding]) -> int:
    return len({finding.mismatch.write or finding.mismatch for finding in findings})


def compare_replicas(
    table: Table, copies: Mapping[str, Partitions], placement: Placement, promise: Promise, now: float
) -> Iterator[Finding]:
    """Requires each write on a quorum of its replicas, and on all if it was at ALL or a repair is promised."""
    for partition in range(len(table.histories)):
        replicas = sorted(placement.replicas(table, partition))
        lacking: dict[int, dict[str, Mismatch]] = collections.defaultdict(dict)
        for address in replicas:
            cells = copies[address].get(partition, {})
            for mismatch in table.compare(partition, cells, now):
                if mismatch.write is None or mismatch.write.is_at_all:
                    yield Finding(table, partition, mismatch, f"on {address}", now)
                elif table.has_whole_values:
                    lacking[mismatch.cell][address] = mismatch
            if promise.repairs(table, partition):
                for mismatch in table.compare(partition, cells, promise.began):
                    yield Finding(table, partition, mismatch, f"on {address} after its repair", now)
        for mismatches in lacking.values():
            if 2 * len(mismatches) >= len(replicas):
                yield Finding(table, partition, next(iter(mismatches.values())), f"on {' and '.join(mismatches)}", now)


def compare_table(table: Table, read: Partitions, where: str, now: float) -> Iterator[Finding]:
    for partition in range(len(table.histories)):
        for mismatch in table.compare(partition, read.get(partition, {}), now):
            yield Finding(table, partition, mismatch, where, now)


class Inspection:
    """The reads of one check."""

    def __init__(self, connections: Mapping[str, native.Connection], placement: Placement, promise: Promise) -> None:
        self.connections = connections
        self.placement = placement
        self.promise = promise
        self.now = time.time()

    def read_replica(self, table: Table, address: str, filters: tuple[str, ...]) -> Partitions:
        """Reads a node's own ranges through that node. Without the dynamic snitch, it asks no other."""
        partitions: dict[int, dict[int, int]] = collections.defaultdict(dict)
        for where in self.placement.conditions(table, address):
            for condition in filters:
                read = table.read(self.connections[address], f"{where} {condition}", native.LOCAL_ONE)
                for partition, cells in read.items():
                    assert address in self.placement.replicas(table, partition), f"wrong token for {partition}"
                    partitions[partition].update(cells)
        return partitions

    def check_replicas(self, table: Table, filters: tuple[str, ...] = ("",)) -> Iterator[Finding]:
        copies = {address: self.read_replica(table, address, filters) for address in self.placement.nodes(table)}
        return compare_replicas(table, copies, self.placement, self.promise, self.now)

    def check_merged(self, table: Table, source: str = "") -> Iterator[Finding]:
        """One replica with a deleted row is enough to revive it, once the tombstones have expired."""
        read = table.read(next(iter(self.connections.values())), "", native.ALL, source)
        return compare_table(table, read, f"in {source}" if source else "at ALL", self.now)

    def check_serially(self, table: Table) -> Iterator[Finding]:
        """Each Paxos round first repeats the partition's last commit, if a replica has missed it."""
        for partition, address in zip(range(len(table.histories)), itertools.cycle(self.connections)):
            read = table.read(self.connections[address], f"WHERE p = {partition}", native.SERIAL)
            for mismatch in table.compare(partition, read.get(partition, {}), self.now):
                yield Finding(table, partition, mismatch, f"at SERIAL through {address}", self.now)

    def check_table(self, table: Table) -> Iterator[Finding]:
        yield from self.check_replicas(table)
        if not table.repairs_on_read:
            yield from self.check_merged(table)
        if not table.has_whole_values:
            for address, connection in self.connections.items():
                read = table.read(connection, "", native.LOCAL_QUORUM)
                yield from compare_table(table, read, f"at a quorum afterwards through {address}", self.now)
        if isinstance(table, TransactionTable):
            yield from self.check_serially(table)

    def check_derived(self, table: Table) -> Iterator[Finding]:
        if isinstance(table, ViewedTable):
            yield from self.check_merged(table, table.view)
        if isinstance(table, IndexedTable):
            for column in table.indexes:
                for finding in self.check_replicas(table, (f"AND {column} = 0", f"AND {column} = 1")):
                    yield finding._replace(where=f"in the {column} index {finding.where}")

    def check_derived_eventually(self, table: Table) -> list[Finding]:
        while time.time() < self.now + self.promise.catch_up_seconds:
            with contextlib.suppress(native.CqlError):
                if not list(self.check_derived(table)):
                    return []
            time.sleep(3)
        return list(self.check_derived(table))


def remains_wrong(finding: Finding) -> bool:
    """Judges a cell again. An older write, such as one in a backup, may be due in place of one that was given up."""
    cell, found = finding.mismatch.cell, finding.mismatch.found
    mismatches = finding.table.compare(finding.partition, {} if found is None else {cell: found}, finding.time)
    return any(mismatch.cell == cell for mismatch in mismatches)


def judge(ledger: Ledger, findings: list[Finding], promise: Promise, now: float) -> Verdict:
    """Sets the exceptions apart. Later checks do not expect a write whose loss was accepted."""
    outcomes = collections.Counter(write.outcome.value for write in ledger.writes() if write.began >= promise.began)
    verdict = Verdict(dict(outcomes), ledger.read_count, sum(table.count_visible(now) for table in ledger.tables))
    accepted, stale_reads, given_up = [], set(), set()
    for table in ledger.tables:
        for write in itertools.chain.from_iterable(table.histories):
            if write.outcome is Outcome.ACKNOWLEDGED and promise.accepts_loss(table, write):
                write.outcome = Outcome.UNKNOWN
                given_up.add(write)
    for finding in [*ledger.wrong_reads, *findings]:
        if finding.mismatch.write in given_up and not remains_wrong(finding):
            accepted.append(finding)
        elif finding.mismatch.write and finding.time < now and promise.allows_stale_read(finding):
            stale_reads.add(finding.time)
        else:
            verdict.violations.append(finding)
    verdict.stale_reads, verdict.accepted_losses = len(stale_reads), count_writes(accepted)
    return verdict


def check(ledger: Ledger, placement: Placement, promise: Promise) -> Verdict:
    """Checks all writes so far, and the reads since the last check. Every replica must accept clients."""
    with contextlib.ExitStack() as stack:
        addresses = sorted({address for table in ledger.tables for address in placement.nodes(table)})
        connections = {address: stack.enter_context(ledger.connect(address)) for address in addresses}
        inspection = Inspection(connections, placement, promise)
        findings = [finding for table in ledger.tables for finding in inspection.check_table(table)]
        for table in ledger.tables:
            if not any(finding.table is table for finding in findings):
                findings += inspection.check_derived_eventually(table)
    verdict = judge(ledger, findings, promise, inspection.now)
    ledger.read_count, ledger.wrong_reads = 0, []
    for table in ledger.tables:
        table.first_open = 0
    return verdict


def check_new_replicas(ledger: Ledger, placement: Placement, addresses: list[str], before: float) -> None:
    """Requires that these nodes have all writes of their ranges from before this time."""
    for address in addresses:
        with ledger.connect(address) as connection:
            inspection = Inspection({address: connection}, placement, Promise(before))
            for table in ledger.tables:
                copy = inspection.read_replica(table, address, ("",))
                for finding in compare_table(table, copy, f"on {address}", before):
                    assert address not in placement.replicas(table, finding.partition), str(finding)
