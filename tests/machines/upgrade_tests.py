"""`upgrade` by apt and by tarball, under load. Each test finds the cluster as the one before has left it."""

import hashlib
import re

from install import DEFAULT_CACHE, fetch_jars
from oracle import KEYSPACE

from tests.machines.machine import JVM_OPTIONS, Machine
from tests.machines.packages import tarball_name
from tests.machines.releases import RELEASES, Release, unknown_settings
from tests.machines.sudoers import ROOT
from tests.machines.testbed import Test, Testbed

V3_0, V3_11, V4_0, V4_1, V5_0, V6_0 = RELEASES.values()

APT = ("--install", "apt")
# The package of 5.0 brings its Java.
APT_TO_5_0 = (*APT, "--any-java")
ALL_NODES = ("--yes-through", "roll")

# What an operator writes after reading NEWS.txt. A tarball keeps its stock files in `conf.dist`.
CONFIG_SCRIPT = """#!/bin/sh
set -e
cd "$CONF_DIR"
sed -i -E '/^({removed}):/d' cassandra.yaml
[ ! -d ../conf.dist ] || cp ../conf.dist/cassandra-env.sh .
grep -q '^-Xmx' {options_file} || printf '%s\\n' '' {options} >>{options_file}
"""


def converted_for(bed: Testbed, release: Release) -> tuple[str, ...]:
    """Returns the flags for an upgrade to this release, with a script that converts the configuration."""
    jar = fetch_jars(DEFAULT_CACHE, release.version) / f"cassandra-all-{release.version}.jar"
    removed = "|".join(unknown_settings(bed.nodes[0].yaml.read_text(), jar))
    script = bed.cluster.directory / f"to-{release.line}.sh"
    options = " ".join(JVM_OPTIONS)
    script.write_text(CONFIG_SCRIPT.format(removed=removed, options_file=release.options_file, options=options))
    return ("--to", release.version, "--config-script", str(script))


def uploaded(bed: Testbed, release: Release) -> tuple[str, ...]:
    return ("--tarball", str(bed.cluster.installation.repository / tarball_name(release)))


def downloaded(bed: Testbed, release: Release) -> tuple[str, ...]:
    checksum = hashlib.sha256((bed.cluster.installation.repository / tarball_name(release)).read_bytes()).hexdigest()
    return ("--tarball-url", f"{bed.cluster.repository_url}/{tarball_name(release)}", "--sha256", checksum)


def check_versions(bed: Testbed, *wanted: Release) -> None:
    running = sorted(bed.cluster.each(Machine.version))
    assert running == sorted(release.version for release in wanted), f"the nodes run {running}"


def default_javas(bed: Testbed) -> list[int]:
    paths = bed.cluster.each(lambda node: node.container.shell("readlink -f /usr/bin/java"))
    return sorted(int(re.search(r"java-(\d+)-", path)[1]) for path in paths)


def sstable_formats(bed: Testbed) -> set[str]:
    return {path.name[:2] for node in bed.nodes for path in node.sstables(KEYSPACE)}


def apt_upgrades_3_11_to_4_1(bed: Testbed) -> None:
    with bed.harmless("apt-to-4.1", stops=3):
        run = bed.perform("upgrade", *APT, *converted_for(bed, V4_1), *ALL_NODES)
    assert not run.matching("cqlsh failed"), f"replication was not read by CQL while versions were mixed: {run.log}"
    check_versions(bed, V4_1, V4_1, V4_1)
    for node in bed.nodes:
        assert node.container.shell("apt-mark showhold") == "cassandra\n", f"the package is not held on {node}"
        assert not node.container.path("/usr/sbin/policy-rc.d").exists(), f"{node} still forbids starts"


def apt_rolls_a_5_0_canary_back_with_its_java(bed: Testbed) -> None:
    before = [node.yaml.read_text() for node in bed.nodes]
    with bed.harmless("apt-canary", stops=1):
        bed.perform("upgrade", *APT_TO_5_0, *converted_for(bed, V5_0), code=4)
    check_versions(bed, V4_1, V4_1, V5_0)
    assert default_javas(bed) == [8, 8, 17], default_javas(bed)
    with bed.harmless("apt-back", stops=1):
        run = bed.perform("upgrade", *APT, "--back", "--to", V4_1.version)
    assert not run.matching(r"Get:\d+ http"), f"the stopped node waited for a download: {run.log}"
    check_versions(bed, V4_1, V4_1, V4_1)
    assert default_javas(bed) == [8, 8, 8], default_javas(bed)
    assert [node.yaml.read_text() for node in bed.nodes] == before, "a yaml is not as before"


