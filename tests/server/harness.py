"""What the tests of `quorate serve` share: the server's process, and simulated clusters."""

from __future__ import annotations

import os
import re
import shlex
import signal
import socket
import subprocess
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, Self

from client import PATIENCE, Answer, Client, wait_for

ROOT = Path(__file__).resolve().parents[2]
# The scenarios' cache of compiled commands. Each new home would compile for seconds.
COMPILED = ROOT / "target/tmp/compiled"


def environment(home: Path) -> dict[str, str]:
    """Returns this environment with another QUORATE_HOME, and no other setting of quorate."""
    inherited = {name: value for name, value in os.environ.items() if not name.startswith("QUORATE_")}
    return {**inherited, "QUORATE_HOME": str(home)}


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return listener.getsockname()[1]


class Process:
    """A background program whose output is appended to a file. `with` kills it at the end."""

    def __init__(self, log_file: Path) -> None:
        self.log_file = log_file
        self.process: subprocess.Popen[bytes] | None = None
        self._log_offset, self._parent = 0, os.getpid()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()

    def spawn(self, words: Sequence[str | Path], env: Mapping[str, str] | None = None) -> None:
        assert not self.is_running(), "it runs already"
        self.log_file.parent.mkdir(parents=True, exist_ok=True)
        with self.log_file.open("ab") as log:
            self._log_offset = log.tell()
            self.process = subprocess.Popen(words, env=env, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def is_running(self) -> bool:
        if self.process is not None and os.getpid() != self._parent:
            # A forked test cannot poll its parent's child.
            return Path(f"/proc/{self.process.pid}").exists()
        return self.process is not None and self.process.poll() is None

    def log(self) -> str:
        """Returns the output of all starts."""
        return self.log_file.read_text(errors="replace")

    def wait_for_log(self, pattern: str, seconds: float = PATIENCE) -> re.Match[str]:
        """Waits until the output since the last start matches a pattern."""

        def find() -> re.Match[str] | None:
            was_running = self.is_running()
            text = self.log_file.read_bytes()[self._log_offset :].decode(errors="replace")
            found = re.search(pattern, text)
            assert found or was_running, f"the program ended without printing {pattern!r}:\n{text}"
            return found

        return wait_for(f"{pattern!r} in {self.log_file}", find, seconds)

    def send_signal(self, number: int) -> None:
        assert self.process is not None
        self.process.send_signal(number)

    def kill(self) -> None:
        """Ends the program as `kill -9` does."""
        if self.process is not None:
            self.process.kill()
            self.process.wait()

    def stop(self) -> int:
        """Ends the program with SIGTERM. Returns its exit code."""
        assert self.process is not None
        self.process.send_signal(signal.SIGTERM)
        try:
            return self.process.wait(PATIENCE)
        finally:
            self.kill()


class Server(Process):
    """`quorate serve`, with its home and its log in a directory. `with` starts it."""

    def __init__(self, quorate: Path, directory: Path, *options: str | Path, listen: str = "127.0.0.1:0") -> None:
        super().__init__(directory / "server.log")
        self.quorate, self.options, self.listen = quorate, list(options), listen
        self.home = directory / "home"
        self.secrets = self.home / "secrets"
        self.url = ""
        self.variables: dict[str, str] = {}
        # Set this to a list to collect the answers of `admin`, and of the clients made from it.
        self.transcript: list[Answer] | None = None

    def __enter__(self) -> Self:
        self.start()
        return self

    @property
    def admin(self) -> Client:
        """A client with the first admin token. The port changes with each start."""
        token = (self.home / "server/admin-token").read_text().strip()
        return Client(self.url, token, transcript=self.transcript)

    def make_home(self) -> None:
        for directory in (self.home, COMPILED):
            directory.mkdir(mode=0o700, parents=True, exist_ok=True)
        if not (self.home / "cache").exists():
            (self.home / "cache").symlink_to(COMPILED)

    def start(self) -> None:
        self.make_home()
        env = environment(self.home) | self.variables
        self.spawn([self.quorate, "serve", "--listen", self.listen, *self.options], env)
        try:
            self.url = self.wait_for_log(r"listening on (\S+)\n")[1]
        except BaseException:
            self.kill()
            raise

    def run(self, *words: str | Path, **variables: str) -> subprocess.CompletedProcess[str]:
        """Runs another verb in this server's home, to its end."""
        self.make_home()
        env = environment(self.home) | variables
        line = [self.quorate, *words]
        return subprocess.run(line, env=env, capture_output=True, text=True, timeout=PATIENCE, check=False)

    def restart(self) -> None:
        """Kills the server, and starts it again."""
        self.kill()
        self.start()

    def write_secret(self, name: str, text: str) -> Path:
        path = self.secrets / name
        path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        path.touch(mode=0o600)
        path.write_text(text)
        return path

    def copy_login(self, cluster: SimulatedCluster) -> dict[str, Any]:
        """Copies a cluster's SSH files into the secrets. Returns the settings that reach it."""
        cluster.wait_until_ready()
        source, target = cluster.ssh_config.parent, self.secrets / cluster.name
        for name in ("id_ed25519", "known_hosts", "ssh_config"):
            text = (source / name).read_text().replace(str(source), str(target))
            self.write_secret(f"{cluster.name}/{name}", text)
        return {"seed-host": cluster.seed, "ssh-config": f"{cluster.name}/ssh_config"}

    def add_cluster(
        self,
        cluster: SimulatedCluster,
        labels: Mapping[str, str] | None = None,
        settings: Mapping[str, Any] | None = None,
    ) -> dict[str, Any]:
        """Adds a simulated cluster under its name. Returns it as the server shows it."""
        body = {"settings": {**self.copy_login(cluster), **(settings or {})}, "labels": labels or {}}
        return self.admin.request("PUT", f"clusters/{cluster.name}", body).expect(201).json


class SimulatedCluster(Process):
    """`quorate demo --keep-running`, with one data center. `with` starts it, but does not wait.

    Each name gives other addresses.
    """

    def __init__(self, quorate: Path, directory: Path, name: str, racks: int = 3, nodes_per_rack: int = 1) -> None:
        super().__init__(directory / f"demo-{name}.log")
        self.quorate, self.name, self.home = quorate, name, directory / f"demo-{name}"
        self.shape = ["--dcs", "1", "--racks", str(racks), "--nodes", str(nodes_per_rack), "--vnodes", "4"]
        self.seed, self.ssh_config = "", Path()

    def __enter__(self) -> Self:
        self.home.mkdir(mode=0o700, parents=True, exist_ok=True)
        words = [self.quorate, "demo", "--keep-running", "--no-restart", "--name", self.name, *self.shape]
        self.spawn(words, environment(self.home))
        return self

    def __exit__(self, *_: object) -> None:
        # After SIGTERM it removes its files and ends its nodes' processes.
        self.stop()

    def wait_until_ready(self) -> None:
        found = self.wait_for_log(r"cluster add \S+ --replace --seed-host (\S+) -F (.+)\n", 2 * PATIENCE)
        self.seed, self.ssh_config = found[1], Path(shlex.split(found[2])[0])
