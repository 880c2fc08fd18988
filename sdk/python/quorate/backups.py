"""The cluster's history of backups: `node.backups`.

Needs `import quorate:plugin/backups@0.1.0;` in wit/world.wit. Reports need the permission
`report-backups`.
"""

import json
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any, Literal, Protocol

from .documents import from_document
from .sent import as_document, whole_ms, words

RingRecord = dict[str, Any]
"""The contract's JSON object by which a ring is recognised. Store it with the backup."""


@dataclass(frozen=True)
class BackupContext:
    """The facts about the job that a backup command needs."""

    ring: RingRecord = field(default_factory=dict)
    """The job's ring."""
    has_approvals: bool = False
    """A server runs the job, so removing the last complete backup should need an approval."""
    last_drilled: str | None = None
    """The node of the last drill that passed."""
    replication: dict[str, dict[str, str]] = field(default_factory=dict)
    """The replication map of each keyspace, as in CQL."""
    drills: list[dict[str, Any]] = field(default_factory=list)
    """The last drills that have passed or found damage, as the contract's `DrillResult`."""


class BackupsHost(Protocol):
    """The contract's interface `backups`. Requests and results are JSON."""

    def backup_context(self) -> str: ...
    def group_rings(self, rings: str) -> str: ...
    def job_state(self, job: str) -> str: ...
    def report_backups(self, report: str) -> None: ...


class Backups:
    """Reports backups, so that `quorate repairs status` and the backup alarm count them."""

    def __init__(self, host: BackupsHost) -> None:
        self._host = host

    def context(self) -> BackupContext:
        """Returns the job's ring, and whether a server runs the job."""
        return from_document(BackupContext, json.loads(self._host.backup_context()))

    def group_rings(self, rings: Sequence[RingRecord]) -> list[int]:
        """Returns a number for each record: the same for one ring, and 0 for the job's."""
        return list(json.loads(self._host.group_rings(json.dumps(list(rings)))))

    def job_state(self, job: str) -> str:
        """Returns `open`, `closed` or `unknown` for another job of the cluster."""
        return str(json.loads(self._host.job_state(words([job])[0])))

    def report_made(self, *, complete: bool) -> None:
        """Says that this job makes a backup. A complete one counts once all nodes are done."""
        self._host.report_backups(json.dumps({"event": "made", "complete": complete}))

    def report_drill(self, tag: str, node: str, created_ms: int) -> None:
        """Says that this job, which has the role `drill`, restores a node's part of a backup.

        `created_ms` is that of the job that made the backup.
        """
        report = {"event": "drill", "tag": tag, "node": node, "backup": created_ms}
        self._host.report_backups(json.dumps(report))

    def report_changed(
        self,
        created_ms: Sequence[int],
        to: Literal["damaged", "intact", "removed", "verified"],
        *,
        ring: RingRecord | None = None,
    ) -> None:
        """Changes the backups of the jobs created at these times. No `ring` means the job's."""
        backups = [whole_ms(time) for time in created_ms]
        report = as_document(event="changed", backups=backups, ring=ring, to=to)
        self._host.report_backups(json.dumps(report))
