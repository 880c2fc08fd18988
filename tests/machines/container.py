"""A container with systemd as its first process. It boots again when it is rebooted."""

import contextlib
import os
import signal
import subprocess
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Self

from node import NodeFault

from tests.machines import network
from tests.support.waits import wait_for

# The exit code with which systemd-nspawn asks to be started again.
REBOOT = 133

PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"


def own_cgroups() -> list[Path]:
    """Returns this process's cgroup in each hierarchy that systemd uses."""
    roots = {}
    for _, point, kind, options, *_ in map(str.split, Path("/proc/self/mounts").read_text().splitlines()):
        if kind == "cgroup2":
            roots[""] = point
        elif kind == "cgroup" and "name=systemd" in options:
            roots["name=systemd"] = point
    memberships = [line.split(":", 2) for line in Path("/proc/self/cgroup").read_text().splitlines()]
    return [Path(roots[name] + path) for _, name, path in memberships if name in roots]


def remove_cgroup(cgroup: Path) -> None:
    for directory, _, _ in os.walk(cgroup, topdown=False):
        # The processes of a namespace end a moment after its first one.
        wait_for(f"{directory} to be empty", lambda at=directory: not Path(at, "cgroup.procs").read_text(), 60)
        os.rmdir(directory)


@contextlib.contextmanager
def overlay(image: Path, directory: Path) -> Iterator[None]:
    """Mounts a writable copy of the image at `directory/root`. Its changes stay in `directory/changes`."""
    for name in ("root", "changes", "work"):
        (directory / name).mkdir(parents=True)
    options = f"lowerdir={image},upperdir={directory}/changes,workdir={directory}/work"
    subprocess.run(["mount", "-t", "overlay", "-o", options, "overlay", directory / "root"], check=True)
    try:
        yield
    finally:
        subprocess.run(["umount", "--lazy", directory / "root"], check=True)


class Container:
    """`with` mounts its files and connects it; `boot` starts it."""

    def __init__(self, name: str, address: str, image: Path, directory: Path):
        self.name = name
        self.address = address
        self.image = image
        self.directory = directory
        self.root = directory / "root"
        # Directories of the tests that the container mounts, by their path inside.
        self.mounts: dict[str, Path] = {}
        self.boots = 0
        self.nspawn: subprocess.Popen[bytes] | None = None
        self.switched_off = False
        self.power_switch = threading.Lock()
        self.stack = contextlib.ExitStack()

    def __enter__(self) -> Self:
        with contextlib.ExitStack() as stack:
            stack.enter_context(overlay(self.image, self.directory))
            self.namespace = stack.enter_context(network.connected(self.name, self.address))
            self.stack = stack.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self.stack.close()

    def path(self, inside: str) -> Path:
        """Returns where the tests find a path of the container."""
        return self.root / inside.lstrip("/")

    def write(self, inside: str, text: str, mode: int = 0o644) -> None:
        path = self.path(inside)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        path.chmod(mode)

    def boot(self) -> None:
        thread = threading.Thread(target=self.keep_running, daemon=True)
        thread.start()
        self.stack.callback(thread.join)
        self.stack.callback(self.cut_power)
        self.wait_booted()

    def keep_running(self) -> None:
        cgroups = [parent / f"quorate-{self.directory.parent.name}-{self.name}" for parent in own_cgroups()]
        enter = "".join(f'echo 0 >"{cgroup}/cgroup.procs"; ' for cgroup in cgroups) + 'exec "$@"'
        words = ["sh", "-ec", enter, "sh", "systemd-nspawn", "--boot", "--quiet", "--register=no", "--keep-unit"]
        words += ["--console=read-only", "--link-journal=no", "--resolv-conf=off", "--timezone=off"]
        words += [f"--machine={self.name}", f"--directory={self.root}", f"--network-namespace-path={self.namespace}"]
        words += [f"--bind={source}:{inside}" for inside, source in self.mounts.items()]
        code = REBOOT
        while code == REBOOT:
            with open(self.directory / "console.log", "a") as log, self.power_switch:
                if self.switched_off:
                    return
                for cgroup in cgroups:
                    cgroup.mkdir()
                self.nspawn = subprocess.Popen(
                    words, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True
                )
                self.boots += 1
            code = self.nspawn.wait()
            for cgroup in cgroups:
                remove_cgroup(cgroup)

    def init_pid(self) -> int | None:
        """Returns the pid of the container's systemd, or `None` between two boots."""
        with contextlib.suppress(OSError):
            if self.nspawn and self.nspawn.returncode is None:
                pid = self.nspawn.pid
                for child in Path(f"/proc/{pid}/task/{pid}/children").read_text().split():
                    if Path(f"/proc/{child}/comm").read_text() == "systemd\n":
                        return int(child)
        return None

    def wait_booted(self) -> None:
        def booted() -> bool:
            state = self.init_pid() and self.run("systemctl", "is-system-running").stdout.strip()
            return state in ("running", "degraded")

        wait_for(f"{self.name} to boot; see {self.directory}/console.log", booted, 120)

    def cut_power(self) -> None:
        with self.power_switch:
            self.switched_off = True
        wait_for(f"{self.name} to be off", self.kill_init, 60)

    def kill_init(self) -> bool:
        """Kills all processes of the container. Returns whether it is off."""
        if pid := self.init_pid():
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        return self.nspawn is None or self.nspawn.returncode is not None

    def run(self, *words: str, timeout: float = 300) -> subprocess.CompletedProcess[str]:
        """Runs a program in the container as root."""
        return subprocess.run(
            ["nsenter", "--all", "--root", "--wd", f"--target={self.init_pid()}", *words],
            env={"PATH": PATH, "HOME": "/root", "DEBIAN_FRONTEND": "noninteractive"},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            errors="replace",
            timeout=timeout,
            check=False,
        )

    def shell(self, script: str) -> str:
        """Runs a script as root. It has to succeed; returns its output."""
        answer = self.run("sh", "-ec", script)
        if answer.returncode != 0:
            raise NodeFault(f"{self.name}: {script}: {(answer.stdout + answer.stderr).strip()[-800:]}")
        return answer.stdout
