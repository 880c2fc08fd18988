"""Measures the dashboard of `quorate serve` in Chromium, or makes the docs' screenshots.

The server and the clusters run in a network namespace that has only loopback.
"""

import argparse
import sys
import tempfile
from contextlib import ExitStack
from pathlib import Path

from tests.dashboard import fleets
from tests.dashboard.browser import HERE, running
from tests.support.network import enter_network_namespace
from tests.support.paths import QUORATE
from tests.support.processes import exit_on_sigterm

# Each mode's script, and the function that fills its server.
MODES = {
    "screenshots": ("screenshots.mjs", fleets.for_screenshots),
    "bench-job": ("bench.mjs", fleets.large_cluster),
    "bench-fleet": ("bench.mjs", fleets.many_clusters),
}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("mode", choices=MODES)
    parser.add_argument("--quorate", type=Path, default=QUORATE)
    parser.add_argument("--size", type=int, default=1000, help="the benchmark's number of nodes or clusters")
    parser.add_argument("--script", type=Path, help="run this script instead of the mode's")
    args = parser.parse_args()
    exit_on_sigterm()
    script, fill = MODES[args.mode]
    enter_network_namespace()
    with ExitStack() as stack:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="quorate-dashboard-")))
        server = fill(fleets.Setup(stack, args.quorate.resolve(), directory, args.size))
        with running(args.script or HERE / script, server, {"mode": args.mode, "size": args.size}) as node:
            status = node.wait()
        if status != 0:
            print(f"the end of the server's log:\n{server.log()[-600:]}", file=sys.stderr)
        return status


if __name__ == "__main__":
    sys.exit(main())
