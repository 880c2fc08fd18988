"""The ledger beside a test of another suite. That cluster needs views, and must have no dynamic snitch."""

import contextlib
import time
from collections.abc import Iterator

from cluster import Cluster

from tests.ledger import checker, tables
from tests.ledger.placement import Placement
from tests.ledger.workload import Ledger


@contextlib.contextmanager
def no_write_lost(cluster: Cluster) -> Iterator[None]:
    """Creates the ledger's tables in a cluster without logins, writes during the `with`, and checks afterwards."""
    assert cluster.shape.own_reads, "another replica could answer for a node that lacks rows"
    all_tables = tables.all_tables(cluster.shape.version, has_logins=False)
    cluster.execute(*tables.schema(all_tables, cluster.nodes[0].data_center))
    ledger = Ledger(all_tables, ("", ""), lambda: [node.address for node in cluster.nodes], seed=1)
    ledger.fill(10)
    promise = checker.Promise(time.time())
    with ledger.running(rate=1):
        yield
    verdict = checker.check(ledger, Placement.read(cluster.nodes[0], all_tables), promise)
    print(f"    FIGURES ledger: {verdict}", flush=True)
    verdict.require_no_violation()
