"""The life of a cluster. The tests follow each other, and each creates a cluster if it needs one."""

import contextlib
import time
from collections.abc import Callable, Iterator
from types import SimpleNamespace

from traffic import Traffic

from tests.lifecycle import tarball
from tests.lifecycle.lab import NAME, Host, Lab
from tests.lifecycle.ledger import Ledger
from tests.lifecycle.provider_tests import links
from tests.lifecycle.ring_checks import check_ownership, check_ring, local
from tests.lifecycle.watchers import check_files, default_login_fails
from tests.machines import releases
from tests.support import native

# Requests a second, of each kind of client.
RATE = 10
QUICK = ("--stable", "0s")
REFUSED, FAILED, PAUSED = 2, 1, 4
JOINING = "JOINING: sleeping"


def logged_on_new_machine(lab: Lab, text: str) -> Callable[[], bool]:
    old = set(lab.nodes)
    return lambda: any(host.has_logged(text) for host in set(lab.nodes) - old)


@contextlib.contextmanager
def under_load(
    lab: Lab, name: str, data_center: str, stops_nodes: bool = False, is_excused: Callable[[dict], bool] | None = None
) -> Iterator[None]:
    # The driver may keep a connection to any contact point, so it gets only the local nodes.
    nodes = [host for host in lab.nodes if local(lab, host)["data_center"] == data_center]
    with Traffic(SimpleNamespace(**vars(lab), nodes=nodes), name, rate=RATE, data_center=data_center) as traffic:
        began = time.monotonic()
        yield
        seconds = time.monotonic() - began
    if is_excused:
        traffic.excuse(is_excused)
    (traffic.check_goodbyes_alone if stops_nodes else traffic.check_unharmed)(seconds)


def create_flags(lab: Lab, machines: str, settings: dict[str, str]) -> list[str]:
    flags = ["--name", NAME, "--provider", "netns", "--new-machines", machines]
    flags += ["--cassandra-version", lab.installation.version]
    if lab.installation.version.startswith("4."):
        flags += ["--ignore-check", "java"]
    return flags + [f"--provider-setting={key}={value}" for key, value in settings.items()]


def delete_with(lab: Lab, *flags: str, kills: tuple[Callable[[], bool], ...] = (), code: int = 0) -> list[str]:
    consent = ("--yes-through", flags[-1].removeprefix("--"))
    return lab.job("delete", "-c", NAME, "--confirm", NAME, *flags, *consent, kills=kills, code=code).lines


def create(lab: Lab, kills: tuple[Callable[[], bool], ...] = ()) -> None:
    flags = [*create_flags(lab, "3 zones=a,b,c", lab.provider.settings), "--tarball", str(lab.tarball), *QUICK]
    with default_login_fails(lab):
        # Without the dynamic snitch, a node answers a read at ONE from its own data.
        lab.job("create", *flags, "--num-tokens", "4", "--set", "dynamic_snitch=false", kills=kills)
    assert lab.password_file.stat().st_mode & 0o777 == 0o600
    check_ring(lab, "dc1", 4)
    check_ownership(lab)


def move_dc(lab: Lab) -> None:
    old, ledger = tuple(lab.nodes), Ledger(lab, "dc1")
    flags = ["-c", NAME, "--from", "dc1", "--new-machines", "3 dc=dc2 zones=a,b,c", "--num-tokens", "16", "--whole"]
    flags += ["--tarball", str(lab.tarball), "--clients-are-local", "--quiet-time", "5s", "--delete-machines"]
    kills = (logged_on_new_machine(lab, JOINING), logged_on_new_machine(lab, "Executing streaming plan for Rebuild"))
    with default_login_fails(lab), under_load(lab, "add", "dc1"), ledger.growing(), ledger.new_nodes_open_with_rows():
        lab.job("move-dc", *flags, *QUICK, kills=kills, code=PAUSED)
    check_files(lab, lab.login[1])
    kills = (lambda: any(host.has_logged("LEAVING: sleeping") for host in old),)
    # On an old node, the prober would be a client that has not moved.
    with default_login_fails(lab, old), under_load(lab, "remove", "dc2"), ledger.growing(old):
        lab.job("continue", lab.last_job(), "--yes-through", "drop-replicas", kills=kills)
    for host in lab.nodes:
        ledger.check(host)
    check_ring(lab, "dc2", 16)
    check_ownership(lab)


