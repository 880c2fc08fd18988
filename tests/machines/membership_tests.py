"""The commands that change the ring, on new machines that have neither Java nor Cassandra."""

from membership import check_seeds_are_members, under_load
from oracle import KEYSPACE, Oracle

from tests.machines import FILES
from tests.machines.machine import DATA, Machine, Setup
from tests.machines.packages import java_package_name
from tests.machines.sudoers import ROOT
from tests.machines.testbed import Test, Testbed
from tests.machines.upgrade_tests import APT, downloaded

# What a tarball does not bring.
FETCH_SCRIPT = """#!/bin/sh
set -e
apt-get -qy install {java}
adduser --quiet --system --group --home {home} cassandra
printf '#!/bin/sh\\nexec /opt/cassandra/bin/nodetool "$@"\\n' >/usr/local/bin/nodetool
chmod 755 /usr/local/bin/nodetool
sed s,/usr/sbin/,/opt/cassandra/bin/, >/etc/systemd/system/cassandra.service <<'END'
{unit}
END
systemctl enable cassandra
"""


def boot_spare(bed: Testbed) -> Machine:
    spare = bed.cluster.boot_spare(bed.nodes[0])
    spare.allow(ROOT.text)
    return spare


def new_host_flags(bed: Testbed, new: Machine) -> tuple[str, ...]:
    """Returns the flags that name the host, and install Cassandra as the members have it."""
    host, release = ("--new-host", f"{new} rack={new.rack}"), bed.cluster.release
    if new.setup is not Setup.TARBALL:
        return (*host, *APT)
    script, unit = bed.cluster.directory / "fetch.sh", (FILES / "cassandra.service").read_text()
    script.write_text(FETCH_SCRIPT.format(java=java_package_name(release.javas[0]), home=DATA, unit=unit))
    return (*host, *downloaded(bed, release), "--fetch-script", str(script))


def fourth_node(bed: Testbed) -> Machine:
    """Returns the fourth member, which joins first if there is none."""
    if len(bed.nodes) == 3:
        new = boot_spare(bed)
        bed.perform("grow", *new_host_flags(bed, new), "--keep-seeds", "--no-cleanup")
        bed.nodes.append(new)
    return bed.nodes[3]


def cut_power(bed: Testbed, dead: Machine) -> None:
    """Returns when all others show the node as down."""
    dead.container.cut_power()
    bed.nodes.remove(dead)
    bed.cluster.wait_shown({node.address: "UN" for node in bed.nodes} | {dead.address: "DN"}, bed.nodes)


def check_ownership(node: Machine) -> None:
    """The top directory of a new disk may stay root's: no setting names it."""
    foreign = node.container.shell(f"find {DATA} -mindepth 1 ! -user cassandra ! -name '*quorate-*'")
    assert not foreign, f"Cassandra does not own these files on {node}: {foreign}"


def grow_installs_a_bare_machine(bed: Testbed) -> None:
    oracle, new = Oracle(bed.cluster), boot_spare(bed)
    with under_load(bed.cluster, "grow"):
        bed.perform("grow", *new_host_flags(bed, new))
        bed.nodes.append(new)
    oracle.check()
    check_ownership(new)
    assert new.sstables(KEYSPACE), f"{new} has no rows"


def seeds_are_written(bed: Testbed) -> None:
    first, last = bed.nodes[0].address, bed.nodes[-1].address
    bed.perform("seeds", "--seed", first, "--seed", last)
    assert all(node.seeds() == {first, last} for node in bed.nodes), [node.seeds() for node in bed.nodes]


def replace_installs_a_bare_machine(bed: Testbed) -> None:
    dead, new = fourth_node(bed), boot_spare(bed)
    oracle, tokens = Oracle(bed.cluster), dead.identity().tokens
    cut_power(bed, dead)
    with under_load(bed.cluster, "replace"):
        bed.perform("replace", "--node", dead.address, *new_host_flags(bed, new), "--yes-through", "join")
        bed.nodes.append(new)
    oracle.check()
    check_seeds_are_members(bed.cluster)
    assert new.identity().tokens == tokens, f"{new} does not have the tokens of {dead}"


def shrink_disables_and_wipes(bed: Testbed) -> None:
    leaver = fourth_node(bed)
    oracle = Oracle(bed.cluster)
    with under_load(bed.cluster, "shrink", stops=leaver):
        bed.perform("shrink", "--node", leaver.address, "--wipe", "--yes-through", "leave")
        bed.nodes.remove(leaver)
    oracle.check()
    assert leaver.pid() is None, f"{leaver} still runs"
    assert leaver.container.run("systemctl", "is-enabled", "cassandra").stdout == "disabled\n"
    assert not leaver.container.shell(f"find {DATA}/data {DATA}/data2 -type f"), f"{leaver} still has data"


def scrub_replaces_the_seed(bed: Testbed) -> None:
    """The first node is the only seed that Cassandra 3 has loaded."""
    oracle, node = Oracle(bed.cluster), bed.nodes[0]
    identity, consent = node.identity(), ("--accept-loss", "system_auth", "--yes-through", "replace")
    with under_load(bed.cluster, "scrub-replace", stops=node):
        bed.perform("scrub", "--mode", "replace", "--node", node.address, *consent)
    oracle.check()
    check_ownership(node)
    assert node.identity() == identity, f"{node} has another host id or other tokens"


def replace_prepares_a_new_disk(bed: Testbed) -> None:
    """The node keeps its configuration, and its empty disk belongs to root."""
    oracle, node = Oracle(bed.cluster), bed.nodes[0]
    node.service("stop")
    node.container.shell(f"rm -r {DATA}; mkdir {DATA}")
    bed.perform("replace", "--node", node.address, "--yes-through", "join")
    oracle.check()


def remove_node_after_power_cut(bed: Testbed) -> None:
    dead = fourth_node(bed)
    oracle = Oracle(bed.cluster)
    cut_power(bed, dead)
    with under_load(bed.cluster, "remove-node"):
        bed.perform("remove-node", "--node", dead.address, "--yes-through", "remove")
    oracle.check()


def assassinate_after_power_cut(bed: Testbed) -> None:
    dead = fourth_node(bed)
    oracle, consent = Oracle(bed.cluster), ("--accept-data-loss", dead.identity().host_id)
    cut_power(bed, dead)
    with under_load(bed.cluster, "assassinate"):
        bed.perform("assassinate", "--node", dead.address, *consent, "--yes-through", "assassinate")
    bed.nodes[0].tell("repair", "--full", KEYSPACE)
    oracle.check()


TESTS = (
    Test(grow_installs_a_bare_machine, ROOT, ("grow",)),
    Test(seeds_are_written, ROOT, ("seeds",)),
    Test(replace_installs_a_bare_machine, ROOT, ("replace",)),
    Test(shrink_disables_and_wipes, ROOT, ("shrink",)),
    Test(scrub_replaces_the_seed, ROOT, ("scrub --mode replace",)),
    Test(replace_prepares_a_new_disk, ROOT, ("replace",)),
    Test(remove_node_after_power_cut, ROOT, ("remove-node",)),
    Test(assassinate_after_power_cut, ROOT, ("assassinate",)),
)
