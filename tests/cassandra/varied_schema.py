"""A keyspace with the kinds of schema that a restore most easily gets wrong."""

import subprocess

from cluster import Cluster
from install import HERE

KEYSPACE = '"Varied"'
TABLE = f'{KEYSPACE}."People"'

STATEMENTS = (
    f"CREATE KEYSPACE IF NOT EXISTS {KEYSPACE} WITH replication = {{'class': 'NetworkTopologyStrategy', 'dc1': 2}}",
    f"CREATE TYPE {KEYSPACE}.place (town text, zip int)",
    f"""CREATE TABLE {TABLE} (id int PRIMARY KEY, "Name" text, home frozen<place>, age int, gone text)
        WITH comment = 'a; b WITH ID = c'""",
    f'CREATE INDEX by_name ON {TABLE} ("Name")',
    f"CREATE TABLE {KEYSPACE}.visits (id int PRIMARY KEY, count counter)",
    f"CREATE TABLE {KEYSPACE}.unused (id int PRIMARY KEY)",
    f"""INSERT INTO {TABLE} (id, "Name", home, age, gone) VALUES (1, 'a', {{town: 'b', zip: 2}}, 30, 'x')""",
    f"UPDATE {KEYSPACE}.visits SET count = count + 5 WHERE id = 1",
)

EXPECTED = {
    f'SELECT JSON * FROM {TABLE} WHERE "Name" = \'a\'':
        '{"id": 1, "\\"Name\\"": "a", "age": 30, "home": {"town": "b", "zip": 2}}',
    f"SELECT count FROM {KEYSPACE}.visits": "5",
    f"SELECT count(*) FROM {KEYSPACE}.unused": "0",
}


def create(cluster: Cluster) -> None:
    """Makes the keyspace anew. Its SSTables have a column that the schema no longer has."""
    cluster.execute(f"DROP KEYSPACE IF EXISTS {KEYSPACE}", *STATEMENTS)
    for node in cluster.nodes:
        node.tell("flush", KEYSPACE.strip('"'))
    cluster.execute(f"ALTER TABLE {TABLE} DROP gone")


def check(cluster: Cluster) -> None:
    words = [cluster.installation.python, HERE / "select_rows.py", cluster.cql_access, cluster.nodes[0].address]
    answer = subprocess.run([*words, *EXPECTED], check=False, capture_output=True, text=True, timeout=180)
    assert answer.stdout.splitlines() == list(EXPECTED.values()), answer.stdout + answer.stderr[-500:]
