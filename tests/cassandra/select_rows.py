"""Prints the rows of queries: `select_rows.py ACCESS ADDRESS QUERY...`, with the driver's Python.

A query may begin with its level, as in `SERIAL: SELECT`. The default is ALL.
"""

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
            name, _, rest = query.partition(": ")
            level = ConsistencyLevel.name_to_value.get(name)
            statement = SimpleStatement(rest if level else query, consistency_level=level or ConsistencyLevel.ALL)
            for row in session.execute(statement, timeout=60):
                print(*row)


if __name__ == "__main__":
    main()
