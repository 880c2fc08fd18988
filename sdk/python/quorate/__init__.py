"""Writes commands and strategies for quorate in Python.

A command is a function that gets a node, asks for one action after another, looks at what came
back and decides. A strategy is a function from the targets of a job to groups of them. Neither
reaches anything that the host doesn't hand it: no files, no network, no clock but the job's.

All times are milliseconds, rounded up to whole ones. No time limit is None: one of 0 is over at
once for a wait, and `invalid` for an action. The exception `Failure` ends a run, and any other
exception does so too, with its place in the source.

Whatever people are told (summaries, messages, lines) is shown as text. The words of an action have
to be text themselves: others are a `Failure` with the code `invalid`, and nothing runs.
"""

from __future__ import annotations

import json
from dataclasses import dataclass, field
from typing import Any, Callable, Literal, Protocol, TypeVar, Union, cast

from .backups import BackupContext as BackupContext
from .backups import Backups as Backups
from .backups import BackupsHost
from .backups import RingRecord as RingRecord
from .blocks import CassandraPaths as CassandraPaths
from .blocks import ServiceHost, SettingsHost
from .blocks import Settings as Settings
from .blocks import SettingValue as SettingValue
from .contract import Condition, RunContext
from .contract import ResultNote as ResultNote
from .cql import DEFAULT_PASSWORD as DEFAULT_PASSWORD
from .cql import RANDOM_PASSWORD as RANDOM_PASSWORD
from .cql import Cql as Cql
from .cql import CqlHost
from .cql import CqlLogin as CqlLogin
from .cql import CqlOptions as CqlOptions
from .cql import CqlRows as CqlRows
from .cql import quote_name as quote_name
from .cql import quote_string as quote_string
from .documents import from_document
from .files import Content as Content
from .files import FileFacts as FileFacts
from .files import Files as Files
from .files import FilesHost
from .files import Upload as Upload
from .jmx import JMX_UNAVAILABLE as JMX_UNAVAILABLE
from .jmx import AttributeChange as AttributeChange
from .jmx import AttributeValue as AttributeValue
from .jmx import Jmx as Jmx
from .jmx import JmxHost
from .jmx import bean_property as bean_property
from .machines import Machine as Machine
from .machines import Machines as Machines
from .machines import MachinesHost
from .manifest import Args as Args
from .manifest import ArgumentKind as ArgumentKind
from .manifest import ClusterChange as ClusterChange
from .manifest import Impact as Impact
from .manifest import argument as argument
from .manifest import command as command
from .manifest import strategy as strategy
from .repairs import RemainingRanges as RemainingRanges
from .repairs import Repairs as Repairs
from .repairs import RepairsHost
from .repairs import RingState as RingState
from .replicas import Claimed as Claimed
from .replicas import Keyspace as Keyspace
from .replicas import Range as Range
from .replicas import Replicas as Replicas
from .replicas import ReplicasHost
from .replicas import Unmet as Unmet
from .result_notes import covered_share as covered_share
from .result_notes import next_step as next_step
from .result_notes import partial_result as partial_result
from .result_notes import product as product
from .results import NodeValue as NodeValue
from .results import Results as Results
from .results import ResultsHost
from .sent import Failure as Failure
from .sent import as_bytes, as_document, known_level, limit_ms, part, size_limit, told, whole_ms, words
from .service import ServiceCommand as ServiceCommand
from .strategies import Group as Group
from .strategies import StrategyNode as StrategyNode
from .strategies import View as View
from .version import __version__ as __version__

Level = Literal["debug", "info", "warn", "error"]
OnLost = Literal["fail", "again", "expected"]
T = TypeVar("T")

STAYS_OUT = "stays-out"
"""The code of a `Failure` that leaves the node without some of its data. The node then counts as
unavailable until its command has run again."""

NOT_IN_RING = "--"
"""The `state` of a new host that has not begun to join, and of a node that has left."""

NODETOOL_CALL = "{quorate:nodetool}"
"""As the last argument of a script, this expands to the job's nodetool command."""


