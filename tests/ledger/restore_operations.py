"""The restores. Each takes a backup while the clients write, and then causes the loss that it mends."""

import math
import re
import time

from quorate import Running

from tests.ledger.console import NAME
from tests.ledger.operation import ACCEPT_LOSS, REPORT_STALLS, Moment, Operation
from tests.ledger.ring_operations import host_flags
from tests.ledger.tables import GRACE_SECONDS, KEYSPACE, SINGLE_KEYSPACE

KEYSPACES = (KEYSPACE, SINGLE_KEYSPACE)
HAS_FINDINGS = 6


def printed_truncations(run: Running) -> dict[str, str]:
    """Returns the `TRUNCATE` statements that a job has printed, by table."""
    matches = re.finditer(r'TRUNCATE "(\w+)"\."(\w+)";', "\n".join(run.lines))
    return {f"{match[1]}.{match[2]}": match[0] for match in matches}


class Restoring(Operation):
    def back_up(self) -> list[str]:
        """Backs up all nodes, and writes more. Returns the flags that name the backup."""
        bed, directory = self.bed, self.bed.cluster.directory / "store"
        directory.mkdir(exist_ok=True)
        store, earlier = ["--store", f"file://{directory}"], bed.console.jobs()
        self.backup_began = time.time()
        bed.console.succeed("backup", *store, "--bandwidth", "off", "--transfers", "4", "--stable", "0s")
        self.backup_ended = time.time()
        (job,) = bed.console.jobs() - earlier
        bed.ledger.write_burst()
        return [*store, "--tag", f"backup-{job.name}"]

    def erase(self, statements: list[str], names: tuple[str, ...] = KEYSPACES) -> None:
        """Runs the statements that empty these keyspaces or tables. The clients then go on with new partitions."""
        ledger = self.bed.ledger
        ledger.stop()
        for statement in statements:
            self.bed.execute(statement)
        ledger.roll_back(names, self.backup_began, self.backup_ended)
        ledger.use_only_new_partitions()
        ledger.start()


class RestoreTables(Restoring):
    moments = (Moment.IMPORT,)

    def prepare(self) -> list[str]:
        return ["restore", *self.back_up(), "--table", KEYSPACE]

    def on_pause(self, run: Running) -> None:
        logs = self.bed.console.succeed("logs", "last")
        statements = printed_truncations(logs)
        assert statements, f"the job prints no TRUNCATE: {run.tail()}"
        self.erase(list(statements.values()), tuple(statements))

    def after_cancel(self, words: list[str]) -> list[str]:
        return [*words, "--yes-through", "load"]


class RollBack(Restoring):
    moments = (Moment.IMPORT, Moment.REPAIR)

    def prepare(self) -> list[str]:
        return ["restore", "--roll-back", "--recreate-tables", *self.back_up(), "--table", KEYSPACE]

    def on_pause(self, run: Running) -> None:
        self.bed.ledger.stop()
        self.bed.ledger.roll_back((KEYSPACE,), self.backup_began, self.backup_ended)

    def on_failure(self, run: Running, words: list[str]) -> list[str] | None:
        """After a node's restart, the job cannot rule out writes, and asks for another roll-back."""
        return words if run.process.returncode == HAS_FINDINGS else None

    def follows(self, words: list[str]) -> bool:
        """Leaves out the command that undoes the job."""
        return words[0] != "restore"


class RestoreByStreaming(Restoring):
    moments = (Moment.STREAM, Moment.SESSION_END)

    def prepare(self) -> list[str]:
        backup = self.back_up()
        self.erase([f"DROP KEYSPACE {keyspace}" for keyspace in KEYSPACES])
        return ["restore", *backup, "--stream", "--yes-through", "load", *REPORT_STALLS]


class RestoreNode(Restoring):
    loses_data = True
    moments = (Moment.START, Moment.REPAIR)

    def prepare(self) -> list[str]:
        return self.lose_target(self.back_up())

    def lose_target(self, backup: list[str]) -> list[str]:
        self.bed.lose(self.target)
        self.mover = self.target
        self.managed = self.joining = self.emptied = [self.target]
        return ["restore-node", *backup, "--node", self.target.address, "--yes-through", "install"]

    def warns_of_stale_reads(self, plan: str) -> bool:
        """The plan's warning holds only if members have changed since the backup, and none has."""
        return False


class RestoreNodeTooLate(RestoreNode):
    """The tombstones of rows in the backup have expired. If quorate refuses, the node is replaced instead."""

    SHORTER_GRACE_SECONDS = 20
    replacement_plan = ""

    def prepare(self) -> list[str]:
        backup = self.back_up()
        self.set_grace(self.SHORTER_GRACE_SECONDS)
        time.sleep(self.SHORTER_GRACE_SECONDS)
        # On a slow machine, the check of the node's downtime would refuse first.
        return [*self.lose_target(backup), "--allow-long-down"]

    def set_grace(self, seconds: int) -> None:
        self.bed.execute(f"ALTER TABLE {KEYSPACE}.short_grace WITH gc_grace_seconds = {seconds}")

    def on_failure(self, run: Running, words: list[str]) -> list[str] | None:
        if not run.matching("--allow-old-backup"):
            return None
        self.backup_began = -math.inf
        words = ["replace", "--node", self.target.address, *ACCEPT_LOSS, "--yes-through", "join"]
        self.replacement_plan = self.bed.console.plan(words)
        return words

    def warns_of_stale_reads(self, plan: str) -> bool:
        return Operation.warns_of_stale_reads(self, self.replacement_plan)

    def clean_up(self) -> None:
        self.set_grace(GRACE_SECONDS)


class RestoreCluster(Restoring):
    moments = (Moment.START,)

    def prepare(self) -> list[str]:
        words = self.lose_cluster(self.back_up())
        self.erase([], (*KEYSPACES, "system_auth"))
        return words

    def lose_cluster(self, backup: list[str]) -> list[str]:
        bed = self.bed
        self.leaving = list(bed.nodes)
        self.managed = self.joining = [bed.cluster.add_spare(node) for node in bed.nodes]
        for node in bed.nodes:
            node.kill()
        bed.console.succeed("cluster", "remove", NAME)
        names = ["--name", NAME, "--cluster-name", "quorate test"]
        return ["restore-cluster", *backup, *names, *host_flags(self.joining), *bed.access_flags()]
