"""Limits each node's processor time with a cgroup, as a machine of its own would. Needs root."""

import contextlib
import os
from collections.abc import Iterator
from pathlib import Path

from node import Node

MOUNT = Path("/sys/fs/cgroup")
PERIOD_US = 100_000

# The rest is for nodetool, sshd and quorate.
SERVERS_SHARE = 0.9


@contextlib.contextmanager
def limited(pid: int, quota_us: int) -> Iterator[None]:
    is_v1 = (MOUNT / "cpu" / "cpu.cfs_quota_us").exists()
    root = MOUNT / "cpu" if is_v1 else MOUNT
    entries = (line.split(":", 2) for line in Path(f"/proc/{pid}/cgroup").read_text().splitlines())
    home = next(path for _, controllers, path in entries if ("cpu" if is_v1 else "") in controllers.split(","))
    group = root / f"quorate-test-{pid}"
    group.mkdir()
    try:
        if is_v1:
            (group / "cpu.cfs_period_us").write_text(str(PERIOD_US))
            (group / "cpu.cfs_quota_us").write_text(str(quota_us))
        else:
            (group / "cpu.max").write_text(f"{quota_us} {PERIOD_US}")
        (group / "cgroup.procs").write_text(str(pid))
        yield
    finally:
        for member in (group / "cgroup.procs").read_text().split():
            (root / home.lstrip("/") / "cgroup.procs").write_text(member)
        group.rmdir()


@contextlib.contextmanager
def equal_shares(nodes: list[Node]) -> Iterator[None]:
    """Divides this machine's cores among the running Cassandra processes."""
    quota_us = round(len(os.sched_getaffinity(0)) * SERVERS_SHARE / len(nodes) * PERIOD_US)
    with contextlib.ExitStack() as limits:
        for node in nodes:
            pid = node.pid()
            assert pid is not None, f"{node} does not run"
            limits.enter_context(limited(pid, quota_us))
        yield
