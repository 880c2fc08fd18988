"""`restore` of tables with SAI indexes and a materialized view, from a `file://` store."""

import subprocess
import time

from cluster import Cluster, Shape
from install import HERE
from quorate import JOB_TIMEOUT, Quorate
from scenarios import Scenario

# Cassandra writes the streamed rows of a table with a view anew, so only `viewed` has one.
TABLES = ("dropped", "existing", "viewed")
ROWS = [(key, key % 5) for key in range(50)]
INDEX_BUILD_SECONDS = 90


def create_tables(cluster: Cluster) -> None:
    """Every node owns every row, so the loader sends each SSTable whole."""
    statements = ["CREATE KEYSPACE rich WITH replication = {'class': 'NetworkTopologyStrategy', 'dc1': 3}"]
    for table in TABLES:
        statements.append(f"CREATE TABLE rich.{table} (id int PRIMARY KEY, v int)")
        statements.append(f"CREATE INDEX {table}_v ON rich.{table} (v) USING 'sai'")
    statements.append(
        "CREATE MATERIALIZED VIEW rich.by_v AS SELECT * FROM rich.viewed "
        "WHERE v IS NOT NULL AND id IS NOT NULL PRIMARY KEY (v, id)"
    )
    statements += [f"INSERT INTO rich.{table} (id, v) VALUES {row}" for table in TABLES for row in ROWS]
    cluster.execute(*statements)


def check_rows(cluster: Cluster) -> None:
    """Reads every row, and each index, at ALL. A query fails while its index is being built."""
    queries, expected = [], []
    for table in (*TABLES, "by_v"):
        select = f"SELECT (text) '{table}' AS origin, id, v FROM rich.{table}"
        queries += [select, f"{select} WHERE v = 3"]
        expected += [f"{table} {key} {value}" for key, value in ROWS + ROWS[3::5]]
    words = [cluster.installation.python, HERE / "select_rows.py", cluster.cql_access, cluster.nodes[0].address]
    deadline = time.monotonic() + INDEX_BUILD_SECONDS
    while True:
        answer = subprocess.run([*words, *queries], check=False, capture_output=True, text=True, timeout=180)
        if answer.returncode == 0:
            break
        assert time.monotonic() < deadline, answer.stderr[-500:]
        time.sleep(1)
    assert sorted(answer.stdout.splitlines()) == sorted(expected), answer.stdout


def finish_last_job(quorate: Quorate, *flags: str) -> None:
    words = [str(quorate.binary), "continue", "--plain", "-v", "last", "--yes-through", "load", *flags]
    with quorate.spawn("continue", words) as run:
        run.succeeds(JOB_TIMEOUT)
    assert run.matching("next: run `quorate repair --table rich"), run.tail()
    assert not run.matching("partial result|do not truncate"), run.tail()


def indexes_and_view_come_back(cluster: Cluster, quorate: Quorate) -> None:
    create_tables(cluster)
    check_rows(cluster)
    store = cluster.directory / "store"
    store.mkdir()
    scope = ("--store", f"file://{store}", "--keyspace-name", "rich")
    earlier = quorate.jobs()
    quorate.perform("backup", *scope)
    (job,) = quorate.jobs() - earlier
    source = (*scope, "--tag", f"backup-{job.name}")

    cluster.execute("DROP TABLE rich.dropped", "TRUNCATE rich.existing", "TRUNCATE rich.viewed")
    refused = quorate.perform("restore", *source, "--stream", code=1)
    drop = 'DROP INDEX "rich"."existing_v";'
    assert refused.matching(f"`{drop}`"), refused.tail()
    cluster.execute(drop)
    finish_last_job(quorate, "--retry-failed")
    check_rows(cluster)

    quorate.perform("restore", *source, "--table", "viewed", code=4)
    statements = [line for line in quorate.call("logs", "last").stdout.splitlines() if line.startswith("TRUNCATE")]
    assert statements == ['TRUNCATE "rich"."viewed";'], statements
    cluster.execute(*statements)
    finish_last_job(quorate)
    check_rows(cluster)


LONG = [Scenario("backups_restore_sai_indexes_and_a_view", indexes_and_view_come_back, Shape(views=True))]
