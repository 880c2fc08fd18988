"""An encrypted S3 store that is saved with the testbed's cluster."""

import json
import secrets
import time
from typing import NamedTuple

from backup_commands import PREFIX, STORE, UNTHROTTLED, BackupCommands
from node import Node
from quorate import INSTEAD_OF_JMX, Running
from s3 import BUCKET, Store

from tests.ledger.console import NAME
from tests.ledger.testbed import Testbed

ENCRYPTED = f"{PREFIX}/quorate.20test/encrypted"


class Backup(NamedTuple):
    tag: str
    began: float
    ended: float


class EncryptedStore(BackupCommands):
    def __init__(self, bed: Testbed, store: Store) -> None:
        super().__init__(bed.console, bed.cluster, store)
        self.console = bed.console
        self.key = secrets.token_hex(32)
        self.key_file = bed.file("backup.key", self.key)
        self.obscured_key = store.rclone("obscure", "-", content=self.key.encode()).decode().strip()
        self.flags = [*STORE, "--encrypt-key-from", f"file:{self.key_file}"]
        self.console.succeed("cluster", "set", NAME, *self.flags)

    def access(self) -> list[str]:
        """The saved cluster has these flags."""
        return []

    def expect(self, code: int, *words: str, saying: str = "") -> Running:
        """Runs a command that must end with this exit code, and print a line with this pattern."""
        run = self.console.run(words)
        assert run.process.returncode == code, f"quorate ended with {run.process.returncode}: {run.tail()}"
        assert run.matching(saying), f"no line has {saying!r}: {run.tail()}"
        run.check_no_fallback(INSTEAD_OF_JMX)
        return run

    def back_up(self, *flags: str, code: int = 0, saying: str = "") -> Backup:
        earlier, began = self.console.jobs(), time.time()
        self.expect(code, "backup", *UNTHROTTLED, "--transfers", "3", "--stable", "0s", *flags, saying=saying)
        (job,) = self.console.jobs() - earlier
        return Backup(f"backup-{job.name}", began, time.time())

    def listed(self) -> dict[str, str]:
        """Returns the state of each backup, by tag."""
        backups = json.loads(self.backups("list", "--json").stdout)["backups"]
        return {backup["tag"]: backup["state"] for backup in backups}

    def clear(self) -> None:
        self.store.rclone("delete", f"s3:{BUCKET}/{PREFIX}")

    def decrypting(self, *args: str) -> str:
        """Runs rclone with the remote `plain:` of the manual."""
        remote = {"TYPE": "crypt", "REMOTE": f"s3:{BUCKET}/{ENCRYPTED}", "PASSWORD": self.obscured_key}
        return self.store.rclone(*args, env={f"RCLONE_CONFIG_PLAIN_{name}": remote[name] for name in remote}).decode()

    def damage(self, backup: Backup, node: Node, table: str, component: str = "Data.db") -> None:
        """Flips a byte in the largest such file that the running node has stored for the table."""
        parts = {f"token_{token}/" for token in node.identity().tokens}
        (part,) = parts & set(self.decrypting("lsf", "plain:lists").split())
        lines = map(str.split, self.decrypting("cat", f"plain:lists/{part}{backup.tag}.txt").splitlines())
        sizes = {
            f"data/{part}{sha256}.{suffix}": int(size)
            for sha256, size, path, suffix in lines
            if path.startswith(f"{table.replace('.', '/')}-") and path.endswith(component) and "/." not in path
        }
        name = self.decrypting("cryptdecode", "--reverse", "plain:", max(sizes, key=sizes.__getitem__)).split()[-1]
        self.store.flip_byte(f"{ENCRYPTED}/{name}")
