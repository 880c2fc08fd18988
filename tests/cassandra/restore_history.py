"""Restores after events that no SSTable shows. The judge is a client that reads the rows."""

import hashlib
import re
import subprocess

from backups import READER, read_as
from cluster import Cluster, Shape
from install import HERE
from node import CQL_SUPERUSER
from quorate import JOB_TIMEOUT, Quorate
from scenarios import Scenario

from tests.support.waits import wait_for

SHAPE = Shape(cql_login=True, views=True, name="restore history")
KEYS = range(20)
SAVED = [f"{key} old" for key in KEYS]


class Site:
    """A keyspace with the table `rows`, and a store in the cluster's directory."""

    def __init__(self, cluster: Cluster, quorate: Quorate, keyspace: str, replicas: dict[str, int], options: str = ""):
        self.cluster, self.quorate, self.keyspace, self.table = cluster, quorate, keyspace, f"{keyspace}.rows"
        self.store = cluster.directory / f"store-{keyspace}"
        self.store.mkdir()
        self.flags = ["--store", f"file://{self.store}", "--seed-host", cluster.nodes[0].address, "--stable", "0s"]
        if cluster.shape.cql_login:
            password = cluster.directory / "superuser-password"
            password.touch(mode=0o600)
            password.write_text(CQL_SUPERUSER[1])
            self.flags += ["--cql-username", CQL_SUPERUSER[0], "--cql-password-file", str(password)]
        cluster.execute(
            f"CREATE KEYSPACE {keyspace} WITH replication = {self.replication(replicas)}",
            f"CREATE TABLE {self.table} (id int PRIMARY KEY, value text) {options}",
        )
        self.ask(*(f"INSERT INTO {self.table} (id, value) VALUES ({key}, 'old')" for key in KEYS))

    @staticmethod
    def replication(replicas: dict[str, int]) -> dict[str, object]:
        return {"class": "NetworkTopologyStrategy", **replicas}

    def ask(self, *statements: str) -> list[str]:
        """Returns the rows of statements at ALL, or at the level that precedes each."""
        cluster = self.cluster
        words = [cluster.installation.python, HERE / "select_rows.py", cluster.cql_access, cluster.nodes[0].address]
        answer = subprocess.run([*words, *statements], check=False, capture_output=True, text=True, timeout=180)
        assert answer.returncode == 0, answer.stderr[-500:]
        return answer.stdout.splitlines()

    def rows(self, level: str = "ALL", table: str = "") -> list[str]:
        return self.ask(*(f"{level}: SELECT id, value FROM {table or self.table} WHERE id = {key}" for key in KEYS))

    def delete_half(self) -> None:
        self.ask(*(f"DELETE FROM {self.table} WHERE id = {key}" for key in KEYS[10:]))

    def job(self, command: str, *args: str, code: int = 0) -> str:
        """Returns all that the job prints."""
        store = 2 if "--snapshot" in args else 0
        with self.quorate.start(command, *self.flags[store:], *args) as run:
            ended = run.ended(JOB_TIMEOUT)
        assert ended == code, f"{command} ended with {ended}: {run.tail()}; the rows are {self.rows('SERIAL')}"
        return " ".join(" ".join(run.lines).split())

    def backup(self) -> str:
        output = self.job("backup", "--strategy", "all", "--transfers", "3", "--bandwidth", "off")
        return find(r"backed up as (backup-\w+)", output)

    def restore(self, *args: str, code: int = 0) -> str:
        fast = ("--segments", "1", "--intensity", "1") if "--roll-back" in args else ()
        return self.job("restore", *args, *fast, "--yes-through", "load", code=code)

    def roll_back(self, *args: str, code: int = 0) -> str:
        return self.restore("--roll-back", "--table", self.table, "--quiet-time", "1s", *args, code=code)


def find(pattern: str, output: str) -> str:
    found = re.search(pattern, output)
    assert found, f"{pattern} is not in: {output[-1500:]}"
    return found[1]


