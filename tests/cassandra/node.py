"""One Cassandra node of a cluster on this machine: its directory, configuration and process."""
from __future__ import annotations

import json
import os
import re
import shutil
import signal
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import jvm
from install import HERE, Installation
from jmx_server import JmxServer

STORAGE_PORT = 7000
CQL_PORT = 9042

ADDRESS = r"\d+\.\d+\.\d+\.\d+"

# The settings that a fresh installation has too. It names no directories.
STOCK_KEYS = """
    num_tokens partitioner seed_provider listen_address rpc_address commitlog_sync commitlog_sync_period_in_ms
""".split()

# With what a shell or a file of words might trip over; nodetool's password files hold no white
# space.
JMX_LOGIN = ("ops", "Kx9vQ2mLw7-'\"$x\\#;*")

# A role that was granted nothing, and the one that Cassandra brings.
CQL_LOGIN = ("watcher", "Zt4hR8nPc3-'\"$y\\#;*")
CQL_SUPERUSER = ("cassandra", "cassandra")

# {file} is filled in; standard error of nodetool stays for what matters.
SERVER_LOG = """<configuration>
  <appender name="file" class="ch.qos.logback.core.FileAppender">
    <file>{file}</file>
    <encoder><pattern>%-5level [%thread] %date{{ISO8601}} %logger{{0}} - %msg%n</pattern></encoder>
  </appender>
  <root level="INFO"><appender-ref ref="file"/></root>
</configuration>
"""
NODETOOL_LOG = """<configuration>
  <appender name="err" class="ch.qos.logback.core.ConsoleAppender">
    <target>System.err</target>
    <encoder><pattern>%-5level %msg%n</pattern></encoder>
  </appender>
  <root level="WARN"><appender-ref ref="err"/></root>
</configuration>
"""


class NodeFault(Exception):
    """A node didn't do what it was told."""


def listeners(process: Path = Path("/proc/self")) -> set[tuple[str, int]]:
    """IPv4 addresses and ports on which something listens, in the network namespace of a process."""
    found = set()
    # Listeners come first. The kernel takes milliseconds to list the rest, so read line by line.
    with open(process / "net/tcp", "rb", buffering=150) as table:
        next(table)
        for line in table:
            _, local, _, state = line.decode().split()[:4]
            if state != "0A":
                break
            address, port = local.split(":")
            octets = [str(byte) for byte in reversed(bytes.fromhex(address))]
            found.add((".".join(octets), int(port, 16)))
    return found


def process_has(pid: int, text: str) -> bool:
    """Whether a process runs and has this on its command line; pids are used again."""
    try:
        # Not word by word: sshd joins its own.
        return text.encode() in Path(f"/proc/{pid}/cmdline").read_bytes()
    except OSError:
        return False


def read_pid(path: Path) -> int | None:
    try:
        return int(path.read_text())
    except (OSError, ValueError):
        return None


def yaml_lines(value: dict | list) -> Iterator[str]:
    """YAML in block style, as operators have it."""
    if isinstance(value, list):
        for item in value:
            first, *rest = yaml_lines(item) if isinstance(item, dict) else [json.dumps(item)]
            yield f"- {first}"
            yield from (f"  {line}" for line in rest)
        return
    for key, item in value.items():
        if isinstance(item, dict | list):
            yield f"{key}:"
            yield from (f"  {line}" for line in yaml_lines(item))
        else:
            yield f"{key}: {json.dumps(item)}"


class Identity(NamedTuple):
    """A node's place in the ring."""

    host_id: str
    tokens: frozenset[str]


