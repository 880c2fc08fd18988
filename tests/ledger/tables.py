"""The kinds of data: each table's schema, its next write, and how its rows become cells."""

import random
from collections.abc import Iterator
from typing import Any, NamedTuple

from tests.ledger.model import Cells, Mismatch, Outcome, Write, compare_cells, compare_counter, latest_due
from tests.support import native

KEYSPACE, SINGLE_KEYSPACE = "ledger", "ledger_single"
# No other replica answers for a node, and no read repairs what it finds.
OPTIONS = "WITH speculative_retry = 'NONE' AND read_repair = 'NONE'"
CELLS = range(6)
GRACE_SECONDS = 600


class Change(NamedTuple):
    statement: str
    cells: dict[int, int | None]
    level: int = native.LOCAL_QUORUM


class Table:
    """Inserts, overwrites, and deletes of rows, ranges and partitions."""

    columns = "p int, c int, v bigint, PRIMARY KEY (p, c)"
    key_column = "p"
    selection = "p, c, v"
    # The chance that a write begins a new partition. Most cells are then never overwritten.
    growth = 0.3
    # The table's writes, as a share of those of a plain table.
    pace = 1.0
    repairs_on_read = False
    # Whether a single replica shows that it has a given write.
    has_whole_values = True

    def __init__(self, name: str, keyspace: str = KEYSPACE) -> None:
        self.keyspace = keyspace
        self.name = f"{keyspace}.{name}"
        # The writes of each partition; the index is its key.
        self.histories: list[list[Write]] = []
        # Clients leave the partitions before this one alone.
        self.first_open = 0

    def schema(self) -> list[str]:
        return [f"CREATE TABLE {self.name} ({self.columns}) {OPTIONS}"]

    def key_bytes(self, partition: int) -> bytes:
        return partition.to_bytes(4, "big")

    def choose_partition(self, dice: random.Random) -> int | None:
        """Returns an open partition, often a recent one."""
        partitions = range(self.first_open, len(self.histories))
        return dice.choice(partitions[-10:] if dice.random() < 0.5 else partitions) if partitions else None

    def change(self, partition: int, stamp: int, dice: random.Random) -> Change | None:
        """Returns the next write, or `None` if the partition takes no more. `stamp` is its value and timestamp."""
        delete, row = f"DELETE FROM {self.name} USING TIMESTAMP {stamp} WHERE p = {partition}", dice.choice(CELLS)
        roll = dice.random() if self.histories[partition] else 1
        if roll < 0.15:
            return Change(f"{delete} AND c = {row}", {row: None})
        if roll < 0.25:
            return Change(f"{delete} AND c >= {row} AND c < {row + 3}", dict.fromkeys(CELLS[row : row + 3]))
        if roll < 0.3:
            return Change(delete, dict.fromkeys(CELLS))
        return self.insert(partition, row, stamp)

    def insert(self, partition: int, row: int, stamp: int) -> Change:
        values = self.values(partition, row, stamp)
        listed = f"({', '.join(values)}) VALUES {tuple(values.values())}"
        return Change(f"INSERT INTO {self.name} {listed} USING TIMESTAMP {stamp}", {row: stamp})

    def values(self, partition: int, row: int, stamp: int) -> dict[str, int]:
        return {"p": partition, "c": row, "v": stamp}

    def is_refusal(self, error: native.CqlError) -> bool:
        """Returns whether this error proves that no replica has the write."""
        return error.code == native.UNAVAILABLE

    def rejected_for(self, partition: int, answer: list[list[bytes | None]]) -> Cells | None:
        """Returns the cells that an answer shows, if it says that a condition has failed."""
        return None

    def cells(self, row: dict[str, Any]) -> Iterator[tuple[int, int, int]]:
        """Yields the partition, cell and value of each cell in a row."""
        yield row["p"], row["c"], row["v"]

    def read(self, connection: native.Connection, where: str, level: int, source: str = "") -> dict[int, Cells]:
        partitions: dict[int, dict[int, int]] = {}
        for row in connection.execute(f"SELECT JSON {self.selection} FROM {source or self.name} {where}", level):
            for partition, cell, value in self.cells(row):
                partitions.setdefault(partition, {})[cell] = value
        return partitions

    def compare(self, partition: int, read: Cells, time: float) -> Iterator[Mismatch]:
        return compare_cells(list(self.histories[partition]), read, time)

    def count_visible(self, time: float) -> int:
        """Counts the acknowledged writes that no other has replaced."""
        return sum(len(set(latest_due(history, time).values())) for history in self.histories)