@dataclass(frozen=True)
class Done:
    """The command did its work; what it did, in a few words."""

    summary: str

    def __post_init__(self) -> None:
        object.__setattr__(self, "summary", told(self.summary))


@dataclass(frozen=True)
class Skipped:
    """There was nothing to do on this node; the reason."""

    summary: str

    def __post_init__(self) -> None:
        object.__setattr__(self, "summary", told(self.summary))


Outcome = Union[Done, Skipped]


@dataclass(frozen=True)
class LiveFacts:
    """The node's own report. None means that the node did not report the value."""

    generation: int | None = None
    """The gossip generation: about when Cassandra started, in seconds since 1970."""
    serving: bool | None = None
    """Whether the node accepts CQL clients."""
    mode: str | None = None
    """The mode from `nodetool netstats`: `NORMAL`."""
    boot: str | None = None
    """Identifies the current boot of the machine."""


@dataclass(frozen=True)
class NodeFacts:
    """A node as the cluster shows it."""

    key: str
    address: str
    data_center: str
    rack: str
    state: str
    """Two letters, as `nodetool status` prints them: `UN`, `DN`, `UJ`, …"""
    host_id: str | None = None
    version: str | None = None
    """Cassandra's release, where it is known: `5.0.4`."""
    live: LiveFacts | None = field(default=None, metadata={"kind": LiveFacts})
    """Set only by `Node.refresh`."""

    @property
    def is_up(self) -> bool:
        """Whether gossip shows the node up, whatever it does in the ring."""
        return self.state.startswith("U")


def _is_stack_frame(line: str) -> bool:
    is_frame = line.startswith("at ") and line.endswith(")")
    return is_frame or (line.startswith("... ") and line.endswith(" more"))


def last_line(text: str) -> str:
    """The last line that isn't blank, without control characters, of 200 characters at most.
    systemd's closing "See … for details." is ignored if another line comes before it, and so are
    the frames of a Java stack trace."""
    lines = [line.strip() for line in text.split("\n") if line.strip()] or [""]
    lines = [line for line in lines if not _is_stack_frame(line)] or lines[-1:]
    is_pointer = lines[-1].startswith("See ") and lines[-1].endswith(" for details.")
    line = lines[-2] if is_pointer and len(lines) > 1 else lines[-1]
    return "".join(c for c in line if c >= " " and not "\x7f" <= c <= "\x9f")[:200]


@dataclass(frozen=True)
class Output:
    """What is kept of a stream. The whole of it is on the operator's disk."""

    head: bytes = b""
    tail: bytes = b""
    """The last bytes, where the stream was longer than the head; else empty."""
    total_bytes: int = 0

    @property
    def is_truncated(self) -> bool:
        """Whether bytes between head and tail are left out."""
        return self.total_bytes > len(self.head) + len(self.tail)

    @property
    def text(self) -> str:
        """All of it as text. Where its middle is left out that is a `Failure`, code `truncated`: half a
        list mustn't pass for a whole one. `head` and `tail` are there all the same."""
        if self.is_truncated:
            raise Failure(
                "truncated", f"output is too long to read in full ({self.total_bytes} bytes)"
            )
        return (self.head + self.tail).decode(errors="replace")

    @property
    def last_line(self) -> str:
        """What was written last, in one line."""
        end = self.tail if self.is_truncated and self.tail else self.head + self.tail
        return last_line(end.decode(errors="replace"))


@dataclass(frozen=True)
class Finished:
    """An action that ran to its end, well or not."""

    code: int | None
    """Its exit status; None where a signal ended it."""
    signal: int | None = None
    stdout: Output = field(default_factory=Output)
    stderr: Output = field(default_factory=Output)

    @property
    def succeeded(self) -> bool:
        """Whether it ended with status 0."""
        return self.code == 0

    def __str__(self) -> str:
        end = f"signal {self.signal}" if self.code is None else f"exit status {self.code}"
        return f"{end}: {self.stderr.last_line}" if self.stderr.last_line else end