def apt_upgrades_4_1_to_5_0_with_a_pause(bed: Testbed) -> None:
    with bed.harmless("apt-to-5.0", stops=3):
        bed.perform("upgrade", *APT_TO_5_0, *converted_for(bed, V5_0), code=4)
        bed.quorate.go_on(bed.last_job())
    check_versions(bed, V5_0, V5_0, V5_0)


def storage_mode_and_sstables_finish_the_upgrade(bed: Testbed) -> None:
    assert "me" in sstable_formats(bed), f"no SSTable of 3.11 is left to rewrite: {sstable_formats(bed)}"
    finish = ("--storage-mode", "NONE", "--sstables", "--yes-through", "sstables")
    with bed.harmless("storage-mode", stops=3):
        bed.perform("upgrade", *APT, "--to", V5_0.version, *finish)
    assert sstable_formats(bed) == {"oa"}, sstable_formats(bed)
    for node in bed.nodes:
        assert re.search(r"^storage_compatibility_mode: \W?NONE", node.yaml.read_text(), re.MULTILINE), node


def upgrade_to_6_0_is_refused(bed: Testbed) -> None:
    run = bed.perform("upgrade", *APT, "--to", V6_0.version, code=2)
    assert run.matching("is not supported"), run.tail()


def uploaded_tarball_upgrades_3_0_to_3_11(bed: Testbed) -> None:
    with bed.harmless("tarball-to-3.11", stops=3):
        bed.perform("upgrade", *uploaded(bed, V3_11), *converted_for(bed, V3_11), *ALL_NODES)
    check_versions(bed, V3_11, V3_11, V3_11)


def unconverted_configuration_stops_no_node(bed: Testbed) -> None:
    with bed.harmless("unconverted"):
        run = bed.perform("upgrade", *downloaded(bed, V4_0), "--to", V4_0.version, code=1)
    assert run.matching("start_rpc|thrift|jamm"), run.tail()


def downloaded_tarball_upgrades_3_11_to_4_0(bed: Testbed) -> None:
    with bed.harmless("tarball-to-4.0", stops=3):
        bed.perform("upgrade", *downloaded(bed, V4_0), *converted_for(bed, V4_0), *ALL_NODES)
    check_versions(bed, V4_0, V4_0, V4_0)


def tarball_rolls_a_4_1_canary_back(bed: Testbed) -> None:
    with bed.harmless("tarball-canary", stops=1):
        bed.perform("upgrade", *downloaded(bed, V4_1), *converted_for(bed, V4_1), code=4)
    check_versions(bed, V4_0, V4_0, V4_1)
    with bed.harmless("tarball-back", stops=1):
        bed.perform("upgrade", *downloaded(bed, V4_1), "--back", "--to", V4_0.version)
    check_versions(bed, V4_0, V4_0, V4_0)


BY_APT = (
    Test(apt_upgrades_3_11_to_4_1, ROOT, ("upgrade --install apt",), ("3.11", "4.1")),
    Test(apt_rolls_a_5_0_canary_back_with_its_java, ROOT, ("upgrade --back",), ("4.1", "5.0")),
    Test(apt_upgrades_4_1_to_5_0_with_a_pause, ROOT, ("upgrade --install apt",), ("4.1", "5.0")),
    Test(storage_mode_and_sstables_finish_the_upgrade, ROOT, ("upgrade --storage-mode --sstables",), ("5.0",)),
    Test(upgrade_to_6_0_is_refused, ROOT),
)

BY_TARBALL = (
    Test(uploaded_tarball_upgrades_3_0_to_3_11, ROOT, ("upgrade --tarball",), ("3.0", "3.11")),
    Test(unconverted_configuration_stops_no_node, ROOT),
    Test(downloaded_tarball_upgrades_3_11_to_4_0, ROOT, ("upgrade --tarball",), ("3.11", "4.0")),
    Test(tarball_rolls_a_4_1_canary_back, ROOT, ("upgrade --tarball", "upgrade --back"), ("4.0", "4.1")),
)
