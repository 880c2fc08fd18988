"""Rows that are written once each, before and during a job. The load's overwrites could hide a loss."""

import contextlib
import itertools
import subprocess
import time
from collections.abc import Iterator

from tests.lifecycle.lab import Host, Lab
from tests.support import native
from tests.support.paths import ROOT
from tests.support.waits import repeating

FIRST_ROWS = 500
# The load's keyspace. Another one would add a rebuild and two repairs for each node.
KEYSPACE = "quorate_load"


class Ledger:
    def __init__(self, lab: Lab, data_center: str) -> None:
        """Creates the table, and writes the first rows."""
        self.lab = lab
        self.keys = itertools.count(time.time_ns())
        self.acknowledged: list[int] = []
        replication = {"class": "NetworkTopologyStrategy", data_center: 3}
        statements = [f"CREATE KEYSPACE IF NOT EXISTS {KEYSPACE} WITH replication = {replication}"]
        # No other replica answers for a node, and no read repairs it.
        options = "speculative_retry = 'NONE' AND read_repair = 'NONE'"
        statements.append(f"CREATE TABLE IF NOT EXISTS {KEYSPACE}.ledger (id bigint PRIMARY KEY) WITH {options}")
        lab.save_driver_login()
        driver = [lab.installation.python, ROOT / "tests/cassandra/cql.py", lab.cql_access, lab.nodes[0].address]
        subprocess.run([*driver, *statements], check=True, timeout=300)
        self.write(lab.nodes[0], FIRST_ROWS)

    def write(self, host: Host, count: int) -> None:
        with native.connect(host.address, self.lab.login) as connection:
            for key in itertools.islice(self.keys, count):
                connection.execute(f"INSERT INTO {KEYSPACE}.ledger (id) VALUES ({key})", native.LOCAL_QUORUM)
                self.acknowledged.append(key)

    @contextlib.contextmanager
    def growing(self, exempt: tuple[Host, ...] = ()) -> Iterator[None]:
        """Adds rows through the first node that is open. Each has a new login, which must succeed."""

        def add_row() -> None:
            for host in self.lab.nodes:
                if host not in exempt:
                    with contextlib.suppress(OSError):
                        self.write(host, 1)
                        return
            raise AssertionError("no node takes a write")

        with repeating(add_row, 0.2):
            yield

    def check(self, host: Host, count: int | None = None) -> None:
        """Checks that the node itself has all rows, or the first `count`."""
        wanted = set(self.acknowledged[:count])
        missing = wanted - {row["id"] for row in self.lab.query(host, f"SELECT JSON id FROM {KEYSPACE}.ledger")}
        assert not missing, f"{host.address} lacks {len(missing)} of {len(wanted)} rows"

    @contextlib.contextmanager
    def new_nodes_open_with_rows(self) -> Iterator[None]:
        """Reads the first rows from each new machine, as soon as it accepts a connection."""
        checked = set(self.lab.nodes)

        def read() -> None:
            for host in set(self.lab.nodes) - checked:
                with contextlib.suppress(OSError):
                    self.check(host, FIRST_ROWS)
                    checked.add(host)

        with repeating(read, 0.2):
            yield
        assert checked >= set(self.lab.nodes), "a new node has never opened"
