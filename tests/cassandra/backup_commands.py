"""quorate's command lines for backups in an S3 store, as the tests and the benchmark use them."""

import subprocess

from cluster import Cluster
from node import CQL_SUPERUSER, Node
from quorate import INSTEAD_OF_JMX, JOB_TIMEOUT, Quorate
from s3 import BUCKET, Store

PREFIX = "quorate"
STORE = ("--store", f"s3://{BUCKET}/{PREFIX}")
UNTHROTTLED = ("--bandwidth", "off")


class BackupCommands:
    """Runs commands on one cluster. Jobs have to succeed."""

    def __init__(self, quorate: Quorate, cluster: Cluster, store: Store):
        self.quorate = quorate
        self.cluster = cluster
        self.store = store

    def access(self) -> list[str]:
        """Returns the flags with which quorate reaches the cluster and logs in."""
        flags = ["-F", str(self.cluster.ssh_config), "--seed-host", self.cluster.nodes[0].address]
        if self.cluster.shape.cql_login:
            role, password = CQL_SUPERUSER
            path = self.cluster.directory / "superuser-password"
            path.touch(mode=0o600)
            path.write_text(f"{password}\n")
            flags += ["--cql-username", role, "--cql-password-file", str(path)]
        return flags

    def job(self, command: str, *args: str) -> None:
        words = [str(self.quorate.binary), command, "--plain", "-v", "--stable", "0s", *STORE, *args]
        with self.quorate.spawn(command, words) as run:
            run.succeeds(JOB_TIMEOUT)
        run.check_no_fallback(INSTEAD_OF_JMX)

    def warm_up(self) -> None:
        """Has the commands of the benchmark compiled."""
        self.quorate.warm_up("backup", *STORE)
        self.quorate.warm_up("restore-node", *STORE, "--tag", "none", "--host", self.cluster.nodes[-1].address)

    def backup(self, label: str) -> str:
        """Backs up all nodes at the same time, and returns the tag."""
        earlier = self.quorate.jobs()
        at_once = ("--strategy", "all", "--transfers", str(len(self.cluster.nodes)))
        self.job("backup", *self.access(), *UNTHROTTLED, *at_once, "--label", label)
        (job,) = self.quorate.jobs() - earlier
        return f"{label}-{job.name}"

    def backups(self, verb: str, *args: str, code: int = 0) -> subprocess.CompletedProcess:
        return self.quorate.call("backups", verb, *self.access(), *STORE, *args, code=code)

    def sstable_objects(self, sha256: str) -> list[str]:
        """Returns the keys of the objects that hold a file with this checksum."""
        return [key for key in self.store.objects(PREFIX) if key.rpartition("/")[2].startswith(f"{sha256}.")]

    def restore_keyspace(self, tag: str, keyspace: str) -> None:
        self.job("restore", *self.access(), "--tag", tag, "--keyspace-name", keyspace, "--yes-through", "load")

    def restore_by_streaming(self, tag: str, roles: bool) -> None:
        """Uses a program: sjk with the roles, else sstableloader. The ledger tests quorate's own call."""
        flags = ("--roles", "--jmx", "off") if roles else ("--loader", "sstableloader")
        self.job("restore", *self.access(), "--tag", tag, "--stream", *flags, "--yes-through", "load")

    def restore_node(self, tag: str, node: Node, repairs: bool = False) -> None:
        """Like Medusa's, the restore has no repair unless it is asked for."""
        target = ("--host", node.address, "--yes-through", "install", *(() if repairs else ("--no-repair",)))
        self.job("restore-node", *self.access(), *UNTHROTTLED, "--tag", tag, *target)

    def restore_cluster(self, tag: str, hosts: list[Node]) -> None:
        path = self.cluster.directory / "new-hosts"
        path.write_text("".join(f"{host} dc={host.data_center} rack={host.rack}\n" for host in hosts))
        new = ("--name", "restored", "--new-hosts", str(path), "-F", str(self.cluster.ssh_config))
        # The harness runs every release on Java 17, which only 5.0 supports.
        java = ("--ignore-check", "java") if self.cluster.shape.version.startswith("4.") else ()
        self.job("restore-cluster", "--tag", tag, "--from-cluster", "quorate test", *new, *java)
