"""`backups drill` on a spare host, with an encrypted S3 store."""

import json
import secrets

import varied_schema
from backup_commands import PREFIX, UNTHROTTLED, BackupCommands
from backups import SHAPE, with_store, write_rows
from cluster import Cluster
from install import VERSIONS
from node import Node
from oracle import KEYSPACE, ROWS
from quorate import Quorate
from ring_commands import fresh_host
from scenarios import Scenario


def spare_host(commands: BackupCommands) -> Node:
    """Returns a new host that reaches the store, and has all jars in `lib`, as a real one does."""
    cluster = commands.cluster
    host = fresh_host(cluster, cluster.nodes[0])
    for jar in cluster.installation.jars:
        if not jar.name.startswith("cassandra-all-"):
            (host.directory / "lib" / jar.name).symlink_to(jar)
    (host.directory / "data").mkdir(exist_ok=True)
    host.yaml.write_text(f"{host.yaml.read_text()}data_file_directories:\n  - {host.directory}/data\n")
    commands.store.equip(host)
    return host


def run_drill(commands: BackupCommands, host: Node, *flags: str, code: int = 0) -> dict[str | int, int]:
    """Returns the rows by table and by the number of the query. The drill must leave no trace."""
    before = commands.store.objects(PREFIX), host.yaml.read_text()
    answer = commands.backups("drill", "--machine", host.address, "--json", *UNTHROTTLED, *flags, code=code)
    assert (commands.store.objects(PREFIX), host.yaml.read_text()) == before, "the store or the yaml has changed"
    left = list((host.directory / "data").iterdir())
    assert not left, f"the drill has left {left}"
    return {line.get("table") or line["query"]: line["rows"] for line in map(json.loads, answer.stdout.splitlines())}


def history(commands: BackupCommands) -> dict:
    return commands.quorate.ask("repairs", "status", *commands.access())


def check_drills(commands: BackupCommands, *flags: str) -> dict[str | int, int]:
    """Runs a drill that passes, and one that finds damage. Returns the rows of the first.

    The store must have one backup, which is whole again afterwards. Both drills get `flags`.
    """
    host, store = spare_host(commands), commands.store
    rows = run_drill(commands, host, *flags)
    passed = history(commands)["last_drill"]
    assert passed["passed"] and passed["duration_ms"] > 0, passed

    # Encryption hides the names. Each part has its objects in one directory, with hundreds of them.
    directories: dict[str, list[str]] = {}
    for key in store.objects(PREFIX):
        directories.setdefault(key.rpartition("/")[0], []).append(key)
    parts = sorted(directories.values(), key=len)[-len(commands.cluster.nodes) :]
    contents = {key: store.read(key) for key in map(min, parts)}
    for key in contents:
        store.flip_byte(key)
    run_drill(commands, host, *flags, code=1)
    status = history(commands)
    failed = status["last_drill"]
    assert not failed["passed"] and failed["node"] not in (None, passed["node"]), failed
    assert status["last_passed_drill"] == passed, status
    assert (status["last_backup"] or {}).get("job") != failed["tag"].rpartition("-")[2], status
    for key, content in contents.items():
        store.write(key, content)
    return rows


def drill_passes_and_finds_damage(cluster: Cluster, quorate: Quorate) -> None:
    write_rows(cluster)
    varied_schema.create(cluster)
    key_file = cluster.directory / "drill-key"
    key_file.touch(mode=0o600)
    key_file.write_text(secrets.token_hex(32))
    key = ("--encrypt-key-from", f"file:{key_file}")
    with with_store(cluster, quorate) as commands:
        commands.job("backup", *commands.access(), *UNTHROTTLED, *key)
        rows = check_drills(commands, *key, "--require-rows", "--query", f"SELECT count(*) FROM {KEYSPACE}.rows")
    assert rows[f"{KEYSPACE}.rows"] == rows[1] == ROWS and rows["Varied.unused"] == 0, rows


LONG = [Scenario("backups_drill_passes_and_finds_damage", drill_passes_and_finds_damage, SHAPE)] + [
    Scenario(f"backups_on_{version}_drill", drill_passes_and_finds_damage, SHAPE._replace(version=version))
    for version in ("3.11.17", *VERSIONS[:2])
]
