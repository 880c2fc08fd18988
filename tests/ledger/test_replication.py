"""`replication set` raises a factor from 1 to 3 under the ledger's clients, and quorate is killed in a repair."""

import itertools
import random
import time

from scenarios import say

from tests.ledger import checker
from tests.ledger.operation import Moment, Operation
from tests.ledger.probes import probing
from tests.ledger.tables import KEYSPACE, CounterTable
from tests.ledger.trial import LogWatch, Trial

SET = ["replication", "set", "--stable", "0s", "--segments", "1", "--intensity", "1", "--factor"]


def test_raise_survives_a_kill(fresh_bed):
    bed, ledger = fresh_bed, fresh_bed.ledger
    for node, kind in itertools.product(bed.nodes, ("--mib", "--entire-sstable-throughput")):
        node.tell("setstreamthroughput", kind, "0")
    # So the nodes get back ranges that they once had, in a keyspace with every kind of table.
    bed.console.finish([*SET, f"{KEYSPACE}=1"])
    assert {len(replicas) for _, replicas in bed.placement().rings[KEYSPACE]} == {1}
    ledger.fill(40)

    # The command refuses to run unless the writes to counters are paused.
    all_tables = ledger.tables
    ledger.tables = [table for table in all_tables if not isinstance(table, CounterTable)]
    trial = Trial(bed, Operation(bed, random.Random(1)), "kill-quorate", Moment.REPAIR)
    trial.logs, began = LogWatch(bed.nodes), time.time()
    with ledger.running(), probing(bed, KEYSPACE):
        trial.finish_job([*SET, f"{KEYSPACE}=3", "--allow-counters"])
    ledger.tables = all_tables

    placement = bed.placement()
    assert trial.has_struck and {len(replicas) for _, replicas in placement.rings[KEYSPACE]} == {3}
    verdict = checker.check(ledger, placement, checker.Promise(began, lambda table, _: table.keyspace == KEYSPACE))
    say(str(verdict))
    verdict.require_no_violation()
    bed.cluster.check_ballast()
    bed.is_intact = True
