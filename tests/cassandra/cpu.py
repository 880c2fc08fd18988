"""The processor time spent on nodes; what something costs is the difference of two readings."""
from __future__ import annotations

import os
from pathlib import Path
from typing import NamedTuple

from sshd import Sshd

TICKS = os.sysconf("SC_CLK_TCK")


class Spent(NamedTuple):
    """Seconds, in user and kernel mode together."""

    servers: float
    """Of those that run now: a restart begins at zero."""
    logins: float
    """Of the sshds and what they started, ended or not; without what detached itself, but see `Shape`."""

    def __sub__(self, earlier: Spent) -> Spent:
        return Spent(self.servers - earlier.servers, self.logins - earlier.logins)


def processes() -> dict[int, tuple[int, float]]:
    """By pid: the parent, and the seconds of the process and the children it waited for."""
    found = {}
    for pid in filter(str.isdigit, os.listdir("/proc")):
        try:
            # proc(5), from `state` on.
            fields = Path(f"/proc/{pid}/stat").read_bytes().rpartition(b")")[2].split()
        except OSError:
            continue
        found[int(pid)] = (int(fields[1]), sum(map(int, fields[11:15])) / TICKS)
    return found


def spent(sshds: list[Sshd]) -> Spent:
    """What the nodes of these sshds have spent so far, together."""
    table = processes()
    servers = {sshd.node.pid() for sshd in sshds}

    def tree(root: int | None) -> float:
        if root not in table:
            return 0.0
        children = {pid for pid, (parent, _) in table.items() if parent == root}
        return table[root][1] + sum(map(tree, children - servers))

    return Spent(
        servers=sum(tree(sshd.node.pid()) for sshd in sshds),
        logins=sum(tree(sshd.process.pid) for sshd in sshds if sshd.process),
    )