class Node:
    """A node; `directory` is its whole world, `bin` in it stands first on the PATH of its logins."""

    def __init__(self, directory: Path, address: str, data_center: str, rack: str):
        self.directory = directory
        self.address = address
        self.data_center = data_center
        self.rack = rack
        self.jmx = JmxServer()

    def __str__(self) -> str:
        return self.address

    def write(self, releases: list[Installation], settings: dict[str, object], flags: list[str]) -> None:
        """Writes all that the node needs and installs the first release; `flags` go to the server's JVM."""
        for name in ("conf", "home", "log", "tmp"):
            (self.directory / name).mkdir(parents=True)
        shutil.copytree(HERE / "bin", self.directory / "bin")
        java = self.directory / "bin" / "java"
        if releases[0].on_java_8:
            java.symlink_to("java-with-argument-files")
            java = java.with_name("java8")
        java.symlink_to(releases[0].java)
        conf = self.directory / "conf"
        self.yaml.write_text("\n".join([f"# The settings of {self}", *yaml_lines(settings), ""]))
        (conf / "jvm-server.options").write_text(jvm.OPTIONS)
        (conf / "cassandra-env.sh").write_text(jvm.ENVIRONMENT)
        (conf / "cassandra-rackdc.properties").write_text(f"dc={self.data_center}\nrack={self.rack}\n")
        (conf / "server-log.xml").write_text(SERVER_LOG.format(file=self.log))
        (conf / "nodetool-log.xml").write_text(NODETOOL_LOG)
        self.write_jmx_files(releases[0].on_java_8)
        for release in releases:
            place = self.directory / "releases" / release.version
            (place / "lib").mkdir(parents=True)
            (jar,) = (jar for jar in release.jars if jar.name.startswith("cassandra-all-"))
            (place / "lib" / f"apache-cassandra-{release.version}.jar").symlink_to(jar)
        self.write_command_lines(releases, flags)
        (self.directory / "lib").symlink_to("release/lib")
        self.install(releases[0].version)

    def write_command_lines(self, releases: list[Installation], flags: list[str]) -> None:
        for release in releases:
            place = self.directory / "releases" / release.version
            jvm.write_args(place / "server.args", jvm.server(self, release, flags))
            jvm.write_args(place / "nodetool.args", jvm.nodetool(self, release))
            jvm.write_args(place / "sstablescrub.args", jvm.sstable_tool(self, release, jvm.SCRUBBER))
            jvm.write_args(place / "sstableloader.args", jvm.sstable_tool(self, release, jvm.LOADER))

    def wipe(self) -> None:
        """Deletes all data of a stopped node."""
        for name in ("data", "data2", "commitlog", "hints", "caches", "cdc"):
            shutil.rmtree(self.directory / name, ignore_errors=True)

    def reinstall(self) -> None:
        """Makes a stopped node a fresh installation: no data, and the settings for a cluster of its own."""
        self.wipe()
        usual = self.settings([f"{self}:{STORAGE_PORT}"], tokens=16)
        stock = {"cluster_name": "Test Cluster", "endpoint_snitch": "SimpleSnitch"}
        stock |= {key: usual[key] for key in STOCK_KEYS}
        self.yaml.write_text("\n".join(["# As installed", *yaml_lines(stock), ""]))
        conf = self.yaml.parent
        (conf / "cassandra-rackdc.properties").write_text("dc=stock\nrack=stock\n")
        (conf / "cassandra-topology.properties").write_text("default=DC1:r1\n")
        (conf / "jvm-server.options").write_text("-Xmx200M\n")
        (conf / "cassandra-env.sh").write_text("# As installed\n")

    def seeds(self) -> set[str]:
        """Returns the addresses in the seed list of the node's yaml."""
        (line,) = re.findall(r"^[ -]*seeds:.*", self.yaml.read_text(), re.M)
        return set(re.findall(ADDRESS, line))

    def install(self, version: str) -> None:
        """What `install-cassandra VERSION` does in a login on this node."""
        subprocess.run([self.directory / "bin" / "install-cassandra", version], check=True)

    @property
    def yaml(self) -> Path:
        return self.directory / "conf" / "cassandra.yaml"

    @property
    def log(self) -> Path:
        return self.directory / "log" / "system.log"

    def settle(self, keyspace: str) -> None:
        """Puts a keyspace's rows into SSTables that Cassandra has no reason to compact."""
        self.tell("flush", keyspace)
        self.tell("compact", keyspace)

    def sstables(self, keyspace: str) -> set[Path]:
        """The data files of a keyspace's tables, without those of snapshots and indexes."""
        return {path for disk in ("data", "data2") for path in self.directory.glob(f"{disk}/{keyspace}/*/*-Data.db")}

    def snapshots(self) -> set[str]:
        """The tags of all snapshots on the node's disk."""
        return {path.name for path in self.directory.glob("data*/*/*/snapshots/*")}

    @property
    def jmx_password_file(self) -> Path:
        return self.directory / "conf" / "jmxremote.password"

    @property
    def jmx_access_file(self) -> Path:
        return self.directory / "conf" / "jmxremote.access"

    def write_jmx_files(self, on_java_8: bool) -> None:
        """Users, passwords and rights of JMX; the JVM insists on files that nobody else can read."""
        # The JVM puts a hash in the password's place. Java 8 does not, and reads escapes.
        line = " ".join(JMX_LOGIN) + "\n"
        self.jmx_password_file.write_text(line.replace("\\", "\\\\") if on_java_8 else line)
        self.jmx_access_file.write_text(f"{JMX_LOGIN[0]} readwrite\n")
        for path in (self.jmx_password_file, self.jmx_access_file):
            path.chmod(0o600)

    def settings(self, seeds: list[str], tokens: int) -> dict[str, object]:
        """Cassandra's settings: one address, little memory, no bootstrap into an empty cluster."""
        provider = {
            "class_name": "org.apache.cassandra.locator.SimpleSeedProvider",
            "parameters": [{"seeds": ",".join(seeds)}],
        }
        # Sizes and times have the names of 4.0, which later versions understand too.
        return {
            "cluster_name": "quorate test",
            "partitioner": "org.apache.cassandra.dht.Murmur3Partitioner",
            "num_tokens": tokens,
            "auto_bootstrap": False,
            "endpoint_snitch": "GossipingPropertyFileSnitch",
            "seed_provider": [provider],
            "listen_address": self.address,
            "rpc_address": self.address,
            "storage_port": STORAGE_PORT,
            "native_transport_port": CQL_PORT,
            "data_file_directories": [str(self.directory / "data")],
            "commitlog_directory": str(self.directory / "commitlog"),
            "hints_directory": str(self.directory / "hints"),
            "saved_caches_directory": str(self.directory / "caches"),
            "cdc_raw_directory": str(self.directory / "cdc"),
            "commitlog_sync": "periodic",
            "commitlog_sync_period_in_ms": 10000,
            "commitlog_segment_size_in_mb": 4,
            "commitlog_total_space_in_mb": 64,
            "memtable_allocation_type": "heap_buffers",
            "memtable_heap_space_in_mb": 32,
            "memtable_offheap_space_in_mb": 32,
            "memtable_flush_writers": 1,
            "file_cache_size_in_mb": 16,
            "key_cache_size_in_mb": 4,
            "concurrent_reads": 4,
            "concurrent_writes": 4,
            "concurrent_counter_writes": 2,
            "concurrent_materialized_view_writes": 2,
            "concurrent_compactors": 1,
            "native_transport_max_threads": 8,
            # A busy machine's pause is no missing replica: by default a coordinator gives up after
            # 2 s. One that is out fails a request at once, or after these 8 s; clients wait for
            # 10 s.
            "read_request_timeout_in_ms": 8000,
            "write_request_timeout_in_ms": 8000,
            "disk_access_mode": "standard",
            "auto_snapshot": False,
        }

    def pid(self) -> int | None:
        """The server's process, where it runs."""
        pid = read_pid(self.directory / "pid")
        return pid if pid and process_has(pid, f"@{self.directory}/release/server.args") else None

    def serves(self) -> bool:
        """Whether CQL clients are accepted."""
        return (self.address, CQL_PORT) in listeners()

    def service(self, verb: str) -> None:
        """What `service cassandra VERB` does in a login on this node."""
        words = [self.directory / "bin" / "service", "cassandra", verb]
        answer = subprocess.run(words, capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=180)
        if answer.returncode != 0:
            raise NodeFault(f"{self}: service cassandra {verb}: {answer.returncode}: {answer.stderr.strip()}")

    def nodetool(self, *args: str, timeout: float = 120) -> subprocess.CompletedProcess[str]:
        words = [self.directory / "bin" / "nodetool", *self.jmx_words(), *args]
        return subprocess.run(words, capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=timeout)

    def tell(self, *args: str, timeout: float = 120) -> str:
        """A call of nodetool that has to succeed; gives its output."""
        answer = self.nodetool(*args, timeout=timeout)
        if answer.returncode != 0:
            raise NodeFault(f"{self}: nodetool {' '.join(args)}: {(answer.stdout + answer.stderr).strip()[:500]}")
        return answer.stdout

    def identity(self) -> Identity:
        host_id, *tokens = re.findall(r"^(?:ID|Token) +: (\S+)", self.tell("info", "-T"), re.M)
        assert tokens, f"{self} has no tokens"
        return Identity(host_id, frozenset(tokens))

    def count_logged(self, text: str) -> int:
        """Returns how often the server's log has this text, over all starts."""
        return self.log.read_bytes().count(text.encode()) if self.log.is_file() else 0

    def wait_logged(self, text: str, timeout: float = 300) -> None:
        """Until the server's log has this in it, from whichever start."""
        until = time.monotonic() + timeout
        while not self.count_logged(text):
            if self.pid() is None or time.monotonic() > until:
                raise NodeFault(f"{self} didn't log {text!r}: {self.log}")
            time.sleep(0.2)

    def jmx_words(self) -> list[str]:
        """What the harness's own calls log in with."""
        if not self.jmx.login:
            return []
        own = self.directory / "conf" / "nodetool.password"
        own.write_text(" ".join(JMX_LOGIN) + "\n")
        own.chmod(0o600)
        return ["-u", JMX_LOGIN[0], "-pwf", str(own)]

    def kill(self) -> None:
        """Ends the server as a power cut does; gives back when it is gone."""
        pid = self.pid()
        if pid is None:
            return
        os.kill(pid, signal.SIGKILL)
        until = time.monotonic() + 60
        while self.pid() is not None:
            if time.monotonic() > until:
                raise NodeFault(f"{self}: process {pid} outlives SIGKILL")
            time.sleep(0.02)

    def statuses(self) -> dict[str, str]:
        """What this node shows of every node, such as `{'127.1.2.3': 'UN'}`; empty where it can't be asked."""
        answer = self.nodetool("status")
        rows = [line.split() for line in answer.stdout.splitlines()] if answer.returncode == 0 else []
        return {row[1]: row[0] for row in rows if len(row) > 2 and len(row[0]) == 2 and row[0][0] in "UD?"}
