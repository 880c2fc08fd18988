"""`replication set` raises a factor from 1 to 3 under the ledger's clients, and quorate is killed in a repair."""

import functools
import itertools
import random
import time

import pytest
from archive import make_archives
from install import DEFAULT_CACHE, install
from scenarios import say

from tests.ledger import checker
from tests.ledger.operation import Moment, Operation
from tests.ledger.tables import KEYSPACE, CounterTable
from tests.ledger.testbed import new_testbed
from tests.ledger.trial import LogWatch, Trial
from tests.ledger.workload import PATIENCE_SECONDS
from tests.support import native
from tests.support.network import enter_mount_namespace, enter_network_namespace
from tests.support.waits import repeating

VERSIONS = ("4.1.9", "5.0.4")
QUORUM = 0x04
# It has three replicas throughout.
STEADY_KEYSPACE = "steady"
SET = ["replication", "set", "--stable", "0s", "--segments", "1", "--intensity", "1", "--factor"]


@pytest.fixture(scope="module")
def installations():
    found = {version: install(DEFAULT_CACHE, version) for version in VERSIONS}
    for installation in found.values():
        make_archives(installation)
    enter_network_namespace()
    enter_mount_namespace()
    return found


@pytest.fixture(params=VERSIONS)
def bed(request, installations):
    with new_testbed(installations[request.param], 3, request.config.getoption("seed")) as bed:
        for node, kind in itertools.product(bed.nodes, ("--mib", "--entire-sstable-throughput")):
            node.tell("setstreamthroughput", kind, "0")
        bed.is_intact = False
        yield bed


def execute_with_one_retry(bed, statement):
    def execute(node):
        with bed.ledger.connect(node.address, PATIENCE_SECONDS) as connection:
            return connection.execute(statement, QUORUM)

    first, second = random.sample(bed.nodes, 2)
    try:
        return execute(first)
    except (OSError, native.CqlError) as error:
        say(f"retrying after {error!r}")
        return execute(second)


def probe(bed, keys):
    """Writes a row and reads it, in the keyspace that changes and in one that does not."""
    for keyspace, key in zip((KEYSPACE, STEADY_KEYSPACE), keys, strict=False):
        execute_with_one_retry(bed, f"INSERT INTO {keyspace}.probe (p) VALUES ({key})")
        assert execute_with_one_retry(bed, f"SELECT JSON p FROM {keyspace}.probe WHERE p = {key}") == [{"p": key}]


def test_raise_survives_a_kill(bed):
    ledger, keys = bed.ledger, itertools.count()
    replication = {"class": "NetworkTopologyStrategy", bed.data_center: 3}
    bed.execute(f"CREATE KEYSPACE {STEADY_KEYSPACE} WITH replication = {replication}")
    for keyspace in (KEYSPACE, STEADY_KEYSPACE):
        bed.execute(f"CREATE TABLE {keyspace}.probe (p int PRIMARY KEY)")
    # So the nodes get back ranges that they once had, in a keyspace with every kind of table.
    bed.console.finish([*SET, f"{KEYSPACE}=1"])
    assert {len(replicas) for _, replicas in bed.placement().rings[KEYSPACE]} == {1}
    ledger.fill(40)

    # The command refuses to run unless the writes to counters are paused.
    all_tables = ledger.tables
    ledger.tables = [table for table in all_tables if not isinstance(table, CounterTable)]
    trial = Trial(bed, Operation(bed, random.Random(1)), "kill-quorate", Moment.REPAIR)
    trial.logs, began = LogWatch(bed.nodes), time.time()
    with ledger.running(), repeating(functools.partial(probe, bed, keys), 0.2):
        trial.finish_job([*SET, f"{KEYSPACE}=3", "--allow-counters"])
    ledger.tables = all_tables

    placement = bed.placement()
    assert trial.has_struck and {len(replicas) for _, replicas in placement.rings[KEYSPACE]} == {3}
    verdict = checker.check(ledger, placement, checker.Promise(began, lambda table, _: table.keyspace == KEYSPACE))
    say(f"{verdict}; {next(keys)} probes")
    verdict.require_no_violation()
    bed.cluster.check_ballast()
    bed.is_intact = True
