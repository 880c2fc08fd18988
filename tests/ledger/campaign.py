"""Runs trials one after another, on one cluster for as long as that suits them, and records their results."""

import contextlib
import dataclasses
import json
import random
import time
from collections.abc import Mapping
from typing import NamedTuple

from install import Installation
from scenarios import say

from tests.ledger import node_operations, restore_operations, ring_operations
from tests.ledger.checker import Verdict
from tests.ledger.operation import Moment, Operation
from tests.ledger.testbed import Testbed, new_testbed
from tests.ledger.trial import Trial, run_without_job
from tests.support.paths import TARGET

OLDER, NEWEST = "4.1.10", "5.0.9"
RESULTS = TARGET / "ledger-results.jsonl"
NO_JOB = "no-job"
OPERATIONS: dict[str, type[Operation]] = {
    "restart": node_operations.Restart,
    "upgrade": node_operations.Upgrade,
    "repair": node_operations.Repair,
    "scrub-delete": node_operations.ScrubByDeleting,
    "scrub-replace": node_operations.ScrubByReplacing,
    "grow": ring_operations.Grow,
    "shrink": ring_operations.Shrink,
    "replace": ring_operations.Replace,
    "replace-keep-config": ring_operations.ReplaceWithOwnFiles,
    "replace-in-place": ring_operations.ReplaceInPlace,
    "replace-all": ring_operations.ReplaceAll,
    "remove-node": ring_operations.RemoveNode,
    "move-dc": ring_operations.MoveDataCenter,
    "restore": restore_operations.RestoreTables,
    "roll-back": restore_operations.RollBack,
    "restore-stream": restore_operations.RestoreByStreaming,
    "restore-node": restore_operations.RestoreNode,
    "restore-node-late": restore_operations.RestoreNodeTooLate,
    "restore-cluster": restore_operations.RestoreCluster,
    NO_JOB: Operation,
}


class Case(NamedTuple):
    """A trial's description, written as `VERSION/OPERATION[/FAULT[/MOMENT]]`. The seed chooses the rest."""

    version: str
    operation: str
    fault: str | None = None
    moment: str | None = None

    def __str__(self) -> str:
        return "/".join(filter(None, self))


class Campaign:
    def __init__(self, installations: Mapping[str, Installation], seed: int, is_empty: bool = False) -> None:
        self.installations = installations
        self.seed = seed
        # Whether each trial creates its own tables.
        self.is_empty = is_empty
        self.bed: Testbed | None = None
        self.stack = contextlib.ExitStack()

    def close(self) -> None:
        self.bed = None
        self.stack.close()

    def testbed(self, version: str, sizes: tuple[int, ...], upgrades: tuple[str, ...] = ()) -> Testbed:
        """Returns a cluster, which is not used again unless the caller marks it as intact."""
        bed = self.bed
        suits = bed and bed.is_intact and len(bed.nodes) in sizes and bed.cluster.shape.version == version
        if not suits or upgrades or bed.cluster.shape.upgrades:
            self.close()
            testbed = new_testbed(self.installations[version], sizes[0], self.seed, upgrades, self.is_empty)
            self.bed = self.stack.enter_context(testbed)
        self.bed.is_intact = False
        return self.bed

    def run(self, case: Case) -> None:
        kind = OPERATIONS[case.operation]
        bed = self.testbed(case.version, kind.sizes, (NEWEST,) if kind is node_operations.Upgrade else ())
        dice, began = random.Random(f"{self.seed} {case}"), time.monotonic()
        say(f"{time.strftime('%H:%M:%S')} {case} with seed {self.seed} in {bed.cluster.directory}")
        if case.operation == NO_JOB:
            verdict = run_without_job(bed, case.fault, dice)
        else:
            moment = Moment[case.moment.upper()] if case.moment else dice.choice(kind.moments)
            verdict = Trial(bed, kind(bed, dice), case.fault, moment).run()
        say(f"{case} took {time.monotonic() - began:.0f} s: {verdict}")
        record(case, verdict)
        verdict.require_no_violation()
        bed.is_intact = True


def record(case: Case, verdict: Verdict) -> None:
    figures = dataclasses.asdict(dataclasses.replace(verdict, violations=[])) | {"writes_lost": verdict.writes_lost}
    with RESULTS.open("a") as results:
        results.write(json.dumps(case._asdict() | figures) + "\n")