class Host(Protocol):
    """What a component can ask for. Texts are the contract's JSON; errors are a `Failure`."""

    def line(self, level: Level, text: str) -> None: ...
    def progress(self, text: str, done: int, total: int) -> None: ...
    def sleep(self, duration_ms: int) -> None: ...
    def now(self) -> int: ...
    def random(self) -> int: ...
    def topology(self) -> str: ...
    def refresh(self, key: str) -> str: ...
    def wait(self, condition: str, timeout_ms: int | None) -> str: ...
    def nodetool(self, args: list[str], options: str) -> Finished: ...
    def shell(self, argv: list[str], stdin: bytes, options: str) -> Finished: ...
    def script(self, text: bytes, args: list[str], stdin: bytes, options: str) -> Finished: ...


class TunablesHost(Protocol):
    """The contract's interface `tunables`. The result is JSON."""

    def changed(self) -> str: ...


class PeersHost(Protocol):
    """The contract's interfaces `peer-files` and `peer-script`. Options are JSON."""

    def read_peer(self, key: str, path: str, max_bytes: int) -> bytes: ...
    def query_peer(self, key: str, text: bytes, args: list[str], options: str) -> Finished: ...


class Call:
    """An action. Nothing runs before `check` or `finish`, and a run that never asks for one of them
    fails at its end."""

    def __init__(self, title: str, act: Callable[[], Finished], waiting: list[Call]) -> None:
        self._title, self._act, self._waiting = title, act, waiting
        waiting.append(self)

    def titled(self, title: str) -> Call:
        """Sets the name that errors use instead of the command line."""
        self._title = title
        return self

    def finish(self) -> Finished:
        """Runs it to its end, whatever its exit. A `Failure`: it can't be known how it ended."""
        if self in self._waiting:
            self._waiting.remove(self)
        return _because(self._title, self._act)

    def check(self) -> Finished:
        """Runs it to its end, which must be exit status 0: else a `Failure` with the code `exit`."""
        finished = self.finish()
        if not finished.succeeded:
            raise Failure("exit", f"{self._title}: {finished}")
        return finished


