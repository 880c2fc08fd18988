"""Checks that run beside a job, each in a thread. A check fails when its `with` ends."""

import collections
import contextlib
import os
from collections.abc import Iterator
from pathlib import Path

from tests.lifecycle.lab import Host, Lab
from tests.support import native
from tests.support.waits import repeating

DEFAULT_LOGIN = ("cassandra", "cassandra")


@contextlib.contextmanager
def default_login_fails(lab: Lab, exempt: tuple[Host, ...] = ()) -> Iterator[None]:
    """Tries the default login on each machine, from the moment that it exists."""
    refusals: collections.Counter[Host] = collections.Counter()
    closed = 0

    def probe() -> None:
        nonlocal closed
        for host in set(lab.nodes).difference(exempt):
            try:
                with native.connect(host.address, DEFAULT_LOGIN):
                    raise AssertionError(f"{host.address} has accepted the default login")
            except native.CqlError:
                refusals[host] += 1
            except OSError:
                closed += 1

    with repeating(probe, 0.2):
        yield
    assert all(refusals[host] for host in lab.nodes), f"the prober has not reached every node: {refusals}"
    print(f"    default login: {refusals.total()} tries refused, {closed} found the port closed")


def check_files(lab: Lab, password: str) -> None:
    """Looks for the password in all journals, outputs and logs, and on the machines' disks."""
    # `delete` moves the password file aside.
    allowed = {lab.cql_access, *lab.password_file.parent.rglob(lab.password_file.name)}
    allowed |= set(lab.directory.glob(f"servers/*/secrets/{lab.password_file.name}"))
    allowed |= set(lab.directory.glob("servers/*/secrets/derived-passwords-*/*"))
    for directory, _, names in os.walk(lab.directory):
        for path in (Path(directory, name) for name in names):
            if path.is_file() and not path.is_symlink() and path not in allowed:
                with contextlib.suppress(FileNotFoundError):
                    assert password.encode() not in path.read_bytes(), f"the password is in {path}"


@contextlib.contextmanager
def password_stays_secret(lab: Lab) -> Iterator[None]:
    """Samples the arguments and environments of all processes, and searches the files at the end."""
    seen: set[bytes] = set()
    passwords: set[str] = set()

    def sample() -> None:
        for pid in filter(str.isdigit, os.listdir("/proc")):
            for name in ("cmdline", "environ"):
                with contextlib.suppress(OSError), open(f"/proc/{pid}/{name}", "rb", buffering=0) as file:
                    seen.add(file.read())

    def keep_what_gets_deleted() -> None:
        with contextlib.suppress(FileNotFoundError):
            passwords.add(lab.login[1])
        for host in lab.nodes:
            with contextlib.suppress(FileNotFoundError, FileExistsError):
                os.link(host.log, lab.logs / f"node-{host.address}-{host.root.parent.name}.log")

    with repeating(sample, 0.1), repeating(keep_what_gets_deleted, 1):
        yield
    assert any(b"CassandraDaemon" in text for text in seen), "the machines' processes were not visible"
    assert any(passwords), f"{lab.password_file} was never written"
    for password in filter(None, passwords):
        assert not any(password.encode() in text for text in seen), "the password was in a process list"
        check_files(lab, password)
