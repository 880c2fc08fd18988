"""Drives the dashboard of `quorate serve` in Chromium: tests, a benchmark, or the docs' screenshots.

This program starts the server and the clusters, in a network namespace that has only loopback. A
script of Node.js drives the browser. Installs playwright-core and axe-core, and as root Chromium.
"""

from __future__ import annotations

import argparse
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
from contextlib import ExitStack
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.append(str(HERE.parent / "server"))

import fleets
from ground import enter_network_namespace
from harness import ROOT, Server

PACKAGES = ["playwright-core@1.64.1", "axe-core@4.14.1"]
TOOLS = ROOT / "target/tools/browser"

# Each mode's script, and the function that fills its server.
MODES = {
    "test": ("dashboard.test.mjs", fleets.for_tests),
    "topology": ("dashboard.test.mjs", fleets.for_tests),
    "screenshots": ("screenshots.mjs", fleets.for_screenshots),
    "bench-job": ("bench.mjs", fleets.large_cluster),
    "bench-fleet": ("bench.mjs", fleets.many_clusters),
}


def install() -> str:
    """Installs what is missing. Returns the path of Chromium."""
    stamp = TOOLS / "-".join(PACKAGES)
    if not stamp.exists():
        subprocess.run(["npm", "install", "--silent", "--no-audit", "--no-fund", "--prefix", TOOLS, *PACKAGES], check=True)
        stamp.touch()
    if not shutil.which("chromium") and os.geteuid() == 0:
        subprocess.run(["apt-get", "update", "-qq"], check=True)
        words = ["apt-get", "install", "-y", "-qq", "--no-install-recommends", "chromium", "fonts-inter", "fonts-dejavu-core"]
        subprocess.run(words, check=True, stdout=subprocess.DEVNULL)
    return shutil.which("chromium") or sys.exit("there is no `chromium` on the PATH; install it")


def run_script(script: Path, server: Server, settings: dict[str, object]) -> int:
    """Runs a script. It controls the server by lines on its descriptor `control`."""
    # The browser must find the server at the same address after its death.
    server.listen = server.url.removeprefix("http://")
    orders = {
        "kill": server.kill,
        "start": server.start,
        "freeze": lambda: server.send_signal(signal.SIGSTOP),
        "thaw": lambda: server.send_signal(signal.SIGCONT),
    }
    (requests, control), (answers, replies) = os.pipe(), os.pipe()
    settings |= {"url": server.url, "token": server.admin.token, "control": control, "answers": answers}
    environment = os.environ | {"DASHBOARD_TEST": json.dumps(settings)}
    with subprocess.Popen(["node", script], env=environment, pass_fds=[control, answers]) as node, open(requests) as lines:
        os.close(control)
        try:
            for line in lines:
                orders[line.strip()]()
                os.write(replies, b".")
            return node.wait()
        finally:
            node.terminate()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("mode", choices=MODES, nargs="?", default="test")
    parser.add_argument("names", nargs="*", help="run only the tests whose names contain one of these")
    parser.add_argument("--quorate", type=Path, default=ROOT / "target/debug/quorate")
    parser.add_argument("--size", type=int, default=1000, help="the benchmark's number of nodes or clusters")
    parser.add_argument("--script", type=Path, help="run this script instead of the mode's")
    parser.add_argument("--install-only", action="store_true")
    args = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    (script, fill), chromium = MODES[args.mode], install()
    if args.install_only:
        return 0
    enter_network_namespace()
    with ExitStack() as stack:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="quorate-dashboard-")))
        server = fill(fleets.Setup(stack, args.quorate.resolve(), directory, args.size))
        settings = {"mode": args.mode, "names": args.names, "size": args.size, "chromium": chromium, "tools": str(TOOLS)}
        settings["directory"] = str(directory)
        status = run_script(args.script or HERE / script, server, settings)
        if status != 0:
            print(f"the end of the server's log:\n{server.log()[-600:]}", file=sys.stderr)
        return status


if __name__ == "__main__":
    sys.exit(main())
