"""Prints the rows of queries at ALL: `select_rows.py ACCESS ADDRESS QUERY...`, with the driver's Python."""
from __future__ import annotations

import sys

from cassandra import ConsistencyLevel
from cassandra.cluster import Cluster
from cassandra.query import SimpleStatement
from cql import driver_options


def main() -> None:
    access, address, *queries = sys.argv[1:]
    with Cluster([address], connect_timeout=30, **driver_options(access)) as cluster:
        session = cluster.connect()
        for query in queries:
            for row in session.execute(SimpleStatement(query, consistency_level=ConsistencyLevel.ALL), timeout=60):
                print(*row)


if __name__ == "__main__":
    main()