class Node:
    """The node that a command runs on, and through it everything that the host does for it."""

    def __init__(self, host: Host, facts: NodeFacts, context: RunContext | dict[str, Any]) -> None:
        self._host = host
        self.facts = facts
        """The node as it was when the run began."""
        self.context = cast(RunContext, context)
        """Members of the contract's `RunContext`: `job`, `stage`, `attempt`, `timeout-ms`, …"""
        self.notes: list[ResultNote] = []
        """The notes that this run has added."""
        self._waiting: list[Call] = []

    def _check_calls(self) -> None:
        """Fails where an action was never run: a run mustn't tell that it did its work."""
        for call in self._waiting:
            raise Failure("exception", f"{call._title} was never run: add .check()")

    @property
    def version(self) -> str | None:
        """Cassandra's release when the run began, where it was known."""
        return self.facts.version

    @property
    def new_hosts(self) -> list[str]:
        """The keys of the new hosts that were not in the ring when the job was created."""
        return list(self.context.get("new-hosts", []))

    @property
    def files(self) -> Files:
        """The node's files. wit/world.wit must import `files`."""
        return Files(cast(FilesHost, self._host))

    @property
    def replicas(self) -> Replicas:
        """Token ranges and replica locks. wit/world.wit must import `replicas`."""
        return Replicas(cast(ReplicasHost, self._host))

    @property
    def repairs(self) -> Repairs:
        """The job's repaired and remaining ranges. wit/world.wit must import `repairs`."""
        return Repairs(cast(RepairsHost, self._host))

    @property
    def backups(self) -> Backups:
        """The cluster's history of backups. wit/world.wit must import `backups`."""
        return Backups(cast(BackupsHost, self._host))

    @property
    def cql(self) -> Cql:
        """CQL statements. wit/world.wit must import `cql`, `cql-change` or both."""
        return Cql(cast(CqlHost, self._host))

    @property
    def jmx(self) -> Jmx:
        """Metrics and other MBeans. wit/world.wit must import `jmx`."""
        return Jmx(cast(JmxHost, self._host))

    @property
    def machines(self) -> Machines:
        """The machines of the cluster's provider. wit/world.wit must import `machines`."""
        return Machines(cast(MachinesHost, self._host))

    @property
    def settings(self) -> Settings:
        """Cassandra's paths and settings. wit/world.wit must import `settings`, or `settings-change` to edit."""
        return Settings(cast(SettingsHost, self._host))

    @property
    def results(self) -> Results:
        """Values for later stages, and the job's report. wit/world.wit must import `results`."""
        return Results(cast(ResultsHost, self._host))

    def check_may_start(self) -> None:
        """Refuses a node that is down while it joins, or is being removed or replaced. A stop and a
        start check this too; call it first if the command changes something before them."""
        cast(ServiceHost, self._host).check_may_start()

    def stop_cassandra(self, *, drain: bool = True) -> None:
        """Checks the service, drains the node if it is up, stops Cassandra, and verifies the stop.
        wit/world.wit must import `service`, and the stage needs the impact `down`."""
        cast(ServiceHost, self._host).stop_cassandra(bool(drain))

    def start_cassandra(self) -> None:
        """Starts Cassandra. Call `wait_healthy` afterwards."""
        cast(ServiceHost, self._host).start_cassandra()

    def tuned(self, args: Args) -> Args:
        """Returns a copy of `args` with the changes made by `quorate set`. wit/world.wit must
        import `tunables`."""
        changed = json.loads(cast(TunablesHost, self._host).changed())
        return Args(**{**args._values, **changed})

    def log(self, text: str, level: Level = "info") -> None:
        """A line for the person who watches. `warning` is `warn`, and another level `info`."""
        self._host.line(known_level(level), told(text))

    def progress(self, text: str, done: float = 0, total: float = 0) -> None:
        """What this node does now, in a short phrase, and how far it is, where that is known."""
        self._host.progress(told(text), *part(done, total))

    def note(self, note: ResultNote) -> None:
        """Adds a note to the job's last line. It has no effect if this run fails."""
        self.notes.append(note)

    def sleep(self, duration_ms: float) -> None:
        """Sleeps; costs nothing and survives a crash of the host."""
        self._host.sleep(whole_ms(duration_ms))

    def now(self) -> int:
        """Milliseconds since 1970, the same when a run is repeated."""
        return self._host.now()

    def random(self) -> int:
        """Any number below 2**64, the same when a run is repeated."""
        return self._host.random()

    def topology(self) -> list[NodeFacts]:
        """Every node of the cluster, in ring order."""
        text = _because("topology", self._host.topology)
        return [from_document(NodeFacts, node) for node in json.loads(text)["nodes"]]

    def refresh(self) -> NodeFacts:
        """This node's facts, read anew."""
        return from_document(
            NodeFacts, json.loads(_because("refresh", lambda: self._host.refresh(self.facts.key)))
        )

    def wait_healthy(self, timeout_ms: float | None = None) -> NodeFacts:
        """Waits until every gate of the node holds; gives the node as it is then. A `Failure` with
        the code `timed-out` where the limit passes."""
        return self.wait({"condition": "healthy"}, timeout_ms)

    def wait(self, condition: Condition | dict[str, Any], timeout_ms: float | None = None) -> NodeFacts:
        """The same for any `Condition` of the contract: `{"condition": "mode", "is": "NORMAL"}`."""
        what, limit = f"waiting until {condition['condition']}", limit_ms(timeout_ms)
        text = _because(what, lambda: self._host.wait(json.dumps(condition), limit))
        return from_document(NodeFacts, json.loads(text)["node"])

    def _call(self, title: str, act: Callable[[], Finished]) -> Call:
        return Call(title, act, self._waiting)

    def nodetool(
        self,
        *args: str,
        timeout_ms: float | None = None,
        on_lost: OnLost = "fail",
        env: dict[str, str] | None = None,
        internal: bool = False,
    ) -> Call:
        """nodetool with these arguments; the host adds path, host, port and credentials."""
        options = _options(env=env, timeout_ms=timeout_ms, on_lost=on_lost, internal=internal)
        return self._call(
            _title("nodetool", *args), lambda: self._host.nodetool(words(args), options())
        )

    def shell(
        self,
        *argv: str,
        stdin: bytes | str = b"",
        env: dict[str, str] | None = None,
        timeout_ms: float | None = None,
        on_lost: OnLost = "fail",
        internal: bool = False,
        secret_env: dict[str, str] | None = None,
        secret_stdin: str | None = None,
    ) -> Call:
        """A program with its arguments; no shell splits or expands them. The output of an
        `internal` one is for the command, and shown to nobody. `secret_env` and `secret_stdin` take
        the handles of secret arguments, and need the permission `remote-secrets`."""
        options = _options(
            env=env,
            timeout_ms=timeout_ms,
            on_lost=on_lost,
            internal=internal,
            secret_env=secret_env,
            secret_stdin=secret_stdin,
        )
        return self._call(
            _title(*argv), lambda: self._host.shell(words(argv), as_bytes(stdin), options())
        )

    def script(
        self,
        text: str | bytes,
        *args: str,
        interpreter: str | None = None,
        stdin: bytes | str = b"",
        env: dict[str, str] | None = None,
        timeout_ms: float | None = None,
        on_lost: OnLost = "fail",
        internal: bool = False,
        secret_env: dict[str, str] | None = None,
        secret_stdin: str | None = None,
    ) -> Call:
        """A script of the command's own text; without an interpreter its first line decides, else
        `sh`."""
        options = _options(
            env=env,
            timeout_ms=timeout_ms,
            on_lost=on_lost,
            internal=internal,
            interpreter=interpreter,
            secret_env=secret_env,
            secret_stdin=secret_stdin,
        )
        return self._call(
            "script",
            lambda: self._host.script(as_bytes(text), words(args), as_bytes(stdin), options()),
        )

    def peer_script(
        self,
        key: str,
        text: str | bytes,
        *args: str,
        interpreter: str | None = None,
        env: dict[str, str] | None = None,
        timeout_ms: float | None = None,
    ) -> Call:
        """Like `script`, on the target with this key. wit/world.wit must import `peer-script`.

        The script must only read: it does not wait for that node's turn, and may run again after a
        crash. Its output is journalled, so it must not print secrets.
        """
        host = cast(PeersHost, self._host)
        options = _options(env=env, timeout_ms=timeout_ms, on_lost="fail", interpreter=interpreter)
        return self._call(
            f"script on {key}",
            lambda: host.query_peer(words([key])[0], as_bytes(text), words(args), options()),
        )

    def read_peer(self, key: str, path: str, max_bytes: int) -> bytes:
        """Reads a whole file of the target with this key. wit/world.wit must import `peer-files`.

        A replay reads the file again, and ends the run if the file has changed.
        """
        words([key, path])
        return cast(PeersHost, self._host).read_peer(key, path, size_limit(max_bytes))


def _options(
    *,
    timeout_ms: float | None,
    on_lost: OnLost,
    env: dict[str, str] | None = None,
    interpreter: str | None = None,
    internal: bool = False,
    secret_env: dict[str, str] | None = None,
    secret_stdin: str | None = None,
) -> Callable[[], str]:
    """The contract's `ActionOptions`, without what says nothing. Its texts are looked at when the
    action runs, as the words are."""
    document = as_document(
        env=env or None,
        timeout_ms=limit_ms(timeout_ms),
        on_lost=None if on_lost == "fail" else on_lost,
        interpreter=interpreter or None,
        internal=internal or None,
        secret_env=secret_env or None,
        secret_stdin=secret_stdin,
    )

    def written() -> str:
        words([*(env or {}), *(env or {}).values(), interpreter or ""])
        return json.dumps(document)

    return written


def _title(*words: Any) -> str:
    return " ".join(map(str, words))


def _because(what: str, act: Callable[[], T]) -> T:
    try:
        return act()
    except Failure as failure:
        raise Failure(failure.code, f"{what}: {failure.message}", failure.extra) from None
