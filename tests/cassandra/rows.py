"""The oracle's rows, with the driver's Python.

    rows.py write|read|read-one ACCESS KEYSPACE COUNT STAMP ADDRESS...

`write` gives COUNT rows values that hold STAMP, at QUORUM. `read` prints as JSON how many of those rows are missing or
have another value, by level and by the node that was asked. `read-one` reads only at ONE: before 4.0, a read at a
quorum repairs what it finds missing.
"""
from __future__ import annotations

import json
import sys

from cassandra import ConsistencyLevel
from cassandra.cluster import EXEC_PROFILE_DEFAULT, Cluster, ExecutionProfile, Session
from cassandra.concurrent import execute_concurrent_with_args
from cassandra.policies import FallthroughRetryPolicy, WhiteListRoundRobinPolicy
from cassandra.query import SimpleStatement

from cql import driver_options

KEYS_A_READ = 100


def write(session: Session, keyspace: str, rows: list[tuple[int, str]]) -> None:
    replication = {"class": "NetworkTopologyStrategy", "dc1": 3}
    session.execute(f"CREATE KEYSPACE IF NOT EXISTS {keyspace} WITH replication = {replication}")
    # No other replica answers in a slow one's place, and no read mends what it finds missing.
    before_4 = session.execute("SELECT release_version FROM system.local").one().release_version.startswith("3.")
    no_read_repair = "dclocal_read_repair_chance = 0" if before_4 else "read_repair = 'NONE'"
    session.execute(
        f"CREATE TABLE IF NOT EXISTS {keyspace}.rows (id int PRIMARY KEY, value text) "
        f"WITH speculative_retry = 'NONE' AND {no_read_repair}"
    )
    insert = session.prepare(f"INSERT INTO {keyspace}.rows (id, value) VALUES (?, ?)")
    insert.consistency_level = ConsistencyLevel.QUORUM
    execute_concurrent_with_args(session, insert, rows, concurrency=10)


def missing(session: Session, keyspace: str, rows: list[tuple[int, str]], level: str, address: str) -> int:
    (host,) = (host for host in session.cluster.metadata.all_hosts() if host.address == address)
    left = set(rows)
    for first in range(0, len(rows), KEYS_A_READ):
        keys = ", ".join(str(key) for key, _ in rows[first : first + KEYS_A_READ])
        query = f"SELECT id, value FROM {keyspace}.rows WHERE id IN ({keys})"
        statement = SimpleStatement(query, consistency_level=ConsistencyLevel.name_to_value[level])
        left -= set(session.execute(statement, host=host))
    return len(left)


def main() -> None:
    verb, access, keyspace, count, stamp, *addresses = sys.argv[1:]
    rows = [(key, f"{stamp}-{key}") for key in range(int(count))]
    profile = ExecutionProfile(WhiteListRoundRobinPolicy(addresses), FallthroughRetryPolicy(), request_timeout=60)
    with Cluster(
        addresses,
        execution_profiles={EXEC_PROFILE_DEFAULT: profile},
        connect_timeout=30,
        control_connection_timeout=30,
        max_schema_agreement_wait=60,
        schema_metadata_enabled=False,
        **driver_options(access),
    ) as cluster:
        session = cluster.connect(wait_for_all_pools=True)
        if verb == "write":
            write(session, keyspace, rows)
            return
        counts = {
            level: {address: missing(session, keyspace, rows, level, address) for address in addresses}
            for level in (("ONE",) if verb == "read-one" else ("ONE", "LOCAL_QUORUM"))
        }
        print(json.dumps(counts))


if __name__ == "__main__":
    main()
