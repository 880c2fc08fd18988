"""A PostgreSQL server for one run of tests, and PgBouncer.

As a program, it runs the command in its arguments with QUORATE_TEST_POSTGRES set to such a server.
"""

import base64
import hashlib
import hmac
import os
import secrets
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Self

from tests.support.key_pairs import make_pair
from tests.support.network import reserve_port
from tests.support.processes import Process, exit_on_sigterm

# Both programs refuse to run as root. In a user namespace they have another id, and the same files.
NOT_AS_ROOT = ["unshare", "--map-user=65534", "--map-group=65534"] if os.geteuid() == 0 else []


def program(name: str) -> Path:
    """Finds a program of PostgreSQL or PgBouncer, also where Debian keeps them."""
    versions = sorted(Path("/usr/lib/postgresql").glob("*/bin"), reverse=True)
    found = shutil.which(name, path=":".join([*map(str, versions), os.environ.get("PATH", ""), "/usr/sbin"]))
    assert found, f"there is no {name}: apt-get install postgresql pgbouncer"
    return Path(found)


def quick_verifier(password: str) -> str:
    """Returns a SCRAM verifier with few iterations. With the usual 4,096, a debug build logs in slowly."""
    salt = secrets.token_bytes(16)
    salted = hashlib.pbkdf2_hmac("sha256", password.encode(), salt, 16)
    keys = [
        hashlib.sha256(hmac.digest(salted, b"Client Key", "sha256")).digest(),
        hmac.digest(salted, b"Server Key", "sha256"),
    ]
    return "SCRAM-SHA-256$16:{}${}:{}".format(*(base64.b64encode(it).decode() for it in (salt, *keys)))


class Postgres(Process):
    """A new server in a directory. `with` starts it.

    The user `quorate` owns the databases and needs a password. `tester` may create databases without one.
    """

    def __init__(self, directory: Path, *settings: str) -> None:
        super().__init__(directory / "postgres.log")
        self.directory, self.data, self.port = directory, directory / "postgres", reserve_port()
        self.settings = list(settings)
        self.password, self.password_file = secrets.token_urlsafe(), directory / "postgres-password"
        self.authority = directory / "postgres-ca.pem"

    def __enter__(self) -> Self:
        self.directory.mkdir(parents=True, exist_ok=True)
        self.run("initdb", "--no-sync", "--encoding=UTF8", "--locale=C", "--username=postgres", self.data)
        pair = make_pair(self.data, "server", make_pair(self.directory, "postgres-ca"))
        rules = ["all quorate 127.0.0.1/32 scram-sha-256", "all all 127.0.0.1/32 trust"]
        rules += ["replication all 127.0.0.1/32 trust"]
        (self.data / "pg_hba.conf").write_text("".join(f"host {rule}\n" for rule in rules))
        self.settings += ["ssl=on", f"ssl_cert_file={pair.certificate.name}", f"ssl_key_file={pair.key.name}"]
        self.password_file.touch(mode=0o600)
        self.password_file.write_text(f"{self.password}\n")
        self.start()
        try:
            self.sql(f"CREATE USER quorate PASSWORD '{quick_verifier(self.password)}'; CREATE USER tester CREATEDB")
        except BaseException:
            self.kill()
            raise
        return self

    def run(self, name: str, *arguments: str | Path, text: str = "") -> str:
        words = [*NOT_AS_ROOT, program(name), *arguments]
        done = subprocess.run(words, input=text, capture_output=True, text=True, check=False, cwd="/")
        assert done.returncode == 0, f"{name} failed: {done.stderr}"
        return done.stdout

    @property
    def login(self) -> list[str]:
        return ["--host=127.0.0.1", f"--port={self.port}", "--username=postgres"]

    def sql(self, statements: str, database: str = "postgres") -> list[str]:
        """Returns the rows, with `|` between their columns."""
        return self.run("psql", *self.login, "-XAtq", "-v", "ON_ERROR_STOP=1", database, text=statements).splitlines()

    def start(self) -> None:
        settings = ["listen_addresses=127.0.0.1", f"port={self.port}", "unix_socket_directories="]
        settings += ["max_connections=500", "dynamic_shared_memory_type=mmap", *self.settings]
        self.spawn([*NOT_AS_ROOT, program("postgres"), "-D", self.data, *(f"--{it}" for it in settings)])
        self.wait_for_log("ready to accept connections")

    def kill(self) -> None:
        """Ends all its processes at once, as in a crash."""
        if self.process is not None and self.process.poll() is None:
            self.process.send_signal(signal.SIGQUIT)
            self.process.wait()

    def create_database(self, name: str, options: str = "") -> None:
        self.sql(f'CREATE DATABASE "{name}" OWNER quorate {options}')

    def options(self, database: str, port: int | None = None, query: str | None = None) -> list[str]:
        """Returns the flags of quorate for a database. They use TLS, unless a query or a proxy's port is given."""
        if query is None:
            query = "" if port else f"?sslrootcert={self.authority}"
        url = f"postgres://quorate@127.0.0.1:{port or self.port}/{database}{query}"
        return ["--database", url, "--database-password-from", f"file:{self.password_file}"]

    def copy(self) -> Path:
        """Makes a backup of the running server."""
        target = self.directory / "postgres-copy"
        self.run("pg_basebackup", *self.login, "--checkpoint=fast", "--no-sync", "-D", target)
        return target

    def restore(self, copy: Path) -> None:
        """Replaces the stopped server's files by a backup."""
        shutil.rmtree(self.data)
        copy.rename(self.data)


class PgBouncer(Process):
    """A pooler that gives each transaction another connection. `with` starts it."""

    def __init__(self, postgres: Postgres) -> None:
        super().__init__(postgres.directory / "pgbouncer.log")
        self.postgres, self.port = postgres, reserve_port()

    def __enter__(self) -> Self:
        users, settings = (self.postgres.directory / name for name in ("pgbouncer-users", "pgbouncer.ini"))
        users.write_text(f'"quorate" "{self.postgres.password}"\n')
        lines = ["[databases]", f"* = host=127.0.0.1 port={self.postgres.port}", "[pgbouncer]"]
        lines += ["listen_addr = 127.0.0.1", f"listen_port = {self.port}", "unix_socket_dir ="]
        lines += ["auth_type = scram-sha-256", f"auth_file = {users}", "pool_mode = transaction"]
        lines += ["default_pool_size = 8", "server_round_robin = 1", "server_login_retry = 1"]
        settings.write_text("\n".join(lines))
        self.spawn([*NOT_AS_ROOT, program("pgbouncer"), settings])
        self.wait_for_log("process up")
        return self


def main() -> int:
    exit_on_sigterm()
    with tempfile.TemporaryDirectory(prefix="quorate-postgres-") as directory, Postgres(Path(directory)) as postgres:
        variables = os.environ | {"QUORATE_TEST_POSTGRES": f"postgres://tester@127.0.0.1:{postgres.port}"}
        return subprocess.run(sys.argv[1:], env=variables, check=False).returncode


if __name__ == "__main__":
    sys.exit(main())
