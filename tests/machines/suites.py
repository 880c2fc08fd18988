"""Which tests run on which cluster."""
from tests.machines import (
    data_tests,
    membership_tests,
    metadata_tests,
    production_tests,
    reading_tests,
    service_tests,
    upgrade_tests,
)
from tests.machines.machine import Setup
from tests.machines.production import ProductionMachines
from tests.machines.releases import RELEASES
from tests.machines.testbed import Suite

EVERY_RELEASE = reading_tests.TESTS + service_tests.TESTS + data_tests.TESTS

SUITES = {
    suite.name: suite
    for suite in (
        *(Suite(line, release, EVERY_RELEASE) for line, release in RELEASES.items()),
        Suite("systemd", RELEASES["5.0"], service_tests.FAULTS),
        Suite("metadata", RELEASES["6.0"], metadata_tests.TESTS),
        Suite("ring-apt", RELEASES["5.0"], membership_tests.TESTS),
        Suite("ring-tarball", RELEASES["3.11"], membership_tests.TESTS, setups=(Setup.TARBALL,) * 3),
        Suite("production", RELEASES["5.0"], production_tests.TESTS, cluster_type=ProductionMachines),
        Suite("apt", RELEASES["3.11"], upgrade_tests.BY_APT, upgrades=(RELEASES["4.1"], RELEASES["5.0"])),
        Suite(
            "tarball",
            RELEASES["3.0"],
            upgrade_tests.BY_TARBALL,
            setups=(Setup.TARBALL,) * 3,
            upgrades=(RELEASES["3.11"], RELEASES["4.0"], RELEASES["4.1"]),
        ),
    )
}
