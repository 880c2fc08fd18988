"""The description of one operation, which a trial runs."""

import enum
import math
import random
import re
import time
from datetime import datetime

from node import Node
from quorate import Running

from tests.ledger.checker import Promise
from tests.ledger.model import Write
from tests.ledger.placement import Placement
from tests.ledger.tables import SINGLE_KEYSPACE, Table
from tests.ledger.testbed import Testbed
from tests.ledger.workload import Finding

ACCEPT_LOSS = ("--accept-loss", SINGLE_KEYSPACE)
REPORT_STALLS = ("--stall-after", "60s")
LOSS_WARNING = rf"DATA LOSS in these keyspaces: {SINGLE_KEYSPACE}|keyspaces with one replica[^.]* are lost"


class Moment(enum.Enum):
    """A point in an operation at which a fault can strike: a node has logged a line with this pattern."""

    DRAIN = "DRAINING"
    START = "Cassandra version:"
    ANNOUNCE = "(JOINING|LEAVING): sleeping|Advertising removal"
    STREAM = r"Prepare completed\..*[1-9]\d\d\.\d+KiB|Prepare completed\..*MiB"
    SESSION_END = r"Session with \S+ is complete"
    REBUILD = "rebuild from dc"
    LEAVE = "LEAVING: sleeping"
    REPAIR = "Starting repair command"
    IMPORT = "Loading new SSTables"


class Operation:
    # The ring sizes at which it can begin.
    sizes: tuple[int, ...] = (3, 4)
    moments: tuple[Moment, ...] = ()
    # Whether the job repairs all ranges. Otherwise it repairs those of `emptied`.
    repairs_all = False
    # Whether it fills `emptied`.
    loses_data = False

    def __init__(self, bed: Testbed, dice: random.Random) -> None:
        self.bed = bed
        self.dice = dice
        # The member that the operation is about, if it needs one.
        self.target = dice.choice(self.candidates())
        # The moving node. Without one, it is the node that logs the moment.
        self.mover: Node | None = None
        # The nodes that the job starts itself. The operator starts any other that has died.
        self.managed: list[Node] = []
        self.joining: list[Node] = []
        self.leaving: list[Node] = []
        # The members whose data is lost or given up, and the time before which a backup has it.
        self.emptied: list[Node] = []
        self.backup_began = -math.inf

    def candidates(self) -> list[Node]:
        return self.bed.nodes

    def prepare(self) -> list[str]:
        """Causes what the operation is meant to mend, while the clients run. Returns its command line."""
        raise NotImplementedError

    def is_finished(self, run: Running) -> bool:
        """Returns whether the operator needs no further run of the job."""
        return run.process.returncode == 0

    def on_pause(self, run: Running) -> None:
        """Does the operator's part when the job has stopped between two stages."""

    def on_stall(self) -> None:
        """Follows the manual when the job reports a stall."""
        raise AssertionError(f"the job stalls, and the manual has no step for that: {self.bed.console.current.tail()}")

    def on_unseen_process(self) -> None:
        """Reacts to a long wait for a node whose process quorate cannot tell from the machine's other servers."""

    def abort(self) -> None:
        """Follows the manual's steps for ending the work that goes on in Cassandra without quorate."""

    def after_cancel(self, words: list[str]) -> list[str]:
        """Returns the command that begins again. Unless the manual knows a way, the job is reopened."""
        return ["continue", "last", "--reopen"]

    def on_failure(self, run: Running, words: list[str]) -> list[str] | None:
        """Does what a failure of the job `words` asks for. Returns the next command, unless that is the printed one."""
        return None

    def follows(self, words: list[str]) -> bool:
        """Returns whether the operator runs this command, which the finished job has named."""
        return True

    def clean_up(self) -> None:
        """Undoes what would be in the way of the next operation, after the check."""

    def affects(self, table: Table) -> bool:
        """Returns whether the nodes in `emptied` lose their data of this table."""
        return True

    def warns_of_stale_reads(self, plan: str) -> bool:
        return "QUORUM reads may miss" in plan

    def promise(self, before: Placement | None, plan: str, began: float) -> Promise:
        """Returns the promise of the job, which has just ended."""
        ended = time.time()
        # Each of these nodes has taken writes until its drain.
        stopped = {node.address: max(began, last_drain(node)) for node in self.emptied}
        warns_of_stale_reads, warns_of_loss = self.warns_of_stale_reads(plan), bool(re.search(LOSS_WARNING, plan))

        def emptied_replicas(table: Table, partition: int) -> set[str]:
            return stopped.keys() & before.replicas(table, partition) if before and self.affects(table) else set()

        def repairs(table: Table, partition: int) -> bool:
            return table.keyspace != SINGLE_KEYSPACE and (self.repairs_all or bool(emptied_replicas(table, partition)))

        def allows_stale_read(finding: Finding) -> bool:
            is_affected = bool(emptied_replicas(finding.table, finding.partition))
            return warns_of_stale_reads and is_affected and began < finding.time < ended

        def accepts_loss(table: Table, write: Write) -> bool:
            if not warns_of_loss or table.keyspace != SINGLE_KEYSPACE or write.is_due(self.backup_began):
                return False
            return any(write.began < stopped[node] for node in emptied_replicas(table, write.partition))

        return Promise(began, repairs, allows_stale_read, accepts_loss)


def last_drain(node: Node) -> float:
    stamps = re.findall(r"\] (\S+ \S+) \S+ - DRAIN", node.log.read_text(errors="replace"))
    return datetime.fromisoformat(stamps[-1]).timestamp() if stamps else -math.inf
