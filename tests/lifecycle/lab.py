"""The cluster under test. All its state is in one directory, so another process can take it over."""

import dataclasses
import json
import os
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from install import Installation
from quorate import INSTEAD_OF_JMX, Running

from tests.lifecycle import tarball
from tests.lifecycle.provider import Provider
from tests.support import native
from tests.support.homes import make_home

NAME = "lab"
SUBNET = "198.51.100.0/24"
JOB_TIMEOUT = 3600


@dataclasses.dataclass(frozen=True)
class Host:
    """A machine, with its root directory as this process sees it."""

    address: str
    zone: str
    root: Path

    @property
    def home(self) -> Path:
        link = self.root / "opt/cassandra"
        return link.with_name(link.readlink().name) if link.is_symlink() else link

    @property
    def log(self) -> Path:
        return self.home / "logs/system.log"

    def has_logged(self, text: str) -> bool:
        try:
            return text.encode() in self.log.read_bytes()
        except FileNotFoundError:
            return False


class Lab:
    def __init__(self, directory: Path, installation: Installation, binary: Path, has_priority: bool) -> None:
        self.directory, self.installation, self.binary = directory, installation, binary
        self.home, self.logs = directory / "quorate-home", directory / "logs"
        self.password_file = self.home / "clusters" / f"{NAME}.password"
        self.cql_access = directory / "driver-login.json"
        self.tarball = directory / "cassandra.tar.gz"
        self.provider = Provider(directory, SUBNET)
        self.provider.env["JAVA_HOME"] = str(installation.java.parent.parent)
        self.provider.settings |= {"image": str(directory / "image"), "share": str(installation.cache)}
        self.logs.mkdir(exist_ok=True)
        make_home(self.home)
        tarball.write_image(directory / "image", has_priority)
        if not self.tarball.exists():
            tarball.write_tree(installation, directory / "tree")
            tarball.pack(directory / "tree", self.tarball)

    @property
    def nodes(self) -> list[Host]:
        """All machines that exist now."""
        machines = self.provider.records()
        return [Host(it["address"], it["zone"], self.provider.directory / it["id"] / "root") for it in machines]

    @property
    def login(self) -> native.Login:
        return "admin", self.password_file.read_text().strip()

    def save_driver_login(self) -> None:
        self.cql_access.write_text(json.dumps({"login": self.login}))

    def query(self, host: Host, statement: str, level: int = native.LOCAL_ONE) -> list[dict[str, Any]]:
        with native.connect(host.address, self.login) as connection:
            return connection.execute(statement, level)

    def environment(self, home: Path) -> dict[str, str]:
        return {
            "PATH": os.environ["PATH"],
            "JAVA_HOME": self.provider.env["JAVA_HOME"],
            "HOME": str(self.directory),
            "USER": "root",
            "QUORATE_HOME": str(home),
        }

    def start(self, verb: str, *args: str) -> Running:
        log = self.logs / f"{len(list(self.logs.glob('[0-9]*'))) + 1:02}-{verb}.log"
        return Running([str(self.binary), verb, *args], self.environment(self.home), log)

    def run(self, verb: str, *args: str, code: int = 0) -> Running:
        """Runs quorate, which must end with this exit code."""
        with self.start(verb, *args) as run:
            assert run.ended(JOB_TIMEOUT) == code, f"{verb} ended with {run.process.returncode}: {run.tail()}"
        run.check_no_fallback(INSTEAD_OF_JMX)
        return run

    def last_job(self) -> str:
        return max((self.home / "jobs").glob("*/"), key=lambda job: job.stat().st_mtime_ns).name

    def job(self, verb: str, *args: str, kills: tuple[Callable[[], bool], ...] = (), code: int = 0) -> Running:
        """Runs a job. As each of `kills` becomes true, quorate gets SIGKILL and the job is continued."""
        consent = args[args.index("--yes-through") :][:2] if "--yes-through" in args else ()
        for is_due in kills:
            with self.start(verb, *args, "--plain", "-v") as run:
                while not is_due():
                    assert run.process.poll() is None, f"{verb} ended before it could be killed: {run.tail()}"
                    assert time.monotonic() < run.began + JOB_TIMEOUT, f"{verb} is stuck: {run.tail()}"
                    time.sleep(0.1)
                run.kill()
            verb, args = "continue", (self.last_job(), *consent)
        return self.run(verb, *args, "--plain", "-v", code=code)
