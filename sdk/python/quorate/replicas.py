"""Token ranges and replica locks: `node.replicas`.

Needs `import quorate:plugin/replicas@0.1.0;` in wit/world.wit, and no permission.
"""

import json
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Protocol

from .documents import from_document
from .sent import whole_ms, words


@dataclass(frozen=True)
class Keyspace:
    """A keyspace whose replicas can be computed from the ring."""

    name: str
    replicas: int
    """The number of replicas of each range, over all data centers."""


@dataclass(frozen=True)
class Range:
    """The tokens after `start`, up to and including `end`. It may wrap around the ring."""

    start: str
    end: str
    replicas: list[str]
    """The keys of the replicas in all data centers."""


@dataclass(frozen=True)
class Unmet:
    """A health check that fails on a locked node."""

    node: str
    gate: str
    """The health check, as it was requested."""
    text: str
    """A description for the operator."""
    value: int | None = None
    """The metric's value. None if the node did not report it."""


@dataclass(frozen=True)
class Claimed:
    """The state of the locked nodes. The lock is held even if some are down or unhealthy."""

    down: list[str] = field(default_factory=list)
    """The keys of the nodes that are not `UN`. If there are any, no health check was run."""
    unmet: list[Unmet] = field(default_factory=list, metadata={"kind": Unmet})
    """The health checks that still failed after `patience_ms`."""


class ReplicasHost(Protocol):
    """The contract's interface `replicas`. Requests and results are JSON."""

    def keyspaces(self) -> str: ...
    def ranges(self, keyspace: str) -> str: ...
    def claim(self, claim: str) -> str: ...
    def release(self, rest_ms: int) -> None: ...


class Replicas:
    """Lists token ranges, and locks their replicas against the job's other runs."""

    def __init__(self, host: ReplicasHost) -> None:
        self._host = host

    def keyspaces(self) -> list[Keyspace]:
        """Returns the keyspaces whose replicas can be computed from the ring."""
        return [from_document(Keyspace, one) for one in json.loads(self._host.keyspaces())]

    def ranges(self, keyspace: str) -> list[Range]:
        """Returns this node's primary ranges. Each range is primary on exactly one node."""
        words([keyspace])
        return [from_document(Range, one) for one in json.loads(self._host.ranges(keyspace))]

    def claim(
        self, nodes: Sequence[str], *, gates: Sequence[str] = (), patience_ms: float = 0
    ) -> Claimed:
        """Waits until this run has locked all nodes with these keys. A job pauses or stops here.

        Then waits up to `patience_ms` for the health checks in `gates`, such as `no-repair`. The
        stage must have `"claims": True`. A run holds one lock at a time, at most until it ends.
        """
        if isinstance(nodes, str) or isinstance(gates, str):
            raise TypeError("nodes and gates must be lists, got a string")
        claim = {"nodes": words(nodes), "gates": words(gates), "patience-ms": whole_ms(patience_ms)}
        return from_document(Claimed, json.loads(self._host.claim(json.dumps(claim))))

    def release(self, rest_ms: float = 0) -> None:
        """Releases the lock. No run can lock these nodes for `rest_ms`."""
        self._host.release(whole_ms(rest_ms))
