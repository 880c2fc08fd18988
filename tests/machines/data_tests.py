"""The commands that work on Cassandra's data, each judged by the rows and by the files on the node."""

import os
import re
import shutil
import time
from pathlib import Path

from oracle import KEYSPACE, ROWS, TABLE, Oracle
from quorate import JOB_TIMEOUT

from tests.machines.machine import DATA as DATA_DIRECTORY
from tests.machines.machine import Machine
from tests.machines.sudoers import DATA, ROOT, SERVICE
from tests.machines.testbed import Test, Testbed

DAY = 86400


def table_of(keyspace: str) -> tuple[str, ...]:
    return ("--keyspace-name", keyspace, "--table", "rows")


def check_owner(node: Machine) -> None:
    """A file of root's in a data directory would stop Cassandra sooner or later."""
    find = f"find {DATA_DIRECTORY}/data*/ -path '*/.quorate*' -prune -o ! -user cassandra -print"
    foreign = node.container.shell(find)
    assert not foreign, f"these files on {node} are not Cassandra's: {foreign}"


def scripts_write_new_sstables(bed: Testbed) -> None:
    # A new keyspace has too few SSTables for Cassandra to compact any by itself.
    node, keyspace = bed.nodes[0], "rewritten"
    oracle = Oracle(bed.cluster, keyspace)
    for command, *args in (["flush"], ["upgradesstables", "--include-all", "yes"], ["compact"]):
        before = node.sstables(keyspace)
        bed.perform(command, "--keyspace-name", keyspace, *args, on=node)
        after = node.sstables(keyspace)
        assert after and not before & after, f"{command} made {after} of {before}"
    oracle.check()


def cleanup_drops_what_a_node_gave_up(bed: Testbed) -> None:
    node, oracle = bed.nodes[0], Oracle(bed.cluster, "shrunk")

    def size() -> int:
        return sum(path.stat().st_size for path in node.sstables("shrunk"))

    try:
        node.tell("flush", "shrunk")
        before = size()
        bed.cluster.execute("ALTER KEYSPACE shrunk WITH replication = {'class': 'NetworkTopologyStrategy', 'dc1': 1}")
        bed.perform("cleanup", "--keyspace-name", "shrunk", on=node)
        assert size() < before, f"{node} has {size()} bytes, and had {before}"
        oracle.check()
    finally:
        bed.cluster.execute("DROP KEYSPACE shrunk")


def change_compaction_changes_its_target(bed: Testbed) -> None:
    node = bed.nodes[0]
    shutil.copy(bed.cluster.installation.jmxterm, node.container.path("/opt/jmxterm.jar"))
    leveled = ("--compaction-parameters-json", '{"class": "LeveledCompactionStrategy"}')
    bed.perform("change-compaction", *TABLE, *leveled, "--jmxterm-jar-location", "/opt/jmxterm.jar", on=node)
    assert "SSTables in each level" in node.tell("tablestats", f"{KEYSPACE}.rows"), f"{node} has no levels"


def only_the_old_snapshot_is_cleared(bed: Testbed) -> None:
    node, tags = bed.nodes[0], {"old", "new"}
    for tag in tags:
        bed.perform("snapshot", "--tag", tag, *TABLE, on=node)
    assert tags <= node.snapshots(), f"{node} has the snapshots {node.snapshots()}"
    for path in node.directory.glob("data*/*/*/snapshots/old"):
        os.utime(path, (time.time() - 8 * DAY,) * 2)
    bed.perform("clear-snapshots", "--days", "7", on=node)
    assert tags & node.snapshots() == {"new"}, f"{node} has the snapshots {node.snapshots()}"


def restore_brings_back_what_backup_saved(bed: Testbed) -> None:
    node, oracle = bed.nodes[0], Oracle(bed.cluster, "saved")
    there = '/var/tmp/store/"$REMOTE_DIR"'
    before = node.snapshots()
    bed.perform("backup", "--upload", f'mkdir -p {there} && cp -R "$LOCAL_DIR/." {there}', on=node)
    assert node.snapshots() == before, "the backup has left a snapshot"
    (tag,) = node.container.path("/var/tmp/store").iterdir()
    bed.cluster.execute("TRUNCATE saved.rows")
    assert oracle.missing_on(node) == ROWS, f"{node} has rows after the TRUNCATE"
    download = ("--download", f'cp -R {there}/. "$LOCAL_DIR"')
    bed.perform("restore", "--tag", tag.name, *download, *table_of("saved"), "--yes-through", "load", on=node)
    missing = oracle.missing_on(node)
    assert missing == 0, f"{node} lacks {missing} rows"


