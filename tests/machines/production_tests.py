"""Operations on `ProductionMachines`, each under the ledger's clients and followed by its checker."""

import random
import re
import time

from membership import check_seeds_are_members
from node import JMX_LOGIN
from quorate import JOB_TIMEOUT
from scenarios import say

from tests.ledger import checker
from tests.ledger.console import advised_commands, closing_lines
from tests.ledger.operation import ACCEPT_LOSS
from tests.ledger.placement import Placement
from tests.ledger.restore_operations import RestoreNode
from tests.ledger.ring_operations import Replace
from tests.ledger.tables import KEYSPACE
from tests.machines import network
from tests.machines.machine import DATA, JMX_PASSWORD_FILE, Machine
from tests.machines.membership_tests import boot_spare, check_ownership, cut_power, new_host_flags
from tests.machines.production import QUORATE_LOGIN, STORE, WRITE_TIMEOUT_SECONDS, keystore_password
from tests.machines.sudoers import ROOT
from tests.machines.testbed import NAME, Test, Testbed

# Writes a second to each table.
RATE = 1


def placement(bed: Testbed) -> Placement:
    return Placement.read(bed.nodes[0], bed.cluster.ledger.tables)


def plan(bed: Testbed, *words: str) -> str:
    """Returns the plan of a job as one line."""
    answer = bed.quorate.call("plan", *words, "-c", NAME)
    return " ".join((answer.stdout + answer.stderr).split())


def check_ledger(bed: Testbed, name: str, promise: checker.Promise) -> None:
    verdict = checker.check(bed.cluster.ledger, placement(bed), promise)
    say(f"FIGURES {name}: {verdict}")
    verdict.require_no_violation()


def check_service(node: Machine) -> None:
    """The node starts after a reboot, owns its data, and refuses JMX without a login."""
    assert node.container.run("systemctl", "is-enabled", "cassandra").stdout == "enabled\n"
    check_ownership(node)
    answer = node.container.run("nodetool", "version")
    assert "Credentials required" in answer.stdout + answer.stderr, answer


def configuration(node: Machine) -> dict[str, tuple]:
    """Returns the owner, mode and text of each file, without the seed list and quorate's copies."""
    files = {path: path.stat() for path in node.conf.iterdir() if path.is_file() and ".quorate-" not in path.name}
    return {
        path.name: (stat.st_uid, stat.st_gid, stat.st_mode, re.sub(r"- seeds:.*", "", path.read_text()))
        for path, stat in files.items()
    }


def leave_writes_on_two_replicas(bed: Testbed, one: Machine, other: Machine) -> None:
    """Writes through two nodes that do not reach each other. Only such writes show a missing repair."""
    ledger = bed.cluster.ledger
    plain = [table for table in ledger.tables if table.name == f"{KEYSPACE}.rows"]
    with network.link_cut(one.container.name, other.container.name):
        ledger.fill(100, plain, through=[one.address, other.address])
        # A replica drops the writes that arrive later than this.
        time.sleep(WRITE_TIMEOUT_SECONDS)


def manuals_setup_passes_its_checks(bed: Testbed) -> None:
    bed.look("doctor", "--jmx", "require")
    bed.look("health", "--via", "cql", "--max-latency", "4s")


def grow_keeps_the_hosts_keystore(bed: Testbed) -> None:
    """quorate installs a bare machine, and refuses it until it has secrets. The rest comes from the donor."""
    new = boot_spare(bed)
    refusal = bed.perform("grow", *new_host_flags(bed, new), code=1)
    assert refusal.matching(r"\.p12") and refusal.matching(JMX_PASSWORD_FILE), refusal.tail()
    assert not new.log.exists(), f"{new} was started"
    stores = bed.cluster.provide_secrets(new)
    new.set_settings({"server_encryption_options": stores, "client_encryption_options": stores})
    retry, promise = advised_commands(closing_lines(refusal.lines))[0], checker.Promise(time.time())
    with bed.cluster.ledger.running(RATE), bed.quorate.spawn(retry[0], [str(bed.quorate.binary), *retry]) as run:
        run.succeeds(JOB_TIMEOUT)
        bed.nodes.append(new)
    check_ledger(bed, "grow", promise)
    run.check_no_fallback()
    check_service(new)


