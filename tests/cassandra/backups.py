"""`backup --store`, `backups`, and each kind of restore, with a real S3 server."""

import contextlib
import copy
import functools
import hashlib
import json
import subprocess
from collections.abc import Iterator
from pathlib import Path

import varied_schema
from backup_commands import PREFIX, BackupCommands
from cluster import Cluster, Shape
from install import HERE, VERSIONS
from node import Node
from oracle import KEYSPACE, Oracle
from quorate import Quorate
from ring_commands import fresh_host
from s3 import s3_store
from scenarios import Scenario

SHAPE = Shape(cql_login=True, own_reads=True)

# Each node has other rows of this keyspace, so data that goes to the wrong tokens is missed.
UNREPLICATED = "unreplicated"

# A role that no new cluster has.
READER = ("reader", "Vb7-of-the-old-cluster")


@contextlib.contextmanager
def with_store(cluster: Cluster, quorate: Quorate) -> Iterator[BackupCommands]:
    with s3_store(cluster) as store:
        yield BackupCommands(quorate, cluster, store)


def write_rows(cluster: Cluster) -> list[Oracle]:
    """Writes new values into a keyspace of three replicas and into one of a single replica."""
    replication = {"class": "NetworkTopologyStrategy", "dc1": 1}
    cluster.execute(f"CREATE KEYSPACE IF NOT EXISTS {UNREPLICATED} WITH replication = {replication}")
    return [Oracle(cluster), Oracle(cluster, UNREPLICATED)]


def check_rows(oracles: list[Oracle], cluster: Cluster) -> None:
    """Reads the rows from this cluster, which need not be the one that they were written to."""
    for oracle in map(copy.copy, oracles):
        oracle.cluster, oracle.arguments = cluster, [cluster.cql_access, *oracle.arguments[1:]]
        oracle.check()


def make_reader(cluster: Cluster) -> None:
    role, password = READER
    cluster.execute(
        f"CREATE ROLE IF NOT EXISTS {role} WITH LOGIN = true AND PASSWORD = '{password}'",
        f"GRANT SELECT ON KEYSPACE {KEYSPACE} TO {role}",
    )


def read_as(login: tuple[str, str], cluster: Cluster, keyspace: str) -> str:
    """Returns the error of a read by this role, or an empty string."""
    access = cluster.directory / "reader-access.json"
    access.write_text(json.dumps({"login": login}))
    query = f"SELECT * FROM {keyspace}.rows LIMIT 1"
    words = [cluster.installation.python, HERE / "cql.py", access, cluster.nodes[0].address, query]
    answer = subprocess.run(words, check=False, capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=180)
    return answer.stderr.strip()[-500:] if answer.returncode else ""


def check_reader(cluster: Cluster) -> None:
    """The role has its old password and its old grant, and the cluster checks both."""
    error = read_as(READER, cluster, KEYSPACE)
    assert not error, f"the old role cannot read: {error}"
    error = read_as(READER, cluster, UNREPLICATED)
    assert "has no SELECT permission" in error, f"a read without a grant was not refused: {error}"
    error = read_as((READER[0], "wrong"), cluster, KEYSPACE)
    assert "Bad credentials" in error, f"a wrong password was not refused: {error}"


def sha256(path: Path) -> str:
    return hashlib.sha256(path.read_bytes()).hexdigest()


def checksums(node: Node, keyspace: str) -> set[str]:
    return set(map(sha256, node.sstables(keyspace)))


def second_backup_is_differential(cluster: Cluster, quorate: Quorate) -> None:
    # Two SSTables of a keyspace of its own give Cassandra no reason to compact.
    keyspace = "differential"
    with with_store(cluster, quorate) as commands:
        Oracle(cluster, keyspace)
        first = commands.backup("first")
        old_sstables = set().union(*(checksums(node, keyspace) for node in cluster.nodes))
        old_objects = commands.store.objects(PREFIX)
        oracle = Oracle(cluster, keyspace)
        second = commands.backup("second")
        objects = commands.store.objects(PREFIX)

        sstables = [checksum for node in cluster.nodes for checksum in checksums(node, keyspace)]
        assert old_sstables and old_sstables < set(sstables), "the nodes were to keep their SSTables and add new ones"
        for checksum in set(sstables):
            keys = commands.sstable_objects(checksum)
            assert 1 <= len(keys) <= sstables.count(checksum), f"the SSTable {checksum} is stored as {keys}"
            if checksum in old_sstables:
                again = [key for key in keys if objects[key] != old_objects.get(key)]
                assert not again, f"the second backup uploaded {again}"

        listed = json.dumps(json.loads(commands.backups("list", "--json").stdout))
        for tag in (first, second):
            assert json.dumps(tag) in listed, f"{tag} is not in {listed}"
            commands.backups("verify", "--tag", tag)
        left = [node.snapshots() for node in cluster.nodes]
        assert not any(left), f"snapshots were left: {left}"

        # The second backup has the new rows, though part of its files came with the first.
        cluster.execute(f"TRUNCATE {keyspace}.rows")
        oracle.check_lost_on(cluster.nodes)
        commands.restore_keyspace(second, keyspace)
        oracle.check()