def replace_all(lab: Lab) -> None:
    old, before = lab.nodes, {host.zone: local(lab, host) for host in lab.nodes}
    data_center = before["a"]["data_center"]
    ledger = Ledger(lab, data_center)
    flags = ["-c", NAME, "--all", "--new-machine", "--delete-machines", "--tarball", str(lab.tarball), *QUICK]
    kills = (
        logged_on_new_machine(lab, "JOINING: "),
        lambda: len(left := set(old) & set(lab.nodes)) == 2 and any(is_stopping(host) for host in left),
    )
    load = under_load(lab, "replace", data_center, stops_nodes=True)
    with default_login_fails(lab), load, ledger.growing(), ledger.new_nodes_open_with_rows():
        lab.job("replace", *flags, "--yes-through", "join-1", kills=kills)
    assert not set(old) & set(lab.nodes), "an old machine is left"
    for host in lab.nodes:
        assert local(lab, host) == before[host.zone], f"{host.address} lacks the tokens of its predecessor"
        ledger.check(host)
    check_ring(lab, data_center, len(before["a"]["tokens"]))


def is_stopping(host: Host) -> bool:
    log = host.log.read_text()
    return log.rfind("Announcing shutdown") > log.rfind("Cassandra version:")


def delete(lab: Lab) -> None:
    hosts, flags = lab.nodes, ("--purge", "--delete-machines")
    foreign = lab.provider.call("create", name=lab.provider.records()[0]["name"], tag="another-cluster")
    assert lab.job("delete", "-c", NAME, "--confirm", "other", *flags, code=REFUSED).matching("you typed other")
    with native.connect(hosts[1].address, lab.login) as client:
        address, _ = client.stream.getsockname()
        lines = delete_with(lab, *flags, code=FAILED)
        assert any(f"admin@{address}" in line for line in lines), f"the client is not named: {lines[-6:]}"
    assert all(local(lab, host) for host in hosts)
    kills = (lambda: all(is_stopping(host) for host in hosts),)
    delete_with(lab, *flags, kills=kills)
    assert [machine["id"] for machine in lab.provider.records()] == [foreign["id"]]
    assert lab.provider.ssh(foreign, "uname -n").strip() == foreign["id"]
    lab.provider.call("delete", **foreign)
    assert not [link for link in links() if link.startswith(("qb-", "qm-"))]
    assert not (lab.home / "clusters" / f"{NAME}.toml").exists(), "the cluster is still saved"


def killed_create(lab: Lab) -> None:
    """After `delete`, the new machines have known addresses with new host keys."""
    events = ("Created default superuser", JOINING, "Starting repair command")
    create(lab, (lambda: bool(lab.nodes), *(logged_on_new_machine(lab, text) for text in events)))
    hosts = lab.nodes
    assert all(any(host.root.rglob("*-Data.db")) for host in hosts)
    delete_with(lab, "--purge")
    assert lab.nodes == hosts and not any(any(host.root.rglob("*-Data.db")) for host in hosts)
    machine = lab.provider.call("create", **lab.provider.records()[0])
    wait = "while service cassandra status; do sleep 0.2; done"
    console = lab.provider.ssh(machine, f"service cassandra start; {wait}; cat /var/log/cassandra.out")
    assert "deleted_by_quorate_job" in console, f"a deleted node must refuse to start: {console[-500:]}"
    lab.provider.delete_all()


def full_tarball(lab: Lab) -> None:
    """The manual's recipe, with Cassandra's own scripts and delays, and without an image."""
    tree, file = lab.directory / "tree", lab.directory / "full.tar.gz"
    releases.build_tree(releases.Release(lab.installation.version, (17,)), lab.installation.cache, tree)
    tarball.pack(tree, file)
    flags = create_flags(lab, "1", {"directory": str(lab.provider.directory)})
    with default_login_fails(lab):
        lab.job("create", *flags, "--tarball", str(file))
    assert len(local(lab, lab.nodes[0])["tokens"]) == 16
    delete_with(lab, "--delete-machines")
    assert not lab.nodes


TESTS = {test.__name__: test for test in (create, move_dc, replace_all, delete, killed_create, full_tarball)}


def run(name: str, lab: Lab) -> None:
    needs_cluster = TESTS[name] in (move_dc, replace_all, delete)
    if needs_cluster and not lab.nodes:
        create(lab)
    elif lab.nodes and not needs_cluster:
        delete_with(lab, "--delete-machines")
    TESTS[name](lab)
