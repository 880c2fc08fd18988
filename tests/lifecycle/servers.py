"""`quorate serve` beside the cluster under test, with copies of its secrets."""

import contextlib
import re
import shutil
import ssl
import subprocess
import tempfile
import tomllib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from quorate import Running

from tests.lifecycle.lab import JOB_TIMEOUT, NAME, Lab
from tests.lifecycle.provider import PROGRAM
from tests.support.client import Client
from tests.support.homes import make_home
from tests.support.postgres import Postgres
from tests.support.waits import wait_for

# The address of the machines' bridge.
ADDRESS = "198.51.100.1"


@contextlib.contextmanager
def database() -> Iterator[str]:
    """Yields the URL of an empty PostgreSQL database."""
    with tempfile.TemporaryDirectory(prefix="quorate-postgres-") as directory, Postgres(Path(directory)) as postgres:
        postgres.sql("CREATE DATABASE lab OWNER tester")
        yield f"postgres://tester@127.0.0.1:{postgres.port}/lab"


class Server:
    def __init__(self, lab: Lab, name: str, knows_cluster: bool = True) -> None:
        self.lab = lab
        (lab.directory / "servers").mkdir(exist_ok=True)
        self.home = Path(tempfile.mkdtemp(prefix=f"{name}-", dir=lab.directory / "servers"))
        self.certificate = self.home / "server/tls-cert.pem"
        self.token_file = self.home / "server/admin-token"
        self.url = ""
        (self.home / "secrets").mkdir(mode=0o700)
        for file in (lab.provider.key, PROGRAM):
            shutil.copy(file, self.home / "secrets")
        (self.home / "secrets" / PROGRAM.name).chmod(0o700)
        (self.home / "secrets/config").write_text("StrictHostKeyChecking yes\n")
        if knows_cluster:
            shutil.copy(lab.password_file, self.home / "secrets")
            shutil.copytree(lab.home / "machines", self.home / "machines")
        make_home(self.home)

    @contextlib.contextmanager
    def running(self, *options: str, listen: str = ADDRESS) -> Iterator[Running]:
        words = [str(self.lab.binary), "serve", "--listen", f"{listen}:0", "--probe-interval", "3s", *options]
        with Running(words, self.lab.environment(self.home), self.lab.logs / f"server-{self.home.name}.log") as run:

            def listening() -> re.Match[str] | None:
                assert run.process.poll() is None, f"the server has ended: {run.tail()}"
                return re.search(r"listening on (\S+)", "\n".join(run.lines))

            self.url = wait_for("the server", listening)[1]
            yield run

    @property
    def admin(self) -> Client:
        tls = ssl.create_default_context(cafile=self.certificate) if self.url.startswith("https") else None
        return Client(self.url, self.token_file.read_text().strip(), tls)

    def cli(self, *words: str) -> str:
        variables = {"QUORATE_SERVER": self.url, "QUORATE_TOKEN_FILE": str(self.token_file)}
        environment = self.lab.environment(self.lab.home) | variables | {"QUORATE_SERVER_CA": str(self.certificate)}
        return subprocess.check_output([self.lab.binary, *words], env=environment, text=True)

    def add_cluster(self, waits: list[str]) -> None:
        """Adds the cluster with all rules acting, and waits until its nodes answer."""
        settings = tomllib.loads((self.lab.home / "clusters" / f"{NAME}.toml").read_text())
        del settings["format"]
        settings |= {"seed-host": [host.address for host in self.lab.nodes], "provider": PROGRAM.name}
        settings |= {"cql-password-from": f"file:{self.lab.password_file.name}", "cql-direct": True}
        settings |= {"heal": "all=act", "heal-wait": waits}
        self.admin.request("PUT", f"clusters/{NAME}", {"settings": settings}).expect(201)
        self.wait_until_healthy()

    def wait_until_healthy(self) -> None:
        wait_for("all nodes", lambda: self.admin.get(f"clusters/{NAME}")["health"] in ("UP", "SLOW"))

    def wait_for_repair(self, rule: str) -> dict[str, Any]:
        """Waits until a rule has repaired its finding by itself. Returns the finding."""

        def find() -> dict[str, Any] | None:
            return next((it for it in self.admin.items("findings") if it["rule"] == rule and it["task"]), None)

        try:
            finding = wait_for(f"{rule} to act", find, 300)
        except AssertionError as error:
            raise AssertionError(f"{error}: {self.admin.items('findings')}") from None
        print(f"    {rule}: {'; '.join(finding['evidence'])}\n    {finding['line']}")
        assert self.admin.wait_for_task(finding["task"], seconds=JOB_TIMEOUT)["by"] == f"heal:{rule}"
        wait_for("the finding to end", lambda: self.admin.get(f"findings/{finding['id']}")["end"] == "repaired")
        self.wait_until_healthy()
        return finding
