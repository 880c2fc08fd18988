"""`restart`, `reboot` and `configure` under systemd. The first two nodes have an init script, the last a unit."""

import re
from pathlib import Path

from scenarios import RUN_TIMEOUT

from tests.machines.sudoers import ROOT, SERVICE
from tests.machines.testbed import Test, Testbed
from tests.support.waits import wait_for

REBOOT = ("--reboot-command", "sudo -n systemctl reboot")


def restart_takes_one_node_at_a_time(bed: Testbed) -> None:
    targets = ",".join(node.address for node in bed.nodes[1:])
    with bed.harmless("restart", stops=2):
        bed.perform("restart", "--host", targets).check_no_fallback()


def reboot_boots_the_machine_once(bed: Testbed) -> None:
    node = bed.nodes[1]
    boots = node.container.boots
    with bed.harmless("reboot", stops=1):
        bed.perform("reboot", *REBOOT, on=node)
    assert node.container.boots == boots + 1, f"{node} booted {node.container.boots - boots} times"


def configure_reaches_the_server(bed: Testbed) -> None:
    node, secret = bed.nodes[0], bed.cluster.directory / "keystore"
    secret.write_text("not a key")
    change = ("--set", "read_request_timeout_in_ms=8500", "--jvm=-Xms400M", "--jvm=-Xmx400M")
    with bed.harmless("configure", stops=1):
        bed.perform("configure", *change, "--file", f"{secret}:keystore.jks", on=node)
    timeouts = re.findall(r"\bread_request_timeout\w*=(\d+)", node.log.read_text())
    assert timeouts[-1] == "8500", f"{node} has started with the timeouts {timeouts}"
    heap = re.findall(r"-Xmx\w+", Path(f"/proc/{node.pid()}/cmdline").read_text())
    assert heap == ["-Xmx400M"], f"{node} runs with {heap}"
    for account, may_read in (("cassandra", True), ("ops", False)):
        answer = node.container.run("runuser", "-u", account, "--", "cat", "/etc/cassandra/keystore.jks")
        assert (answer.returncode == 0) == may_read, f"{account} reads the uploaded file: {answer}"


def forgotten_sudo_drains_nothing(bed: Testbed) -> None:
    with bed.harmless("forgotten-sudo"):
        for command, *args in (["restart"], ["reboot"], ["configure", "--set", "concurrent_reads=5"]):
            run = bed.quorate.perform(command, *args, code=3)
            assert run.matching("--sudo"), run.tail()
        assert "--sudo" in bed.quorate.look("doctor", code=1).stdout


def configure_rolls_back_under_both_kinds_of_service(bed: Testbed) -> None:
    """The init script leaves a unit that is active without a process; the unit starts the failing JVM in a loop."""
    for node in bed.nodes[-2:]:
        before = node.yaml.read_text()
        with bed.harmless(f"roll-back-{node}", stops=1):
            run = bed.perform("configure", "--set", "no_such_key=1", "--allow-unknown-settings", on=node, code=1)
        assert run.matching(r"rolled back, healthy.*no_such_key"), run.tail()
        assert node.yaml.read_text() == before, f"the yaml of {node} is not as before"


def restart_starts_a_jvm_that_died_behind_an_init_script(bed: Testbed) -> None:
    """systemd still takes the service for active, so `start` alone would do nothing."""
    node = bed.nodes[1]
    node.kill()
    bed.cluster.wait_shown({other.address: "DN" if other is node else "UN" for other in bed.nodes}, bed.nodes[:1])
    assert node.container.run("systemctl", "is-active", "cassandra").stdout == "active\n"
    bed.perform("restart", on=node)
    assert node.serves()


def reboot_is_not_repeated_after_a_crash_of_quorate(bed: Testbed) -> None:
    node = bed.nodes[-1]
    boots = node.container.boots
    with bed.harmless("reboot-and-crash", stops=1):
        with bed.start("reboot", *REBOOT, on=node) as run:
            wait_for(f"{node} to boot", lambda: node.container.boots > boots or run.process.poll(), RUN_TIMEOUT)
            run.kill()
        bed.quorate.go_on(bed.last_job())
    assert node.container.boots == boots + 1, f"{node} booted {node.container.boots - boots} times"


TESTS = (
    Test(restart_takes_one_node_at_a_time, SERVICE, ("restart",)),
    Test(reboot_boots_the_machine_once, SERVICE, ("reboot",)),
    Test(configure_reaches_the_server, ROOT, ("configure",)),
)

# These depend on systemd more than on the release.
FAULTS = (
    Test(forgotten_sudo_drains_nothing, SERVICE),
    Test(restart_starts_a_jvm_that_died_behind_an_init_script, SERVICE),
    Test(reboot_is_not_repeated_after_a_crash_of_quorate, SERVICE),
    Test(configure_rolls_back_under_both_kinds_of_service, ROOT),
)