def transactions_stay_undone(cluster: Cluster, quorate: Quorate) -> None:
    site, absent = Site(cluster, quorate, "transactions", {"dc1": 3}, "WITH comment = 'a; b'"), cluster.nodes[-1]
    cluster.execute(
        f"ALTER TABLE {site.table} ADD gone int",
        f"ALTER TABLE {site.table} DROP gone",
        f"CREATE INDEX by_value ON {site.table} (value)",
        f"CREATE MATERIALIZED VIEW {site.keyspace}.lookup AS SELECT id, value FROM {site.table} "
        "WHERE id IS NOT NULL AND value IS NOT NULL PRIMARY KEY (value, id)",
        f"CREATE ROLE IF NOT EXISTS {READER[0]} WITH LOGIN = true AND PASSWORD = '{READER[1]}'",
        f"GRANT SELECT ON {site.table} TO {READER[0]}",
        f"REVOKE DROP ON {site.table} FROM {CQL_SUPERUSER[0]}",
    )
    wait_for("the view", lambda: site.ask("SELECT status FROM system_distributed.view_build_status") == ["SUCCESS"] * 3)
    tag = site.backup()
    absent.service("stop")
    site.ask(*(f"QUORUM: UPDATE {site.table} SET value = 'bad' WHERE id = {key} IF EXISTS" for key in KEYS[:10]))
    site.ask(*(f"QUORUM: DELETE FROM {site.table} WHERE id = {key} IF EXISTS" for key in KEYS[10:]))
    cluster.restore()
    definitions = (f"DESCRIBE KEYSPACE {site.keyspace}", f"LIST ALL PERMISSIONS ON {site.table} NORECURSIVE")
    before = site.ask(*definitions)

    job = find(r"`quorate set (\w+) recreate-tables=true`", site.roll_back("--tag", tag, code=1))
    quorate.call("set", job, "recreate-tables=true")
    quorate.call("continue", job, "--retry-failed", "--yes-through", "load")
    assert site.rows("SERIAL") == site.rows() == SAVED, site.rows()
    assert site.ask(*definitions) == before, site.ask(*definitions)
    for table in ("rows", "lookup"):
        assert site.ask(f"SELECT count(*) FROM {site.keyspace}.{table} WHERE value = 'old'") == ["20"], table
    assert not read_as(READER, cluster, site.keyspace)

    site.roll_back("--snapshot", f"before-restore-{job}", "--recreate-tables")
    assert site.rows("SERIAL") == [f"{key} bad" for key in KEYS[:10]], site.rows()


def restored_node_keeps_a_truncation(cluster: Cluster, quorate: Quorate) -> None:
    site = Site(cluster, quorate, "truncated", {"dc1": 3})
    tag = site.backup()
    site.ask(f"TRUNCATE {site.table}", f"INSERT INTO {site.table} (id, value) VALUES (1, 'new')")
    # The last one can learn of the truncation only from nodes that were restored themselves.
    for node in reversed(cluster.nodes):
        node.service("stop")
        node.wipe()
        seed = ("--seed-host", cluster.nodes[1].address)
        output = site.job("restore-node", *seed, "--tag", tag, "--node", node.address, "--yes-through", "install")
        assert site.rows() == ["1 new"], site.rows()
        find("(truncated or rolled back after the backup)", output)
    # A copied record must not make a node skip its commit log.
    site.ask(f"INSERT INTO {site.table} (id, value) VALUES (2, 'later')")
    assert site.rows() == ["1 new", "2 later"], site.rows()
    for node in cluster.nodes:
        node.kill()
    cluster.restore()
    assert site.rows() == ["1 new", "2 later"], site.rows()


