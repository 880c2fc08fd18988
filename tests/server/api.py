"""Tests the REST API of `quorate serve` with the real binary and simulated clusters.

Everything runs in a network namespace that has only loopback, so no address in a request can reach
another machine. Needs `ip`, `openssl` and PostgreSQL; installs Prometheus and schemathesis.
"""

from __future__ import annotations

import argparse
import multiprocessing
import os
import signal
import sys
import tempfile
import time
import traceback
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path

import certificates
import conventions
import databases
import generated
import health
import limits
import monitoring
import overdue
import refusals
import roles
import secrecy
import several_servers
import webhooks
from ground import Ground, compile_commands, enter_network_namespace
from harness import ROOT, SimulatedCluster
from postgres import Postgres

Test = Callable[[Ground], None]

SUBJECTS = (generated, limits, roles, refusals, conventions, certificates, webhooks)
SUBJECTS += (health, overdue, secrecy, monitoring, databases, several_servers)
TESTS: dict[str, Test] = {f"{it.__name__}.{test.__name__}": test for it in SUBJECTS for test in it.TESTS}


def run(name: str, ground: Ground) -> None:
    """Runs one test, in a process of its own."""
    # Only the main process takes Ctrl-C. It then ends each test once, so that it can clean up.
    signal.signal(signal.SIGINT, lambda *_: None)
    begun = time.monotonic()
    ground.directory.mkdir(mode=0o700)
    try:
        TESTS[name](ground)
    except Exception:  # noqa: BLE001
        logs = "".join(f"--- {it.name}\n{it.read_text()[-800:]}" for it in ground.directory.rglob("*.log"))
        print(f"FAILED {name}\n{traceback.format_exc()[-8000:]}{logs}", flush=True)
        sys.exit(1)
    print(f"ok {name} ({time.monotonic() - begun:.0f} s)", flush=True)


def end(process: multiprocessing.process.BaseProcess) -> None:
    process.terminate()
    process.join()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", help="run only the tests whose names contain one of these")
    parser.add_argument("--quorate", type=Path, default=ROOT / "target/debug/quorate")
    parser.add_argument("--long", action="store_true", help="let schemathesis generate many more requests")
    parser.add_argument("--postgres", action="store_true", help="keep the state of every server in PostgreSQL")
    args = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    names = [name for name in TESTS if not args.names or any(part in name for part in args.names)]
    # These tests have a network namespace of their own, from which PostgreSQL cannot be reached.
    names = [name for name in names if not (args.postgres and name.startswith("generated."))]
    if not names:
        parser.error(f"there is no such test: {', '.join(TESTS)}")
    if any(name.startswith("monitoring.") for name in names):
        monitoring.install_prometheus()
    if any(name.startswith("generated.") for name in names):
        generated.install_schemathesis()
    enter_network_namespace()
    os.umask(0o077)
    quorate, processes = args.quorate.resolve(), []
    with ExitStack() as stack:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="quorate-api-")))
        compile_commands(quorate, directory / "compiler")
        clusters = [stack.enter_context(SimulatedCluster(quorate, directory, name)) for name in ("prod", "test")]
        postgres = stack.enter_context(Postgres(directory, "fsync=off"))
        ground = Ground(quorate, directory, *clusters, args.long, postgres, args.postgres)
        for name in names:
            own = replace(ground, directory=directory / name)
            if args.postgres or name.startswith(("databases.", "several_servers.")):
                postgres.create_database(own.database)
            processes.append(multiprocessing.get_context("fork").Process(target=run, args=(name, own)))
            processes[-1].start()
            stack.callback(end, processes[-1])
        for process in processes:
            process.join()
    passed = sum(process.exitcode == 0 for process in processes)
    print(f"{passed} passed, {len(names) - passed} failed")
    return int(passed < len(names))


if __name__ == "__main__":
    sys.exit(main())