class UnanimousTable(Table):
    """Rows that are written at ALL. They show a single replica that an operation has left without a write."""

    def change(self, partition: int, stamp: int, dice: random.Random) -> Change:
        return super().change(partition, stamp, dice)._replace(level=native.ALL)


class IndexedTable(Table):
    """Rows with a secondary index, and from 5.0 with SAI. An indexed column has the parity of the value."""

    columns = "p int, c int, v bigint, secondary int, sai int, PRIMARY KEY (p, c)"

    def __init__(self, name: str, has_sai: bool) -> None:
        super().__init__(name)
        self.indexes = {"secondary": ""} | ({"sai": "USING 'sai'"} if has_sai else {})

    def schema(self) -> list[str]:
        indexes = (f"CREATE INDEX ON {self.name} ({column}) {kind}" for column, kind in self.indexes.items())
        return [*super().schema(), *indexes]

    def values(self, partition: int, row: int, stamp: int) -> dict[str, int]:
        return super().values(partition, row, stamp) | dict.fromkeys(self.indexes, stamp % 2)


class ViewedTable(Table):
    """Rows with a materialized view, which has them on other replicas."""

    pace = 0.5

    @property
    def view(self) -> str:
        return f"{self.name}_by_cell"

    def schema(self) -> list[str]:
        query = f"SELECT * FROM {self.name} WHERE p IS NOT NULL AND c IS NOT NULL"
        return [*super().schema(), f"CREATE MATERIALIZED VIEW {self.view} AS {query} PRIMARY KEY ((c, p)) {OPTIONS}"]


class MapTable(Table):
    """A collection whose elements are set and deleted, and which is replaced as a whole."""

    columns = "p int PRIMARY KEY, m map<int, bigint>"
    selection = "p, m"

    def change(self, partition: int, stamp: int, dice: random.Random) -> Change:
        key = dice.choice(CELLS)
        assignments = [
            (f"m[{key}] = {stamp}", {key: stamp}),
            (f"m = m - {{{key}}}", {key: None}),
            (f"m = {{{key}: {stamp}}}", dict.fromkeys(CELLS) | {key: stamp}),
        ]
        ((assignment, cells),) = dice.choices(assignments, weights=(7, 2, 1))
        return Change(f"UPDATE {self.name} USING TIMESTAMP {stamp} SET {assignment} WHERE p = {partition}", cells)

    def cells(self, row: dict[str, Any]) -> Iterator[tuple[int, int, int]]:
        return ((row["p"], int(key), value) for key, value in (row["m"] or {}).items())


class ValueTable(Table):
    """The base of tables with one cell in each partition."""

    columns = "p int PRIMARY KEY, v bigint"
    selection = "p, v"

    def cells(self, row: dict[str, Any]) -> Iterator[tuple[int, int, int]]:
        yield row["p"], 0, row["v"]


class CounterTable(ValueTable):
    columns = "p int PRIMARY KEY, v counter"
    growth = 0.05
    has_whole_values = False

    def change(self, partition: int, stamp: int, dice: random.Random) -> Change | None:
        # Each increment with an unknown outcome could hide a lost one.
        if any(write.outcome is Outcome.UNKNOWN for write in self.histories[partition]):
            return None
        return Change(f"UPDATE {self.name} SET v = v + 1 WHERE p = {partition}", {0: 1})

    def compare(self, partition: int, read: Cells, time: float) -> Iterator[Mismatch]:
        return compare_counter(list(self.histories[partition]), read, time)

    def count_visible(self, time: float) -> int:
        return sum(write.is_due(time) for history in self.histories for write in history)