def lost_tombstones_revive_no_row(cluster: Cluster, quorate: Quorate) -> None:
    site, node = Site(cluster, quorate, "damaged", {"dc1": 3}, "WITH gc_grace_seconds = 0"), cluster.nodes[1]
    for each in cluster.nodes:
        each.tell("flush", site.keyspace)
    older = node.sstables(site.keyspace)
    site.delete_half()
    for each in cluster.nodes:
        each.tell("flush", site.keyspace)
    for other in (cluster.nodes[0], cluster.nodes[2]):
        other.tell("compact", site.keyspace)
    (tombstones,) = node.sstables(site.keyspace) - older
    tag = site.backup()
    (stored,) = site.store.rglob(f"{hashlib.sha256(tombstones.read_bytes()).hexdigest()}.*")
    stored.unlink()
    site.roll_back("--tag", tag, "--accept-incomplete")
    assert site.rows() == SAVED[:10], site.rows()
    cluster.execute(f"DROP TABLE {site.table}")
    site.restore("--tag", tag, "--stream", "--table", site.table, "--accept-incomplete")
    assert site.rows() == SAVED[:10], site.rows()


def stream_notices_a_missing_cleanup(cluster: Cluster, quorate: Quorate) -> None:
    site = Site(cluster, quorate, "stale", {"dc1": 3})
    # This table is judged by its summary, and its keys are longer than a block of the hash.
    cluster.execute(f"CREATE TABLE {site.keyspace}.large (id text PRIMARY KEY)")
    inserts = [f"INSERT INTO stale.large (id) VALUES ('{key:040}{'ü' * (key % 20)}');" for key in range(4000)]
    site.ask(*(f"BEGIN UNLOGGED BATCH {' '.join(inserts[first::80])} APPLY BATCH" for first in range(80)))
    cluster.execute(f"ALTER KEYSPACE {site.keyspace} WITH replication = {site.replication({'dc1': 1})}")
    output = site.restore("--tag", site.backup(), "--stream", "--table", site.keyspace)
    find("(needed a cleanup at the time of the backup: it had old rows of stale.large, stale.rows)", output)
    assert "quorate repair" not in output, output[-500:]
    for node in cluster.nodes:
        node.tell("cleanup", site.keyspace)
    output = site.restore("--tag", site.backup(), "--stream", "--table", site.keyspace)
    assert "cleanup" not in output, output[-1500:]


def compact_table_is_copied(cluster: Cluster, quorate: Quorate) -> None:
    site = Site(cluster, quorate, "legacy", {"dc1": 3}, "WITH COMPACT STORAGE")
    site.restore("--tag", site.backup(), "--table", site.table, "--as", "legacy.copy")
    assert site.rows(table="legacy.copy") == SAVED, site.rows(table="legacy.copy")


def moved_keyspace_is_streamed(cluster: Cluster, quorate: Quorate) -> None:
    site, new = Site(cluster, quorate, "moved", {"dc1": 1}, "WITH gc_grace_seconds = 0"), cluster.nodes[1]
    tag = site.backup()
    cluster.execute(f"ALTER KEYSPACE moved WITH replication = {site.replication({'dc1': 1, 'dc2': 1})}")
    new.tell("rebuild", "-ks", "moved", "dc1")
    cluster.execute(f"ALTER KEYSPACE moved WITH replication = {site.replication({'dc2': 1})}")
    site.delete_half()
    new.settle("moved")
    new.tell("compact", "moved")
    later = site.backup()

    site.ask(f"TRUNCATE {site.table}")
    hint = find(r"`quorate restore (--stream --tag \S+ --table \S+) ", site.restore("--tag", tag, "--table", site.table, code=1))
    site.restore(*hint.split())
    assert site.rows() == SAVED, site.rows()

    # The node of dc1 had kept all rows, and missed the deletions.
    cluster.execute(f"DROP TABLE {site.table}")
    site.restore("--tag", later, "--stream")
    assert site.rows() == SAVED[:10], site.rows()


ON_THREE_NODES = (
    transactions_stay_undone,
    lost_tombstones_revive_no_row,
    stream_notices_a_missing_cleanup,
    compact_table_is_copied,
    restored_node_keeps_a_truncation,
)
LONG = [Scenario(f"restore_history_{test.__name__}", test, SHAPE) for test in ON_THREE_NODES] + [
    Scenario("restore_history_transactions_on_4.1", transactions_stay_undone, SHAPE._replace(version="4.1.9")),
    Scenario("restore_history_moved_keyspace_is_streamed", moved_keyspace_is_streamed, Shape(1, 2, name=SHAPE.name)),
]