def damage_rows(bed: Testbed, node: Machine, keyspace: str) -> tuple[Oracle, Path]:
    """Writes rows, and inverts bytes in the middle of one of the node's SSTables. Returns that file too."""
    oracle = Oracle(bed.cluster, keyspace)
    # Damage costs a whole chunk, and one of the default size would hold all rows.
    compression = {"class": "LZ4Compressor", "chunk_length_in_kb": 4}
    bed.cluster.execute(f"ALTER TABLE {keyspace}.rows WITH compression = {compression}")
    node.tell("flush", keyspace)
    sstable = max(node.sstables(keyspace), key=lambda path: path.stat().st_size)
    with open(sstable, "r+b") as file:
        middle = sstable.stat().st_size // 2
        os.pwrite(file.fileno(), bytes(byte ^ 0xFF for byte in os.pread(file.fileno(), 64, middle)), middle)
    return oracle, sstable


def check_damaged_rows_are_dropped(oracle: Oracle, node: Machine, sstable: Path) -> None:
    assert not sstable.exists(), f"{sstable} is still live"
    missing = oracle.missing_on(node)
    assert 0 < missing < ROWS, f"{node} lacks {missing} of {ROWS} rows"
    check_owner(node)


def repair_brings_back_what_an_online_scrub_dropped(bed: Testbed) -> None:
    node, table = bed.nodes[0], table_of("online")
    oracle, sstable = damage_rows(bed, node, "online")
    with bed.start("scrub", *table, on=node) as run:
        code = run.ended(JOB_TIMEOUT)
    # From 5.0, Cassandra may fail after it has dropped the rest of the damaged SSTable.
    if code != 0:
        assert run.matching("dropped all rows after the damage"), run.tail()
        bed.quorate.call("continue", "last", "--retry-failed")
    check_damaged_rows_are_dropped(oracle, node, sstable)
    with bed.harmless("repair"):
        bed.perform("repair", *table, "--segments", "1")
    oracle.check()


def offline_scrub_drops_damaged_rows(bed: Testbed) -> None:
    node = bed.nodes[1]
    oracle, sstable = damage_rows(bed, node, "offline")
    with bed.harmless("scrub-offline", stops=1):
        bed.perform("scrub", *table_of("offline"), "--mode", "offline", on=node)
    check_damaged_rows_are_dropped(oracle, node, sstable)


def scrub_replaces_a_damaged_sstable_from_other_replicas(bed: Testbed) -> None:
    node = bed.nodes[2]
    oracle, sstable = damage_rows(bed, node, "deleted")
    damaged = sstable.read_bytes()
    delete = ("--mode", "delete", "--all-sstables", "--yes-through", "delete")
    with bed.harmless("scrub-delete", stops=1):
        bed.perform("scrub", *table_of("deleted"), *delete, on=node)
    (kept,) = sstable.parent.glob(f"quorate-quarantine-*/*/{sstable.name}.quarantined")
    assert kept.read_bytes() == damaged
    oracle.check()
    check_owner(node)


def flatten_keeps_rows_and_identity(bed: Testbed) -> None:
    node = bed.nodes[-1]
    node.tell("flush", KEYSPACE)

    def disks() -> set[str]:
        return {path.relative_to(node.directory).parts[0] for path in node.directory.glob("data*/*/*/*-Data.db")}

    def identity() -> list[str]:
        return sorted(re.findall(r"^(?:ID|Token) .*", node.tell("info", "-T"), re.MULTILINE))

    before = identity()
    assert disks() == {"data", "data2"}, f"the SSTables are only in {disks()}"
    with bed.harmless("flatten", stops=1):
        # The first directory has the node's identity, which then has to move too.
        bed.perform("flatten", "--into", f"{DATA_DIRECTORY}/data2", on=node)
    assert disks() == {"data2"}, f"the SSTables are in {disks()}"
    assert before and identity() == before, f"{node} was {before}, and is {identity()}"
    check_owner(node)


TESTS = (
    Test(scripts_write_new_sstables, SERVICE, ("flush", "upgradesstables", "compact")),
    Test(cleanup_drops_what_a_node_gave_up, SERVICE, ("cleanup",)),
    Test(change_compaction_changes_its_target, SERVICE, ("change-compaction",)),
    Test(only_the_old_snapshot_is_cleared, SERVICE, ("snapshot", "clear-snapshots")),
    Test(restore_brings_back_what_backup_saved, DATA, ("backup", "restore")),
    Test(repair_brings_back_what_an_online_scrub_dropped, SERVICE, ("scrub", "repair")),
    Test(offline_scrub_drops_damaged_rows, DATA, ("scrub --mode offline",)),
    Test(scrub_replaces_a_damaged_sstable_from_other_replicas, DATA, ("scrub --mode delete",)),
    Test(flatten_keeps_rows_and_identity, ROOT, ("flatten",)),
)
