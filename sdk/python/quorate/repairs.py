"""The ranges that the job has repaired, and those that are left: `node.repairs`.

Needs `import quorate:plugin/repairs@0.1.0;` in wit/world.wit. `add` needs the permission
`report-repairs`.
"""

import json
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Protocol

from .documents import from_document
from .replicas import Range
from .sent import as_document, whole_ms, words


@dataclass(frozen=True)
class RemainingRanges:
    """The ranges that are not repaired yet. None crosses a token of the current ring."""

    ranges: list[Range] = field(default_factory=list, metadata={"kind": Range})
    """The node's work."""
    shared: list[Range] = field(default_factory=list, metadata={"kind": Range})
    """The work of other unfinished nodes that has the same replicas, if it was asked for."""
    stranded: list[Range] = field(default_factory=list, metadata={"kind": Range})
    """Ranges that have moved, and that no unfinished node of the stage holds."""
    retry: list[str] = field(default_factory=list)
    """The keys of the nodes that would repair stranded ranges if they ran again."""


@dataclass(frozen=True)
class RingState:
    """The ring as the job knows it."""

    id: str
    """Changes when tokens, members or keyspaces change."""
    has_left: bool = False
    """This node is no longer in the ring."""


class RepairsHost(Protocol):
    """The contract's interface `repairs`. Requests and results are JSON."""

    def add_repaired(self, repaired: str) -> None: ...
    def remaining(self, query: str) -> str: ...
    def ring(self, refresh: bool) -> str: ...


def _names(names: Sequence[str]) -> list[str]:
    if isinstance(names, str):
        raise TypeError("tables must be a list, got a string")
    return words(names)


class Repairs:
    """Journals repairs, so that retries keep them and `quorate repairs status` counts them."""

    def __init__(self, host: RepairsHost) -> None:
        self._host = host

    def add(
        self,
        keyspace: str,
        ranges: Sequence[Range],
        began_ms: float,
        *,
        tables: Sequence[str] = (),
        excluded_tables: Sequence[str] = (),
        data_center: str | None = None,
        incremental: bool = False,
    ) -> None:
        """Journals a repair for which Cassandra has reported success. No `tables` means all."""
        repaired = as_document(
            keyspace=keyspace,
            ranges=[{"start": one.start, "end": one.end} for one in ranges],
            began_ms=whole_ms(began_ms),
            tables=_names(tables),
            excluded_tables=_names(excluded_tables),
            data_center=data_center,
            incremental=incremental,
        )
        self._host.add_repaired(json.dumps(repaired))

    def remaining(
        self,
        keyspace: str,
        *,
        tables: Sequence[str] = (),
        data_center: str | None = None,
        incremental: bool = False,
        since_ms: float = 0,
        shared: bool = False,
    ) -> RemainingRanges:
        """Returns the part of this node's work that no such repair of the job has covered."""
        query = as_document(
            keyspace=keyspace,
            tables=_names(tables),
            data_center=data_center,
            incremental=incremental,
            since_ms=whole_ms(since_ms),
            shared=shared,
        )
        return from_document(RemainingRanges, json.loads(self._host.remaining(json.dumps(query))))

    def ring(self, *, refresh: bool = False) -> RingState:
        """Returns the state of the ring. With `refresh`, the ring is read again first."""
        return from_document(RingState, json.loads(self._host.ring(refresh)))
