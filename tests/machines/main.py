"""Tests of quorate on machines with systemd, for every release of Cassandra. README.md says what they need."""

import argparse
import os
import shutil
import signal
import subprocess
import sys
import time
import traceback
from pathlib import Path

from install import DEFAULT_CACHE, Missing
from node import NodeFault

from tests.machines import network, supplies, table
from tests.machines.container import own_cgroups, remove_cgroup
from tests.machines.machines import Machines
from tests.machines.suites import SUITES
from tests.machines.testbed import Suite, Test, Testbed
from tests.support.native import CqlError
from tests.support.paths import QUORATE, ROOT

TEST_FAILURES = (
    AssertionError, CqlError, NodeFault, OSError, LookupError, TypeError, ValueError, subprocess.SubprocessError
)


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--quorate", type=Path, default=QUORATE, help="the binary under test")
    parser.add_argument("--cache", type=Path, default=ROOT / "target/machines", help="the place of images and packages")
    parser.add_argument("--only", action="append", metavar="TEXT", help="run only tests whose name contains this")
    parser.add_argument("--keep", action="store_true", help="keep the logs of suites that pass too")
    parser.add_argument("--hold", action="store_true", help="keep each cluster up after its tests, until Ctrl-C")
    parser.add_argument("--write-table", action="store_true", help="write the results into the manual's table")
    parser.add_argument("--inside", type=Path, help=argparse.SUPPRESS)
    parser.add_argument("suites", nargs="*", metavar="SUITE", help=f"any of {', '.join(SUITES)}; by default all")
    args = parser.parse_args()
    if unknown := set(args.suites) - set(SUITES):
        parser.error(f"there is no suite {', '.join(sorted(unknown))}")
    return args


def chosen_suites(args: argparse.Namespace) -> list[Suite]:
    suites = [SUITES[name] for name in args.suites or SUITES]
    if args.only:
        suites = [
            suite._replace(tests=tuple(test for test in suite.tests if any(t in test.run.__name__ for t in args.only)))
            for suite in suites
        ]
    if not any(suite.tests for suite in suites):
        raise Missing(f"no test of these suites is called like {args.only}")
    return [suite for suite in suites if suite.tests]


def run_test(suite: Suite, test: Test, bed: Testbed) -> bool:
    name, began = f"{suite.name} {test.run.__name__}", time.monotonic()
    try:
        if not all(node.serves() for node in bed.nodes):
            bed.cluster.restore()
        bed.allow(test.sudoers)
        test.run(bed)
    except TEST_FAILURES as error:
        text = traceback.format_exc()
        (bed.cluster.directory / f"{test.run.__name__}.failure").write_text(text)
        print(f"FAILED {name}: {str(error) or text.splitlines()[-2].strip()}", flush=True)
        return False
    print(f"ok {name} ({time.monotonic() - began:.0f} s)", flush=True)
    return True


def run_suite(suite: Suite, cluster: Machines, args: argparse.Namespace) -> list[bool]:
    """Returns whether each test passed. The list ends before the first test that could not run."""
    results, began = [], time.monotonic()
    try:
        with cluster:
            bed = Testbed(cluster, args.quorate.absolute())
            print(f"{suite.name}: {suite.release.version} is up after {time.monotonic() - began:.0f} s", flush=True)
            for test in suite.tests:
                results.append(run_test(suite, test, bed))
                # Each upgrade begins where the one before has ended.
                if suite.upgrades and not results[-1]:
                    break
            if args.hold:
                print(f"holding; enter with nsenter --all --target PID, then use {cluster.ssh_config}", flush=True)
                signal.pause()
    except (AssertionError, CqlError, NodeFault) as fault:
        print(f"{suite.name}: {fault}", flush=True)
    finally:
        for test in suite.tests[len(results) :]:
            print(f"FAILED {suite.name} {test.run.__name__}: not run", flush=True)
        if results == [True] * len(suite.tests) and not args.keep:
            shutil.rmtree(cluster.directory)
        else:
            print(f"logs: {cluster.directory}", flush=True)
    return results


def check_table(results: list[tuple[Suite, Test, bool]], write: bool) -> bool:
    """Returns whether the manual's table has every command and these results."""
    page = table.updated_manual(SUITES.values(), results)
    if write:
        table.MANUAL.write_text(page)
    if untested := table.untested_commands(SUITES.values()):
        print(f"FAILED table: no test runs {', '.join(sorted(untested))}")
    elif page != table.MANUAL.read_text():
        print(f"FAILED table: {table.MANUAL} differs from these results; --write-table updates it")
    else:
        print("ok table")
        return True
    return False


def run_inside(args: argparse.Namespace, suites: list[Suite], supplied: supplies.Supplies) -> int:
    network.create_bridge()
    results, began = [], time.monotonic()
    with network.served(supplied.repository) as url:
        for suite in suites:
            directory = args.inside.with_name(f"{args.inside.name}-{suite.name}")
            cluster = suite.cluster_type(supplied, url, directory, suite.release, suite.setups)
            verdicts = run_suite(suite, cluster, args)
            results += [(suite, test, ok) for test, ok in zip(suite.tests, verdicts, strict=False)]
    passed = sum(ok for _, _, ok in results) + check_table(results, args.write_table)
    failed = sum(len(suite.tests) for suite in suites) + 1 - passed
    print(f"in all: {time.monotonic() - began:.0f} s\n{passed} passed, {failed} failed")
    return 1 if failed else 0


def run_isolated(cache: Path) -> int:
    """Runs this program again in namespaces of its own, so that no process, mount or address outlives it."""
    run = cache / "runs" / f"{time.strftime('%Y%m%d-%H%M%S')}-{os.getpid()}"
    words = ["unshare", "--net", "--mount", "--pid", "--mount-proc", "--kill-child"]
    with subprocess.Popen([*words, sys.executable, *sys.orig_argv[1:], "--inside", run]) as inner:
        try:
            return inner.wait()
        finally:
            inner.kill()
            inner.wait()
            for parent in own_cgroups():
                for cgroup in parent.glob(f"quorate-{run.name}-*"):
                    remove_cgroup(cgroup)


def main() -> int:
    args = arguments()
    for ending in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(ending, lambda number, _: sys.exit(128 + number))
    signal.signal(signal.SIGINT, signal.default_int_handler)
    cache = args.cache.absolute()
    try:
        if os.geteuid() != 0:
            raise Missing("containers need root")
        if not os.access(args.quorate, os.X_OK):
            raise Missing(f"{args.quorate} cannot be run: build it, or name another with --quorate")
        suites = chosen_suites(args)
        releases = list(dict.fromkeys(release for suite in suites for release in (suite.release, *suite.upgrades)))
        # Inside, everything is there already.
        supplied = supplies.prepare(cache, DEFAULT_CACHE, releases)
    except Missing as fault:
        print(f"cannot test: {fault}", file=sys.stderr)
        return 2
    return run_inside(args, suites, supplied) if args.inside else run_isolated(cache)


if __name__ == "__main__":
    sys.exit(main())
