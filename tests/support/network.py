"""Ports and namespaces, which keep tests that run side by side apart."""

import atexit
import ctypes
import os
import socket
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

LIBC = ctypes.CDLL(None, use_errno=True)
CLONE_NEWNS, CLONE_NEWUSER, CLONE_NEWNET = 0x20000, 0x10000000, 0x40000000
CAPABILITY_VERSION, CAP_NET_ADMIN, CAP_SYS_ADMIN = 0x20080522, 12, 21
PR_CAP_AMBIENT, PR_CAP_AMBIENT_RAISE = 47, 2


def reserve_port() -> int:
    """Returns a port that Linux gives to nobody else, on any address, until this process ends.

    A server with SO_REUSEADDR can listen there, also after a restart. Without one, connections
    are refused.
    """
    holder = socket.socket()
    atexit.register(holder.close)
    holder.bind(("", 0))
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    return holder.getsockname()[1]


def _call(name: str, *arguments: object) -> None:
    if getattr(LIBC, name)(*arguments) != 0:
        raise OSError(f"cannot set up a namespace: {name}: {os.strerror(ctypes.get_errno())}")


def _enter_user_namespace() -> None:
    """Lets an ordinary user and their programs manage new networks. They keep their id, as sshd needs."""
    user, group = os.geteuid(), os.getegid()
    _call("unshare", CLONE_NEWUSER)
    for name, text in (("uid_map", f"{user} {user} 1"), ("setgroups", "deny"), ("gid_map", f"{group} {group} 1")):
        Path("/proc/self", name).write_text(text)
    mask = 1 << CAP_NET_ADMIN | 1 << CAP_SYS_ADMIN
    _call("capset", (ctypes.c_uint32 * 2)(CAPABILITY_VERSION), (ctypes.c_uint32 * 6)(mask, mask, mask))
    for capability in (CAP_NET_ADMIN, CAP_SYS_ADMIN):
        _call("prctl", PR_CAP_AMBIENT, *map(ctypes.c_ulong, (PR_CAP_AMBIENT_RAISE, capability, 0, 0)))


def ip(*words: str) -> None:
    subprocess.run(["ip", *words], env={"PATH": os.environ.get("PATH", "") + ":/usr/sbin:/sbin"}, check=True)


def enter_network_namespace() -> None:
    """Moves this thread, and all that it starts, into a new namespace with only loopback.

    An ordinary user's first call must come before the process has a second thread.
    """
    if LIBC.unshare(CLONE_NEWNET) != 0:
        _enter_user_namespace()
        _call("unshare", CLONE_NEWNET)
    ip("link", "set", "lo", "up")
    # A proxy of the machine is out of reach here.
    for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
        del os.environ[name]


def enter_mount_namespace() -> None:
    """Hides the later mounts of this thread, and of all that it starts, from the machine."""
    _call("unshare", CLONE_NEWNS)
    subprocess.run(["mount", "--make-rprivate", "/"], check=True)


@contextmanager
def empty_network() -> Iterator[None]:
    """Runs a block in another new namespace. Call `enter_network_namespace` first."""
    with open("/proc/thread-self/ns/net") as outer:
        enter_network_namespace()
        try:
            yield
        finally:
            _call("setns", outer.fileno(), CLONE_NEWNET)
