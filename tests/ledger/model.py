"""The ledger's record of a write, and the values that a read may return after some writes."""

import enum
import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

# The values of one partition, by row or by element of a collection.
Cells = Mapping[int, int]


class Outcome(enum.Enum):
    ACKNOWLEDGED = "acknowledged"
    REFUSED = "refused"
    UNKNOWN = "unknown"


@dataclass(eq=False)
class Write:
    partition: int
    # A cell that the write deletes has `None`. A counter's cell has the increment.
    cells: Mapping[int, int | None]
    began: float
    ended: float = math.inf
    outcome: Outcome = Outcome.UNKNOWN
    # Whether the client has waited for all replicas, instead of a quorum.
    is_at_all: bool = False

    def is_due(self, time: float) -> bool:
        """Returns whether a read that begins at this time must see the write."""
        return self.outcome is Outcome.ACKNOWLEDGED and self.ended < time


class Damage(enum.Enum):
    MISSING = "an acknowledged write is missing"
    REVIVED = "a deleted value is back"
    INVENTED = "no write explains the value"


@dataclass(frozen=True)
class Mismatch:
    damage: Damage
    cell: int
    found: int | None
    # The write that the read should have shown, and its value.
    write: Write | None = None
    expected: int | None = None


def latest_due(history: Sequence[Write], time: float) -> dict[int, Write]:
    """Returns the last write of each cell that was acknowledged before this time."""
    return {cell: write for write in history if write.is_due(time) for cell in write.cells}


def compare_cells(history: Sequence[Write], read: Cells, time: float) -> Iterator[Mismatch]:
    """Judges a read that began at this time. The history is in the order of its timestamps.

    A cell must have the value of its last acknowledged write, or of a later one that was not refused.
    """
    latest = latest_due(history, time)
    for cell in sorted({*latest, *read}):
        writes = [write for write in history if cell in write.cells and write.outcome is not Outcome.REFUSED]
        values, found = [write.cells[cell] for write in writes], read.get(cell)
        if found is not None and found not in values:
            yield Mismatch(Damage.INVENTED, cell, found)
        elif (due := latest.get(cell)) and found not in values[writes.index(due) :]:
            expected = due.cells[cell]
            yield Mismatch(Damage.REVIVED if expected is None else Damage.MISSING, cell, found, due, expected)


def compare_counter(history: Sequence[Write], read: Cells, time: float) -> Iterator[Mismatch]:
    """Judges a counter, which must lie between its acknowledged and its attempted sum."""
    due = [write for write in history if write.is_due(time)]
    acknowledged = sum(write.cells[0] for write in due)
    attempted = sum(write.cells[0] for write in history if write.outcome is not Outcome.REFUSED)
    found = read.get(0, 0)
    if found < acknowledged:
        yield Mismatch(Damage.MISSING, 0, found, due[-1], acknowledged)
    elif found > attempted:
        yield Mismatch(Damage.INVENTED, 0, found, expected=attempted)


def merge(history: Sequence[Write], saved: Mapping[Write, Outcome]) -> None:
    """Records that a backup is loaded: its writes count again, even if a truncation had removed them."""
    for write in history:
        if saved.get(write, Outcome.REFUSED) is not Outcome.REFUSED:
            write.outcome = saved[write]


def roll_back(history: Sequence[Write], backup_began: float, backup_ended: float) -> None:
    """Records that only a backup is left: it must have the writes before it, and cannot have those after it."""
    for write in history:
        if write.began > backup_ended:
            write.outcome = Outcome.REFUSED
        elif write.outcome is Outcome.ACKNOWLEDGED and not write.is_due(backup_began):
            write.outcome = Outcome.UNKNOWN
