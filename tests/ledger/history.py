"""What happens to a cluster around a backup, and a trial that restores the backup afterwards."""

import random
import time
from typing import NamedTuple

from scenarios import say

from tests.ledger import history_restores as restores
from tests.ledger import tables, views
from tests.ledger.console import NAME
from tests.ledger.ring_operations import Grow
from tests.ledger.tables import GRACE_SECONDS, KEYSPACE, SINGLE_KEYSPACE
from tests.ledger.testbed import Testbed
from tests.ledger.trial import Trial

RESTORES: dict[str, type[restores.Restore]] = {
    "merge": restores.Merge,
    "roll-back": restores.RollBack,
    "as": restores.Copy,
    "stream": restores.Stream,
    "restore-node": restores.RestoreNode,
    "restore-cluster": restores.RestoreCluster,
}
BACKUP, VIEW = "backup", "view"
# In an order in which any of them can follow each other.
EVENTS = ("truncation", "roll-back", "missed", "replication", "grow", "purge")
SHORT_GRACE_SECONDS = 1


class Case(NamedTuple):
    """A trial's description, written as `VERSION/RESTORE[/STEP+STEP+…[/hints]]`."""

    version: str
    restore: str
    steps: tuple[str, ...]
    has_hints: bool

    @classmethod
    def parse(cls, name: str, seed: int) -> Case:
        """Without steps in the name, the seed chooses them and the hints."""
        version, restore, *rest = name.split("/")
        if not rest:
            return cls.choose(version, restore, random.Random(f"{seed} {name}"))
        steps = tuple(rest[0].split("+"))
        assert steps.count(BACKUP) == 1 and {*steps} <= {*EVENTS, BACKUP, VIEW}, f"{name} has wrong steps"
        assert VIEW not in steps or f"{VIEW}+{BACKUP}" in rest[0], f"in {name}, the backup must follow the view"
        assert rest[1:] in ([], ["hints"]), f"{name} has a wrong end"
        return cls(version, restore, steps, bool(rest[1:]))

    @classmethod
    def choose(cls, version: str, restore: str, dice: random.Random) -> Case:
        events = sorted(dice.sample(EVENTS, dice.randint(2, 4)), key=EVENTS.index)
        # A new cluster knows only what happened before the backup.
        at = len(events) if restore == "restore-cluster" else dice.randrange(len(events))
        backup = dice.choice(([BACKUP], [VIEW, BACKUP]))
        return cls(version, restore, (*events[:at], *backup, *events[at:]), dice.random() < 0.5)

    def __str__(self) -> str:
        return f"{self.version}/{self.restore}/{'+'.join(self.steps)}{'/hints' * self.has_hints}"


class History:
    """One trial. The clients write between its steps, to old and new partitions."""

    def __init__(self, bed: Testbed, case: Case) -> None:
        self.bed = bed
        self.case = case
        self.dice = random.Random(f"{bed.seed} {case}")
        self.rows, self.single = tables.Table("rows"), tables.Table("rows", SINGLE_KEYSPACE)
        self.indexed, self.viewed = tables.IndexedTable("indexed", has_sai=False), tables.ViewedTable("viewed")
        self.transactions = tables.TransactionTable("transactions")
        self.short_grace = tables.ShortGraceTable("short_grace")
        self.rolled_back = (self.indexed.name, self.transactions.name)
        self.backup: restores.Backup | None = None
        # The source of the step `roll-back`.
        self.older_backup: restores.Backup | None = None

    def run(self) -> None:
        bed, case = self.bed, self.case
        self.set_up()
        self.restore = RESTORES[case.restore](bed, self.dice)
        steps = {
            BACKUP: self.back_up,
            VIEW: lambda: views.create_unbuilt_view(bed),
            "truncation": self.truncate,
            "roll-back": self.roll_back,
            "missed": self.miss_transactions,
            "replication": self.change_replication,
            "grow": self.grow,
            "purge": self.purge_tombstones,
        }
        for step in case.steps:
            say(f"{time.strftime('%H:%M:%S')} {step}")
            if "roll-back" in case.steps and step in ("roll-back", VIEW, BACKUP) and not self.older_backup:
                self.older_backup = restores.back_up(bed, self.rolled_back)
                bed.ledger.fill(20)
            steps[step]()
            bed.ledger.fill(12)
        self.restore.run(self.backup)
        self.restore.check()

    def set_up(self) -> None:
        bed, counters = self.bed, tables.CounterTable("counters")
        chosen = [self.rows, self.single, self.indexed, self.viewed, self.transactions, self.short_grace, counters]
        bed.cluster.set_hints(self.case.has_hints)
        bed.console.succeed("cluster", "set", NAME, *restores.store_flags(bed))
        bed.start_over(chosen, tables.schema(chosen, bed.data_center))
        bed.ledger.fill(60)
        bed.leave_writes_on_two_replicas(*self.dice.sample(bed.nodes, 2))

    def back_up(self) -> None:
        self.backup = restores.back_up(self.bed)
        if VIEW in self.case.steps:
            views.finish_build(self.bed)

    def truncate(self) -> None:
        """Leaves out the transactions, which Cassandra itself repeats after a `TRUNCATE` from 4.1 on."""
        names = [table.name for table in (self.rows, self.single, self.viewed)]
        self.bed.execute(*(f"TRUNCATE {name}" for name in names))
        restores.forget(self.bed, names)

    def roll_back(self) -> None:
        restores.RollBack(self.bed, self.dice, self.rolled_back).run(self.older_backup)

    def miss_transactions(self) -> None:
        """The others take one node for dead meanwhile, as they do during its restart."""
        bed, absent = self.bed, self.dice.choice(self.bed.nodes)
        others = [node for node in bed.nodes if node is not absent]
        absent.tell("disablegossip")
        bed.cluster.wait_shown({node.address: "UN" for node in others} | {absent.address: "DN"}, others)
        bed.ledger.fill(60, [self.transactions], through=[node.address for node in others])
        absent.tell("enablegossip")
        bed.cluster.wait_up()

    def change_replication(self) -> None:
        """Lowers one factor after a repair, and raises another before it. No cleanup follows."""
        bed = self.bed
        bed.execute(f"ALTER {tables.keyspace_with(SINGLE_KEYSPACE, bed.data_center, 2)}")
        keyspaces = restores.table_flags(restores.KEYSPACES)
        bed.console.succeed("repair", *keyspaces, *restores.QUICK, *restores.QUICK_REPAIR)
        bed.execute(f"ALTER {tables.keyspace_with(KEYSPACE, bed.data_center, self.restore.lowered_factor)}")

    def grow(self) -> None:
        grow = Grow(self.bed, self.dice)
        trial = Trial(self.bed, grow, None, None)
        trial.finish_job([*grow.prepare(), "--no-cleanup", *restores.QUICK])
        trial.wait_for_members()

    def purge_tombstones(self) -> None:
        """A short grace stands for the days that pass. So a later backup has the usual grace again."""
        bed, set_grace = self.bed, f"ALTER TABLE {self.short_grace.name} WITH gc_grace_seconds = {{}}"
        bed.ledger.fill(60, [self.short_grace])
        bed.execute(set_grace.format(SHORT_GRACE_SECONDS))
        time.sleep(SHORT_GRACE_SECONDS + 1)
        for node in bed.nodes:
            for verb in ("flush", "compact"):
                node.tell(verb, *self.short_grace.name.split("."))
        if not self.backup:
            bed.execute(set_grace.format(GRACE_SECONDS))
