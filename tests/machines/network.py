"""The network of one cluster: a bridge in the tests' own namespace, and a namespace for each machine.

Nothing connects it to the network of the machine that runs the tests.
"""

import contextlib
import functools
import http.server
import subprocess
import threading
from collections.abc import Iterator
from pathlib import Path

# Reserved for documentation by RFC 5737.
NETWORK = "198.51.100"
OPERATOR = f"{NETWORK}.254"


def ip(*words: str) -> None:
    subprocess.run(["ip", *words], check=True)


def create_bridge() -> None:
    """Call it once, in a new network and mount namespace."""
    Path("/run/netns").mkdir(exist_ok=True)
    subprocess.run(["mount", "-t", "tmpfs", "tmpfs", "/run/netns"], check=True)
    ip("link", "set", "lo", "up")
    ip("link", "add", "cluster", "type", "bridge")
    ip("address", "add", f"{OPERATOR}/24", "dev", "cluster")
    ip("link", "set", "cluster", "up")


@contextlib.contextmanager
def connected(name: str, address: str) -> Iterator[Path]:
    """Yields a network namespace with this address on the bridge."""
    ip("netns", "add", name)
    try:
        ip("link", "add", name, "type", "veth", "peer", "name", "eth0", "netns", name)
        ip("link", "set", name, "master", "cluster", "up")
        ip("-n", name, "address", "add", f"{address}/24", "dev", "eth0")
        for device in ("lo", "eth0"):
            ip("-n", name, "link", "set", device, "up")
        yield Path("/run/netns", name)
        # At once: the kernel would remove it only some time after the namespace.
        ip("link", "delete", name)
    finally:
        ip("netns", "delete", name)
        ip("neighbour", "flush", "dev", "cluster")


@contextlib.contextmanager
def link_cut(one: str, other: str) -> Iterator[None]:
    """Drops the packets between the two machines with these names. All others still reach both."""

    def isolate(state: str) -> None:
        for name in (one, other):
            ip("link", "set", name, "type", "bridge_slave", "isolated", state)

    isolate("on")
    try:
        yield
    finally:
        isolate("off")


class QuietHandler(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *_: object) -> None:
        pass


@contextlib.contextmanager
def served(directory: Path) -> Iterator[str]:
    """Serves a directory to the machines, and yields its URL."""
    handler = functools.partial(QuietHandler, directory=directory)
    with http.server.ThreadingHTTPServer((OPERATOR, 0), handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://{OPERATOR}:{server.server_port}"
        finally:
            server.shutdown()