class TransactionTable(ValueTable):
    """Lightweight transactions, each on the condition of the value that the client knows."""

    pace = 0.5

    def __init__(self, name: str) -> None:
        super().__init__(name)
        # What a failed condition has shown, for the next write.
        self.shown: dict[int, int | None] = {}

    def change(self, partition: int, stamp: int, dice: random.Random) -> Change:
        values = [write.cells[0] for write in self.histories[partition] if write.outcome is Outcome.ACKNOWLEDGED]
        known = self.shown.pop(partition, values[-1] if values else None)
        return Change(f"UPDATE {self.name} SET v = {stamp} WHERE p = {partition} IF v = {known or 'null'}", {0: stamp})

    def is_refusal(self, error: native.CqlError) -> bool:
        # Paxos also counts the live replicas between its rounds.
        return False

    def rejected_for(self, partition: int, answer: list[list[bytes | None]]) -> Cells | None:
        ((applied, *present),) = answer
        if applied == b"\1":
            return None
        cells = {0: int.from_bytes(present[0], "big")} if any(present) else {}
        self.shown[partition] = cells.get(0)
        return cells


def is_only_created(history: list[Write]) -> bool:
    return [write.outcome for write in history if write.outcome is not Outcome.REFUSED] == [Outcome.ACKNOWLEDGED]


class ShortGraceTable(Table):
    """Rows whose tombstones expire during the tests.

    Cassandra itself revives a row if a replica misses its delete for that long. So deletes use ALL, and no row
    is overwritten.
    """

    growth = 0.5

    def schema(self) -> list[str]:
        return [f"{create} AND gc_grace_seconds = {GRACE_SECONDS}" for create in super().schema()]

    def change(self, partition: int, stamp: int, dice: random.Random) -> Change | None:
        if not self.histories[partition]:
            return self.insert(partition, 0, stamp)
        delete = f"DELETE FROM {self.name} USING TIMESTAMP {stamp} WHERE p = {partition} AND c = 0"
        return Change(delete, {0: None}, native.ALL) if is_only_created(self.histories[partition]) else None


class RoleTable(Table):
    """Roles, of which some are dropped again."""

    key_column = selection = "role"
    growth = 0.7
    pace = 0.1
    repairs_on_read = True
    PREFIX = "role_"

    def __init__(self) -> None:
        super().__init__("roles", "system_auth")

    def schema(self) -> list[str]:
        return []

    def key_bytes(self, partition: int) -> bytes:
        return f"{self.PREFIX}{partition}".encode()

    def change(self, partition: int, stamp: int, dice: random.Random) -> Change | None:
        if not self.histories[partition]:
            return Change(f"CREATE ROLE {self.PREFIX}{partition}", {0: 1})
        drop = Change(f"DROP ROLE {self.PREFIX}{partition}", {0: None})
        return drop if is_only_created(self.histories[partition]) else None

    def is_refusal(self, error: native.CqlError) -> bool:
        # One statement makes several writes.
        return False

    def cells(self, row: dict[str, Any]) -> Iterator[tuple[int, int, int]]:
        if row["role"].startswith(self.PREFIX):
            yield int(row["role"].removeprefix(self.PREFIX)), 0, 1


def all_tables(version: str, has_logins: bool) -> list[Table]:
    return [
        Table("rows"),
        UnanimousTable("at_all"),
        MapTable("maps"),
        CounterTable("counters"),
        TransactionTable("transactions"),
        IndexedTable("indexed", has_sai=not version.startswith("4.")),
        ViewedTable("viewed"),
        ShortGraceTable("short_grace"),
        Table("rows", SINGLE_KEYSPACE),
        *([RoleTable()] if has_logins else []),
    ]


def keyspace_with(name: str, data_center: str, factor: int) -> str:
    """Returns the words that follow `CREATE` or `ALTER`."""
    return f"KEYSPACE {name} WITH replication = {{'class': 'NetworkTopologyStrategy', '{data_center}': {factor}}}"


def schema(tables: list[Table], data_center: str) -> list[str]:
    factors = {KEYSPACE: 3, SINGLE_KEYSPACE: 1}
    keyspaces = [f"CREATE {keyspace_with(name, data_center, factor)}" for name, factor in factors.items()]
    return [*keyspaces, *(statement for table in tables for statement in table.schema())]
