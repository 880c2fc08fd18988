"""The input and the answer of a strategy."""

from collections.abc import Sequence
from dataclasses import dataclass


@dataclass(frozen=True)
class StrategyNode:
    """A target of the job."""

    id: int
    key: str
    data_center: str
    rack: str
    """Racks of two data centers may have the same name."""
    state: str = "UN"
    phase: str = "waiting"
    """`waiting`, `running`, `confirming`, `done`, `skipped`, `failed`; a newer host may have more."""
    past_duration_ms: int | None = None
    slack: int | None = None
    """The least number of further nodes that may go out in any replica set of this node."""
    version: str | None = None
    """Cassandra's release, if it is known."""
    seed: bool | None = None
    """True if the node was a seed when the job was created. The strategy's `needs` must list `seeds`."""
    load_bytes: int | None = None
    """The size of its data when the job was created, if known. The strategy's `needs` must list `load`."""

    @property
    def is_waiting(self) -> bool:
        """Whether it hasn't been started: nothing else may be proposed."""
        return self.phase == "waiting"


@dataclass(frozen=True)
class View:
    """The whole of what a strategy knows: the targets, in the same order at every call."""

    nodes: Sequence[StrategyNode]
    cluster: str = "test"


@dataclass(frozen=True)
class Group:
    """Nodes that may be out together, the preferred ones first. A group starts when the one before
    it is confirmed."""

    nodes: Sequence[int]
    max_out: int | None = None
    pause_after: bool = False