def verify_finds_damage(cluster: Cluster, quorate: Quorate) -> None:
    write_rows(cluster)
    with with_store(cluster, quorate) as commands:
        store, tag = commands.store, commands.backup("verified")
        for node, damage in zip(cluster.nodes[:2], (store.flip_byte, store.delete), strict=True):
            path = min(node.sstables(UNREPLICATED))
            (key,) = commands.sstable_objects(sha256(path))
            damage(key)
            answer = commands.backups("verify", "--tag", tag, code=1)
            output = answer.stdout + answer.stderr
            assert sha256(path) in output or f"{path.parent.name}/{path.name}" in output, f"{path} is not in: {output}"
            store.write(key, path.read_bytes())
            commands.backups("verify", "--tag", tag)


def wiped_node_is_restored(cluster: Cluster, quorate: Quorate) -> None:
    oracles, node = write_rows(cluster), cluster.nodes[-1]
    before = node.identity()
    with with_store(cluster, quorate) as commands:
        tag = commands.backup("node")
        node.service("stop")
        node.wipe()
        commands.restore_node(tag, node, repairs=True)
    assert node.serves(), f"restore-node has ended, and {node} serves no clients"
    cluster.wait_up()
    assert node.identity() == before, f"{node} was {before}, and is {node.identity()}"
    check_rows(oracles, cluster)


def three_nodes_stream_into_two(cql_login: bool, cluster: Cluster, quorate: Quorate) -> None:
    oracles = write_rows(cluster)
    make_reader(cluster)
    varied_schema.create(cluster)
    with with_store(cluster, quorate) as commands:
        tag = commands.backup("streamed")
        with Cluster(cluster.installation, SHAPE._replace(racks=2, cql_login=cql_login)) as smaller:
            for node in smaller.nodes:
                commands.store.equip(node)
            BackupCommands(quorate, smaller, commands.store).restore_by_streaming(tag, roles=cql_login)
            check_rows(oracles, smaller)
            varied_schema.check(smaller)
            if cql_login:
                check_reader(smaller)
    smaller.remove()


def destroyed_cluster_is_restored(cluster: Cluster, quorate: Quorate) -> None:
    """The cluster consists of the new hosts afterwards."""
    write_rows(cluster)
    with with_store(cluster, quorate) as commands:
        commands.backup("older")
        oracles = write_rows(cluster)
        make_reader(cluster)
        varied_schema.create(cluster)
        tag = commands.backup("newer")
        tokens = {node.rack: node.identity().tokens for node in cluster.nodes}
        # Neither by address nor by position do the new hosts match the old nodes.
        first, second, third = cluster.nodes
        hosts = [fresh_host(cluster, node) for node in (third, first, second)]
        for node in cluster.nodes:
            node.kill()
            node.wipe()
            cluster.sshd(node).stop()
        cluster.nodes = hosts
        for host in hosts:
            commands.store.equip(host)
            # As a stock node does, this one refuses `enablebinary` until gossip has settled.
            with open(host.yaml.parent / "cassandra-env.sh", "a") as file:
                file.write('JVM_OPTS="$JVM_OPTS -Dcassandra.skip_wait_for_gossip_to_settle=-1"\n')
        commands.restore_cluster(tag, hosts)
    down = [host.address for host in hosts if not host.serves()]
    assert not down, f"restore-cluster has ended, and {down} serve no clients"
    cluster.wait_up()
    restored = {host.rack: host.identity().tokens for host in hosts}
    assert restored == tokens, f"the racks had the tokens {tokens}, and have {restored}"
    check_rows(oracles, cluster)
    varied_schema.check(cluster)
    check_reader(cluster)
    # Before 4.1, this needs the restart in the stage `logins`.
    cluster.execute("CREATE ROLE later", "DROP ROLE later")


LONG = [
    Scenario(f"backups_{name}", run, SHAPE)
    for name, run in {
        "upload_an_sstable_once_and_restore_a_table": second_backup_is_differential,
        "verify_finds_a_flipped_byte_and_a_missing_file": verify_finds_damage,
        "restore_a_wiped_node": wiped_node_is_restored,
        "stream_into_two_nodes_without_a_login": functools.partial(three_nodes_stream_into_two, False),
        "stream_into_two_nodes_with_a_login": functools.partial(three_nodes_stream_into_two, True),
        "restore_a_destroyed_cluster": destroyed_cluster_is_restored,
    }.items()
] + [
    Scenario(f"backups_on_{version}_{name}", run, SHAPE._replace(version=version))
    for version, name, run in (
        ("3.11.17", "restore_a_destroyed_cluster", destroyed_cluster_is_restored),
        (VERSIONS[0], "restore_a_wiped_node", wiped_node_is_restored),
        (VERSIONS[1], "restore_a_destroyed_cluster", destroyed_cluster_is_restored),
    )
]
