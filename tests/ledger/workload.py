"""Clients that write and read at a quorum, and record the outcome of each write. None sends a write twice."""

import contextlib
import functools
import random
import ssl
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

from tests.ledger.model import Cells, Mismatch, Outcome, Write, roll_back
from tests.ledger.tables import Table
from tests.support import native
from tests.support.waits import repeating

# A client gives a request up after this time, and then avoids the node for as long.
PATIENCE_SECONDS = 3
# Writes a second to each table. More would take the cores from the operation.
RATE = 0.75



class Finding(NamedTuple):
    table: Table
    partition: int
    mismatch: Mismatch
    # The kind of read, in words, and when it began.
    where: str
    time: float

    def __str__(self) -> str:
        def clock(seconds: float) -> str:
            return time.strftime("%H:%M:%S", time.localtime(seconds))

        mismatch = self.mismatch
        written = f", written at {clock(mismatch.write.ended)}" if mismatch.write else ""
        return (
            f"{self.table.name} {self.partition}/{mismatch.cell}: {mismatch.damage.value} {self.where} at "
            f"{clock(self.time)}: found {mismatch.found}, expected {mismatch.expected}{written}"
        )


class Client:
    """The connections of one thread. Each request goes to a random node that accepts it."""

    def __init__(self, ledger: Ledger, addresses: Callable[[], list[str]], timeout: float) -> None:
        self.ledger = ledger
        self.addresses = addresses
        self.timeout = timeout
        self.dice = random.Random(ledger.dice.random())
        self.connections: dict[str, native.Connection] = {}
        self.stack = contextlib.ExitStack()
        self.avoided_until: dict[str, float] = {}
        self.last_error: Exception | None = None

    def close(self) -> None:
        self.stack.close()

    def choose_node(self) -> str | None:
        addresses = self.addresses()
        for address in set(self.connections) - set(addresses):
            self.connections.pop(address).stream.close()
        for address in self.dice.sample(addresses, len(addresses)):
            if address not in self.connections and time.time() > self.avoided_until.get(address, 0):
                try:
                    connection = self.ledger.connect(address, self.timeout)
                    self.connections[address] = self.stack.enter_context(connection)
                except (OSError, native.CqlError) as error:
                    self.avoid(address, error)
            if address in self.connections:
                return address
        return None

    def avoid(self, address: str, error: Exception) -> None:
        self.last_error = error
        self.avoided_until[address] = time.time() + PATIENCE_SECONDS
        if connection := self.connections.pop(address, None):
            connection.stream.close()

    def write(self, table: Table) -> None:
        """Sends the table's next write. Only one client at a time may write to a table."""
        if not (address := self.choose_node()):
            return
        stamp, partition = time.time_ns() // 1000, table.choose_partition(self.dice)
        grows = partition is None or self.dice.random() < table.growth
        if grows or not (change := table.change(partition, stamp, self.dice)):
            partition = len(table.histories)
            table.histories.append([])
            change = table.change(partition, stamp, self.dice)
        write = Write(partition, change.cells, time.time(), is_at_all=change.level == native.ALL)
        table.histories[partition].append(write)
        try:
            answer = self.connections[address].raw_rows(change.statement, change.level)
        except OSError as error:
            self.avoid(address, error)
        except native.CqlError as error:
            self.last_error = error
            if table.is_refusal(error):
                write.outcome = Outcome.REFUSED
        else:
            shown = table.rejected_for(partition, answer)
            write.ended, write.outcome = time.time(), Outcome.ACKNOWLEDGED if shown is None else Outcome.REFUSED
            if shown is not None:
                self.ledger.judge_read(table, partition, shown, f"in a transaction through {address}", write.began)

    def read(self) -> None:
        table = self.dice.choice([table for table in self.ledger.tables if not table.repairs_on_read])
        address, partition, began = self.choose_node(), table.choose_partition(self.dice), time.time()
        if address is None or partition is None:
            return
        try:
            read = table.read(self.connections[address], f"WHERE p = {partition}", native.LOCAL_QUORUM)
        except OSError as error:
            self.avoid(address, error)
        except native.CqlError as error:
            self.last_error = error
        else:
            self.ledger.judge_read(table, partition, read.get(partition, {}), f"at a quorum through {address}", began)


class Ledger:
    """The tables with all their writes, and the reads since the last check."""

    def __init__(self, tables: list[Table], login: native.Login, addresses: Callable[[], list[str]], seed: int) -> None:
        self.tables = tables
        self.login = login
        self.tls: ssl.SSLContext | None = None
        # The nodes that clients may use now.
        self.addresses = addresses
        self.dice = random.Random(seed)
        self.read_count = 0
        self.wrong_reads: list[Finding] = []
        self.clients = contextlib.ExitStack()

    def connect(self, address: str, timeout: float = 30) -> contextlib.AbstractContextManager[native.Connection]:
        return native.connect(address, self.login, timeout, self.tls)

    def table[T: Table](self, kind: type[T]) -> T:
        """Returns the first table of exactly this class."""
        return next(table for table in self.tables if type(table) is kind)

    def writes(self) -> Iterator[Write]:
        return (write for table in self.tables for history in table.histories for write in history)

    def judge_read(self, table: Table, partition: int, read: Cells, where: str, began: float) -> None:
        self.read_count += 1
        mismatches = table.compare(partition, read, began)
        self.wrong_reads.extend(Finding(table, partition, mismatch, where, began) for mismatch in mismatches)

    def fill(self, count: int, tables: list[Table] | None = None, through: list[str] | None = None) -> None:
        """Sends so many writes to each table at full speed, while no other client runs."""

        def fill_table(table: Table) -> None:
            began = time.time()
            with contextlib.closing(Client(self, lambda: through or self.addresses(), timeout=30)) as client:
                for _ in range(max(int(count * table.pace), 3)):
                    client.write(table)
            outcomes = {write.outcome for history in table.histories for write in history if write.began >= began}
            assert Outcome.ACKNOWLEDGED in outcomes, f"{table.name} takes no write: {client.last_error}"

        with ThreadPoolExecutor(len(self.tables)) as pool:
            list(pool.map(fill_table, tables or self.tables))

    def read(self, count: int) -> None:
        """Makes so many reads at full speed."""
        with contextlib.closing(Client(self, self.addresses, timeout=30)) as client:
            for _ in range(count):
                client.read()

    def start(self, rate: float = RATE) -> None:
        """Starts a writer for each table, with about so many writes a second, and two readers."""

        def new_client() -> Client:
            return self.clients.enter_context(contextlib.closing(Client(self, self.addresses, PATIENCE_SECONDS)))

        for table in self.tables:
            self.clients.enter_context(repeating(functools.partial(new_client().write, table), 1 / rate / table.pace))
        for _ in range(2):
            self.clients.enter_context(repeating(new_client().read, 0.5 / rate))

    def stop(self) -> None:
        self.clients.close()

    def write_burst(self) -> None:
        """Interrupts the running clients for many writes at full speed."""
        self.stop()
        self.fill(60)
        self.start()

    @contextlib.contextmanager
    def running(self, rate: float = RATE) -> Iterator[None]:
        with self.clients:
            self.start(rate)
            yield

    def roll_back(self, names: tuple[str, ...], backup_began: float, backup_ended: float) -> None:
        """Records that only a backup is left of these keyspaces and tables."""
        for table in self.tables:
            for history in table.histories if table.keyspace in names or table.name in names else []:
                roll_back(history, backup_began, backup_ended)

    def use_only_new_partitions(self) -> None:
        """Keeps the clients off all present data, until the next check."""
        for table in self.tables:
            table.first_open = len(table.histories)
