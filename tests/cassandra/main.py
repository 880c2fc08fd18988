"""Tests of quorate on real Cassandra clusters; README.md says what they need."""
from __future__ import annotations

import argparse
import contextlib
import os
import signal
import sys
import time
import traceback
from collections.abc import Iterable, Iterator
from pathlib import Path

import backups
import cql_logins
import cql_verbs
import dead_nodes
import discovery
import drills
import emergencies
import gates
import live_changes
import logins
import lookout
import membership
import metadata_service
import old_data
import named_cluster
import own_plugins
import procedures
import repairs
import reports
import restore_history
import restore_indexes
import roll_backs
import safety
import scenarios
import scripts
import second_tries
import server
import start_checks
import two_centers
import upgrades
import verification
from archive import make_archives
from cluster import Cluster, Shape
from install import DEFAULT_CACHE, HERE, Installation, Missing, install
from node import NodeFault
from quorate import Quorate
from scenarios import Scenario

NIGHTLY = lookout.LONG + gates.LONG + discovery.LONG + cql_logins.LONG + procedures.LONG + scripts.LONG + upgrades.LONG
NIGHTLY += safety.LONG + named_cluster.LONG + server.LONG + cql_verbs.LONG + membership.SCENARIOS + backups.LONG
NIGHTLY += second_tries.LONG
NIGHTLY += old_data.LONG + repairs.LONG
NIGHTLY += restore_indexes.LONG + drills.LONG + roll_backs.LONG + restore_history.LONG
NIGHTLY += dead_nodes.LONG + own_plugins.LONG + emergencies.LONG + reports.LONG
NIGHTLY += live_changes.LONG
NIGHTLY += start_checks.LONG + verification.LONG
NIGHTLY += metadata_service.LONG
# Those of one shape share a cluster, in this order.
SCENARIOS = scenarios.SCENARIOS + lookout.SHORT + two_centers.SCENARIOS + discovery.SHORT + logins.SCENARIOS
SCENARIOS += procedures.SHORT + NIGHTLY

DEFAULT_BINARY = HERE.parent.parent / "target" / "debug" / "quorate"


@contextlib.contextmanager
def timed(what: str) -> Iterator[None]:
    """Prints how long something takes."""
    began = time.monotonic()
    yield
    print(f"{what}: {time.monotonic() - began:.1f} s", flush=True)


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    binary = Path(os.environ.get("QUORATE_BIN") or DEFAULT_BINARY)
    parser.add_argument("--quorate", type=Path, default=binary, help="the binary under test, or env QUORATE_BIN")
    parser.add_argument("--cache", type=Path, default=DEFAULT_CACHE, help="where Cassandra is installed")
    parser.add_argument("--short", action="store_true", help="only a restart and a dead node")
    parser.add_argument("--install-only", action="store_true", help="install what the tests need, and run none")
    parser.add_argument("--keep", action="store_true", help="keep the logs also where everything passes")
    parser.add_argument("--step", action="store_true", help="keep the cluster up, and run the tests named on stdin")
    parser.add_argument("--skip", nargs="+", default=[], metavar="NAME", help="leave out the tests with such names")
    parser.add_argument("names", nargs="*", metavar="NAME", help="tests whose name contains one of these; all")
    return parser.parse_args()


# What every change passes. All run on one cluster of three nodes.
EVERY_CHANGE = (
    "restart_takes_one_node_at_a_time_and_costs_no_request",
    "a_dead_node_holds_the_others",
)


def chosen(names: list[str], skipped: list[str], short: bool) -> list[Scenario]:
    found = [s for s in SCENARIOS if not names or any(name in s.name for name in names)]
    found = [s for s in found if not any(name in s.name for name in skipped)]
    if short:
        by_name = {s.name: s for s in SCENARIOS}
        found = [by_name[name] for name in EVERY_CHANGE if by_name[name] in found]
    if not found:
        raise Missing(f"no test is called like {names}: {', '.join(s.name for s in SCENARIOS)}")
    return found


