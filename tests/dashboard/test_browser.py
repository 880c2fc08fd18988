"""Each function that a `*.test.mjs` exports is a test. All share one server and one browser."""

import json
import re
import signal
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from subprocess import PIPE, Popen

import pytest

from tests.dashboard import fleets
from tests.dashboard.browser import HERE, running
from tests.support.network import enter_network_namespace
from tests.support.paths import QUORATE
from tests.support.servers import Server

TESTS = [
    (file.name, name)
    for file in sorted(HERE.glob("*.test.mjs"))
    for name in sorted(re.findall(r"^export (?:async )?\w+ (\w+)", file.read_text(), re.MULTILINE))
]


@pytest.fixture(scope="module")
def server(shared_directory: Path) -> Iterator[Server]:
    enter_network_namespace()
    with ExitStack() as stack:
        yield fleets.for_tests(fleets.Setup(stack, QUORATE, shared_directory))


@pytest.fixture(scope="module")
def worker(server: Server) -> Iterator[Popen]:
    with running(HERE / "worker.mjs", server, {}, stdin=PIPE, stdout=PIPE, text=True, bufsize=1) as node:
        yield node
        # It closes the browser at the end of its input.
        node.communicate()


@pytest.mark.parametrize(("file", "name"), TESTS)
def test_browser(server: Server, worker: Popen, file: str, name: str) -> None:
    orders = {
        "kill": server.kill,
        "start": server.start,
        "freeze": lambda: server.send_signal(signal.SIGSTOP),
        "thaw": lambda: server.send_signal(signal.SIGCONT),
    }
    worker.stdin.write(f"{file} {name}\n")
    for line in worker.stdout:
        if not line.startswith('{"'):
            print(line, end="")
        elif order := json.loads(line).get("order"):
            orders[order]()
            worker.stdin.write("done\n")
        elif failure := json.loads(line)["failure"]:
            pytest.fail(f"{failure}\n--- the server's log\n{server.log()[-600:]}", pytrace=False)
        else:
            return
    pytest.fail("Node.js has exited")
