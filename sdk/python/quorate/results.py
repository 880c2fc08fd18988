"""Values that runs hand to later stages, and the job's report: `node.results`."""

import json
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any, Literal, Protocol

from .sent import Failure, told, words

RunStatus = Literal["done", "skipped", "failed", "not-selected"]


@dataclass(frozen=True)
class NodeValue:
    """The result of one target in an earlier stage."""

    node: str
    """The target's key."""
    status: RunStatus
    value: Any = None
    """None if the target did not run, has failed, or has set no value."""


class ResultsHost(Protocol):
    """The contract's interface `results`."""

    def job_targets(self) -> list[str]: ...
    def set_value(self, text: str) -> None: ...
    def stage_values(self, stage: str) -> list[NodeValue]: ...
    def value_of(self, stage: str, key: str) -> NodeValue: ...
    def print_text(self, text: str) -> None: ...
    def print_table(self, columns: list[str], rows: list[list[str]]) -> None: ...
    def add_finding(self, text: str) -> None: ...


class Results:
    """Values and the report are journalled, so they must hold no secret. A `Failure` has the code
    `invalid` or `too-large`."""

    def __init__(self, host: ResultsHost) -> None:
        self._host = host

    def targets(self) -> list[str]:
        """Returns the keys of all targets of the job."""
        return self._host.job_targets()

    def set_value(self, value: object) -> None:
        """Sets the value that later stages can read. The targets share 64 MiB of JSON equally, but
        the limit of one run is at least 8 KiB and at most 4 MiB."""
        try:
            text = json.dumps(value, ensure_ascii=False, allow_nan=False, separators=(",", ":"))
        except (TypeError, ValueError) as error:
            raise Failure("invalid", f"cannot encode the run's value: {error}") from None
        self._host.set_value(told(text))

    def values(self, stage: str) -> list[NodeValue]:
        """Returns the results of an earlier stage: one for each target, also if it has no value."""
        return self._host.stage_values(*words([stage]))

    def value_of(self, stage: str, key: str) -> NodeValue:
        """Returns the result of the target with this key in an earlier stage."""
        return self._host.value_of(*words([stage, key]))

    def print(self, text: str) -> None:
        """Adds lines to the report, which is printed when the job ends."""
        self._host.print_text(told(text))

    def print_table(self, columns: Iterable[str], rows: Iterable[Iterable[object]]) -> None:
        """Adds a table. Tables of several nodes with the same columns are shown as one."""
        self._host.print_table(_cells(columns), [_cells(row) for row in rows])

    def add_finding(self, text: str) -> None:
        """Reports a problem without failing the node. The job exits with 6, and a server raises an alarm."""
        self._host.add_finding(told(text))


def _cells(row: Iterable[object]) -> list[str]:
    if isinstance(row, str):
        raise Failure("invalid", f"a table's row must be a list, got {row!r}")
    return [told(cell) for cell in row]