def present(binary: Path) -> Path:
    if not os.access(binary, os.X_OK):
        raise Missing(f"{binary} can't be run: build it, or name another with --quorate")
    return binary.absolute()


def perform(scenario: Scenario, cluster: Cluster, quorate: Quorate) -> bool:
    """Runs one test; what the one before left down is brought up first."""
    began = time.monotonic()
    try:
        cluster.restore()
        scenario.run(cluster, quorate)
    except Exception as error:  # any fault is this test's failure, and the others go on
        text = traceback.format_exc()
        (cluster.directory / f"{scenario.name}.failure").write_text(text)
        print(f"FAILED {scenario.name}: {error or text.splitlines()[-1]}", flush=True)
        return False
    print(f"ok {scenario.name} ({time.monotonic() - began:.1f} s)", flush=True)
    return True


def named_on_stdin(tests: list[Scenario], cluster: Cluster) -> Iterator[Scenario]:
    """Yields the tests whose names contain a line of standard input, until the input ends."""
    print(f"log in with: ssh -F {cluster.ssh_config} {cluster.nodes[0]}")
    print("type a part of a test's name to run it, or Ctrl-D to take the cluster down", flush=True)
    for part in filter(None, map(str.strip, sys.stdin)):
        found = [test for test in tests if part in test.name]
        if not found:
            print(f"no such test; there are: {', '.join(test.name for test in tests)}", flush=True)
        yield from found


def perform_all(tests: Iterable[Scenario], cluster: Cluster, binary: Path) -> list[bool]:
    """Brings the cluster up for the tests, and down whatever happens."""
    with contextlib.ExitStack() as stack:
        with timed("cluster up"):
            stack.enter_context(cluster)
        quorate = Quorate(binary, cluster)
        with timed("first look at the commands"):
            # Compiles them; later runs find that in quorate's cache.
            quorate.warm_up()
        return [perform(test, cluster, quorate) for test in tests]


def perform_on(shape: Shape, tests: list[Scenario], installation: Installation, args: argparse.Namespace) -> list[bool]:
    """Runs the tests of one shape on a cluster of their own; without one, none has passed."""
    print(f"a cluster of {shape}", flush=True)
    cluster = Cluster(installation, shape)
    results: list[bool] = []
    try:
        results = perform_all(named_on_stdin(tests, cluster) if args.step else tests, cluster, args.quorate)
    except (NodeFault, OSError, AssertionError) as fault:
        print(f"no test was run: {fault}", file=sys.stderr)
    finally:
        if results and all(results) and not args.keep:
            cluster.remove()
        else:
            print(f"logs: {cluster.directory}", flush=True)
    return results


def main() -> int:
    args = arguments()
    # A terminated harness takes its cluster down as an interrupted one does.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    # Also where it was started in the background: what it starts inherits ignored signals, and
    # quorate heeds that.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    for ignored in (signal.SIGHUP, signal.SIGQUIT):
        signal.signal(ignored, signal.SIG_DFL)
    began = time.monotonic()
    try:
        tests = chosen(args.names, args.skip, args.short)
        if not args.install_only:
            args.quorate = present(args.quorate)
        with timed("install"):
            versions = sorted({version for test in tests for version in (test.shape.version, *test.shape.upgrades)})
            installations = {version: install(args.cache, version) for version in versions}
            for installation in installations.values():
                make_archives(installation)
    except (Missing, NodeFault) as fault:
        print(f"cannot test: {fault}", file=sys.stderr)
        return 2
    if args.install_only:
        return 0
    passed = total = 0
    for shape in dict.fromkeys(test.shape for test in tests):
        of_shape = [test for test in tests if test.shape == shape]
        results = perform_on(shape, of_shape, installations[shape.version], args)
        passed += sum(results)
        total += len(results or of_shape)
    print(f"in all: {time.monotonic() - began:.1f} s", flush=True)
    print(f"{passed} passed, {total - passed} failed")
    return 0 if passed == total else 1


if __name__ == "__main__":
    sys.exit(main())
