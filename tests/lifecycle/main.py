"""Creates, moves, replaces and deletes a real cluster on machines of the provider `netns`."""

import argparse
import os
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import traceback
from pathlib import Path

from archive import make_archives
from install import DEFAULT_CACHE, DEFAULT_VERSION, Missing, install

from tests.lifecycle import cluster_tests, healing_tests, provider_tests, rest_tests
from tests.lifecycle.lab import Lab
from tests.lifecycle.watchers import password_stays_secret
from tests.machines import releases
from tests.support.network import ip
from tests.support.paths import QUORATE, ROOT

# The tests of healing use the cluster of `create`, and leave it whole.
CLUSTER_TESTS = list(dict.fromkeys(["create", *healing_tests.TESTS, *cluster_tests.TESTS, *rest_tests.TESTS]))
NAMES = [*provider_tests.TESTS, *CLUSTER_TESTS]


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, epilog=f"tests: {', '.join(NAMES)}")
    parser.add_argument("--version", choices=("4.1.9", DEFAULT_VERSION), default=DEFAULT_VERSION)
    parser.add_argument("--quorate", type=Path, default=QUORATE, help="the program under test")
    parser.add_argument("--hold", action="store_true", help="keep the machines until Ctrl-C, and the logs")
    parser.add_argument("--no-priority", action="store_true", help="do not raise the priority of the servers")
    parser.add_argument("--inside", type=Path, help=argparse.SUPPRESS)
    parser.add_argument("tests", nargs="*", metavar="TEST", help="the start of a test's name (default: all)")
    args = parser.parse_args()
    for prefix in args.tests:
        if not any(name.startswith(prefix) for name in NAMES):
            parser.error(f"no test begins with {prefix}")
    args.tests = [name for name in NAMES if name.startswith(tuple(args.tests) or "")]
    return args


def run_test(name: str, args: argparse.Namespace) -> None:
    if name in provider_tests.TESTS:
        provider_tests.run(name, Path(tempfile.mkdtemp(prefix=name, dir=args.inside)))
        return
    lab = Lab(args.inside / "lab", install(DEFAULT_CACHE, args.version), args.quorate.absolute(), not args.no_priority)
    with password_stays_secret(lab):
        next(group for group in (cluster_tests, healing_tests, rest_tests) if name in group.TESTS).run(name, lab)


def run_inside(args: argparse.Namespace) -> int:
    ip("link", "set", "lo", "up")
    passed, is_cluster_broken = 0, False
    for name in args.tests:
        if is_cluster_broken:
            print(f"FAILED {name}: not run, since an earlier test of the cluster has failed")
            continue
        began = time.monotonic()
        try:
            run_test(name, args)
        except Exception as error:  # noqa: BLE001
            traceback.print_exc()
            print(f"FAILED {name}: {error}")
            is_cluster_broken = name in CLUSTER_TESTS
        else:
            print(f"ok {name} ({time.monotonic() - began:.0f} s)")
            passed += 1
    failed = len(args.tests) - passed
    if failed:
        print(f"the logs are in {args.inside}")
    print(f"{passed} passed, {failed} failed")
    if args.hold:
        signal.pause()
    return 1 if failed else 0


def prepare(args: argparse.Namespace) -> None:
    """Downloads what the tests need, since their network has no way out."""
    if os.geteuid() != 0:
        raise Missing("namespaces need root")
    if set(CLUSTER_TESTS) & set(args.tests):
        if not os.access(args.quorate, os.X_OK):
            raise Missing(f"{args.quorate} cannot be run: build it, or name another with --quorate")
        make_archives(install(DEFAULT_CACHE, args.version))
    if "full_tarball" in args.tests:
        with tempfile.TemporaryDirectory() as scratch:
            releases.unpack_template(DEFAULT_CACHE, "4.0-alpha2", Path(scratch, "tree"))


def run_isolated(args: argparse.Namespace) -> int:
    """Runs this program again in namespaces of its own, so that no process or address outlives it."""
    directory = ROOT / "target/lifecycle" / f"{time.strftime('%Y%m%d-%H%M%S')}-{os.getpid()}"
    directory.mkdir(parents=True)
    again = [sys.executable, "-u", "-m", __spec__.name, "--inside", str(directory)]
    words = ["setpriv", "--pdeathsig", "KILL", "unshare", "--net", "--pid", "--mount-proc", "--kill-child"]
    # The shell stays as the first process, to reap orphans.
    with subprocess.Popen([*words, "sh", "-c", '"$@"; exit', "sh", *again, *sys.argv[1:]]) as inner:
        if args.hold:
            enter = f"nsenter -t {inner.pid} --net --mount --wd --pid=/proc/{inner.pid}/ns/pid_for_children"
            print(f"to run more tests here: {enter} {shlex.join(again)} --version {args.version} TEST", flush=True)
        try:
            code = inner.wait()
        finally:
            inner.kill()
    if code == 0:
        shutil.rmtree(directory)
    return code


def main() -> int:
    args = arguments()
    signal.signal(signal.SIGINT, lambda number, _: sys.exit(128 + number))
    if args.inside:
        return run_inside(args)
    try:
        prepare(args)
    except Missing as fault:
        print(f"cannot test: {fault}", file=sys.stderr)
        return 2
    return run_isolated(args)


if __name__ == "__main__":
    sys.exit(main())