def replace_keeps_puppets_files(bed: Testbed) -> None:
    """The dead node is quorate's only seed host, and the only seed in the new host's files."""
    cluster, dead, new = bed.cluster, bed.nodes[0], boot_spare(bed)
    new.install_release(cluster.release, cluster.repository_url)
    new.configure(cluster.release, seed=dead.address)
    new.set_settings({"auto_bootstrap": True})
    cluster.secure(new)
    files, before, model = configuration(new), placement(bed), Replace(bed, random.Random())
    model.emptied = [dead]
    words = ("replace", "--node", dead.address, "--new-host", new.address, "--keep-config", *ACCEPT_LOSS)
    leave_writes_on_two_replicas(bed, *bed.nodes[1:3])
    with cluster.ledger.running(RATE):
        cut_power(bed, dead)
        warnings, began = plan(bed, *words), time.time()
        run = bed.perform(*words, "--yes-through", "join")
        promise = model.promise(before, warnings, began)
        bed.nodes.append(new)
    check_ledger(bed, "replace", promise)
    run.check_no_fallback()
    check_service(new)
    check_seeds_are_members(cluster)
    changed = {name for name, _ in files.items() ^ configuration(new).items()}
    assert not changed, f"these files of {new} have changed: {changed}"


def restore_node_fills_a_new_disk_from_a_backup(bed: Testbed) -> None:
    """The node has the unit that restarts a failed JVM, and its empty disk belongs to root."""
    ledger, node, model = bed.cluster.ledger, bed.cluster.machines[2], RestoreNode(bed, random.Random())
    bed.quorate.call("cluster", "set", NAME, "--store", f"file://{STORE}")
    model.emptied, model.backup_began = [node], time.time()
    with ledger.running(RATE):
        bed.perform("backup", "--label", "nightly").check_no_fallback()
    check_ledger(bed, "backup", checker.Promise(model.backup_began))
    listed = bed.quorate.call("backups", "list", "-c", NAME).stdout
    (tag,) = re.findall(r"(nightly-\w+) .*\bcomplete\b", listed)
    files, before = configuration(node), placement(bed)
    words = ("restore-node", "--host", node.address, "--tag", tag)
    with ledger.running(RATE):
        node.service("stop")
        node.container.shell(f"rm -r {DATA}; mkdir {DATA}")
        warnings, began = plan(bed, *words), time.time()
        bed.perform(*words, "--yes-through", "install")
        promise = model.promise(before, warnings, began)
    check_ledger(bed, "restore-node", promise)
    check_service(node)
    changed = {name for name, _ in files.items() ^ configuration(node).items()}
    assert not changed, f"these files of {node} have changed: {changed}"


def no_password_is_recorded(bed: Testbed) -> None:
    """Searches quorate's output and home, the store, and the machines' homes and logs, which include sudo's."""
    machines = bed.cluster.machines
    # Only the part before the characters that a format may escape.
    passwords = [text.partition("-")[0] for text in (JMX_LOGIN[1], QUORATE_LOGIN[1], *map(keystore_password, machines))]
    places = [bed.quorate.home, bed.quorate.logs, machines[0].container.mounts[STORE]]
    places += [node.container.path(place) for node in machines for place in ("/home", "/root", "/var/log")]
    # For replays, a node keeps a private copy of each of its files that a job has read.
    allowed = {
        (path, keystore_password(node))
        for node in machines
        for path in node.container.path("/root").glob(".quorate/actions/*/files,*/*")
        if not path.stat().st_mode & 0o077
    }
    files = [path for place in places for path in place.rglob("*") if path.is_file()]
    found = {(path, text) for path in files for text in passwords if text.encode() in path.read_bytes()}
    assert files and found <= allowed, f"these files have a password: {found - allowed}"


TESTS = (
    Test(manuals_setup_passes_its_checks, ROOT),
    Test(grow_keeps_the_hosts_keystore, ROOT, ("grow",)),
    Test(replace_keeps_puppets_files, ROOT, ("replace --keep-config",)),
    Test(restore_node_fills_a_new_disk_from_a_backup, ROOT, ("backup --store", "backups list", "restore-node")),
    Test(no_password_is_recorded, ROOT),
)
