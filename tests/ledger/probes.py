"""Idempotent requests at QUORUM, of which none may fail twice."""

import contextlib
import itertools
import random
from collections.abc import Iterator
from typing import Any

from scenarios import say

from tests.ledger.testbed import Testbed
from tests.ledger.workload import PATIENCE_SECONDS
from tests.support import native
from tests.support.waits import repeating

QUORUM = 0x04
# It has three replicas throughout.
STEADY_KEYSPACE = "steady"


def execute_with_one_retry(bed: Testbed, statement: str) -> list[dict[str, Any]]:
    """Like a driver, sends no request to a node that accepts no connection."""
    errors: list[Exception] = []
    for node in random.sample(bed.nodes, len(bed.nodes)):
        with contextlib.ExitStack() as stack:
            try:
                connection = stack.enter_context(bed.ledger.connect(node.address, PATIENCE_SECONDS))
            except (OSError, native.CqlError):
                continue
            try:
                return connection.execute(statement, QUORUM)
            except (OSError, native.CqlError) as error:
                errors.append(error)
                say(f"a probe through {node} has failed: {error!r}")
        if len(errors) == 2:
            break
    raise AssertionError(f"{statement} has failed: {errors or 'no node accepts a connection'}")


@contextlib.contextmanager
def probing(bed: Testbed, *keyspaces: str) -> Iterator[None]:
    """Writes rows and reads them back, in a keyspace with three replicas and in these."""
    replication = {"class": "NetworkTopologyStrategy", bed.data_center: 3}
    bed.execute(f"CREATE KEYSPACE {STEADY_KEYSPACE} WITH replication = {replication}")
    tables, keys = [f"{keyspace}.probe" for keyspace in (STEADY_KEYSPACE, *keyspaces)], itertools.count()
    for table in tables:
        bed.execute(f"CREATE TABLE {table} (p int PRIMARY KEY)")

    def probe() -> None:
        for table, key in zip(tables, keys, strict=False):
            execute_with_one_retry(bed, f"INSERT INTO {table} (p) VALUES ({key})")
            assert execute_with_one_retry(bed, f"SELECT JSON p FROM {table} WHERE p = {key}") == [{"p": key}]

    with repeating(probe, 0.2):
        yield
    say(f"{next(keys)} probes have passed")
