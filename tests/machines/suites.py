"""Which tests run on which cluster."""
import data_tests
import membership_tests
import metadata_tests
import reading_tests
import service_tests
import upgrade_tests
from machine import Setup
from releases import RELEASES
from testbed import Suite

EVERY_RELEASE = reading_tests.TESTS + service_tests.TESTS + data_tests.TESTS

SUITES = {
    suite.name: suite
    for suite in (
        *(Suite(line, release, EVERY_RELEASE) for line, release in RELEASES.items()),
        Suite("systemd", RELEASES["5.0"], service_tests.FAULTS),
        Suite("metadata", RELEASES["6.0"], metadata_tests.TESTS),
        Suite("ring-apt", RELEASES["5.0"], membership_tests.TESTS),
        Suite("ring-tarball", RELEASES["3.11"], membership_tests.TESTS, setups=(Setup.TARBALL,) * 3),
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
