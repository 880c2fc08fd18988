"""How many round trips whole commands take: by how much longer they take to hosts that are further away."""
from __future__ import annotations

import argparse
import asyncio
import socket
import statistics
import sys
import threading

from cluster import add_binary, cluster, told
from install import program
from sshd import reserve_port
from tools import AT_ONCE

# Round trips to the hosts, in seconds.
NEAR, FAR = 0.02, 0.12


class Proxy(threading.Thread):
    """Listens on a port of every address, and passes what comes on to the sshd there, and back, later than it came."""

    def __init__(self, sshd: int):
        super().__init__(daemon=True)
        self.sshd = sshd
        self.port = reserve_port()
        # Seconds from one end to the other.
        self.way = 0.0
        self.listens = threading.Event()

    def run(self) -> None:
        asyncio.run(self._serve())

    async def _serve(self) -> None:
        server = await asyncio.start_server(self._pass_on, "0.0.0.0", self.port)
        self.listens.set()
        await server.serve_forever()

    async def _pass_on(self, from_client: asyncio.StreamReader, to_client: asyncio.StreamWriter) -> None:
        address = to_client.get_extra_info("sockname")[0]
        from_server, to_server = await asyncio.open_connection(address, self.sshd)
        for writer in (to_client, to_server):
            writer.get_extra_info("socket").setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        await asyncio.gather(self._delay(from_client, to_server), self._delay(from_server, to_client))

    async def _delay(self, source: asyncio.StreamReader, target: asyncio.StreamWriter) -> None:
        loop, way = asyncio.get_running_loop(), self.way
        try:
            while piece := await source.read(1 << 16):
                loop.call_at(loop.time() + way, target.write, piece)
        except ConnectionError:
            pass
        loop.call_at(loop.time() + way, target.close)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--hosts", type=int, default=18)
    parser.add_argument("--runs", type=int, default=5, help="runs at each distance, in turn; the median counts")
    add_binary(parser)
    args = parser.parse_args()
    with cluster(args.hosts, args.quorate) as ground:
        sshd, quorate = ground.sshd, ground.quorate
        proxy = Proxy(sshd.port)
        proxy.start()
        proxy.listens.wait()
        sshd.write_client(proxy.port)
        seed = [*ground.login(), "--seed-host", sshd.addresses[0]]
        calls = {
            "ssh HOST true": [program("ssh", "openssh-client"), *ground.login(), sshd.addresses[0], "true"],
            "quorate topology": [quorate, "topology", *seed],
            f"quorate run, {args.hosts} nodes at once":
                [quorate, "run", *seed, *AT_ONCE, "--command", "true"],
        }
        print("| | round trips |\n| --- | ---: |")
        for name, words in calls.items():
            # The first run of all compiles components.
            ground.seconds(words)
            taken: dict[float, list[float]] = {NEAR: [], FAR: []}
            for _ in range(args.runs):
                for trip, found in taken.items():
                    proxy.way = trip / 2
                    found.append(ground.seconds(words))
            longer = statistics.median(taken[FAR]) - statistics.median(taken[NEAR])
            print(f"| `{name}` | {longer / (FAR - NEAR):.1f} |", flush=True)


if __name__ == "__main__":
    sys.exit(told(main))
