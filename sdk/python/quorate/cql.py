"""CQL statements: `node.cql`.

wit/world.wit must import `cql` for `query`, and `cql-change` for `execute`. Each is a permission.
"""

import json
from collections.abc import Callable
from dataclasses import asdict, dataclass, field
from typing import Any, Protocol

from .documents import from_document
from .sent import as_document, limit_ms, words

RANDOM_PASSWORD = "{quorate:random-password}"
"""The handle of a fresh random password that nobody keeps."""

DEFAULT_PASSWORD = "{quorate:default-password}"
"""The handle of the password that Cassandra gives its role `cassandra`."""


def quote_string(text: str) -> str:
    """Returns `text` as a string literal. Do not quote a handle."""
    return "'" + text.replace("'", "''") + "'"


def quote_name(name: str) -> str:
    """Returns `name` as a quoted identifier, which keeps its case."""
    return '"' + name.replace('"', '""') + '"'


@dataclass(frozen=True)
class CqlLogin:
    """A role to log in as."""

    user: str
    password: str
    """A handle: the value of a secret argument, or `DEFAULT_PASSWORD`."""


@dataclass(frozen=True)
class CqlOptions:
    """The coordinator, login and limits of a statement."""

    node: str | None = None
    """The coordinator's key; for a change, that of a target. If None, the current node."""
    consistency: str | None = None
    """If None, `LOCAL_QUORUM`."""
    login: CqlLogin | None = field(default=None, metadata={"kind": CqlLogin})
    """Replaces the job's CQL login."""
    loopback: bool = False
    """Connects to 127.0.0.1 on the node, through an SSH tunnel."""
    timeout_ms: float | None = None
    """If None, one minute."""


@dataclass(frozen=True)
class CqlRows:
    """The result of a statement."""

    columns: list[str] = field(default_factory=list)
    rows: list[list[Any]] = field(default_factory=list)
    """Each row's JSON values, in the order of the columns."""
    warnings: list[str] = field(default_factory=list)


class CqlHost(Protocol):
    """The contract's interfaces `cql` and `cql-change`. Options and results are JSON."""

    def query_cql(self, statement: str, options: str) -> str: ...
    def execute_cql(self, statement: str, options: str) -> str: ...


class Cql:
    """Runs statements. A `Failure` has the code `cql-login`, `cql-unreachable`, `cql-unavailable`
    or `cql`, unless quorate itself refused the statement."""

    def __init__(self, host: CqlHost) -> None:
        self._host = host

    def query(self, statement: str, options: CqlOptions | None = None) -> CqlRows:
        """Runs one `SELECT`, `LIST` or `DESCRIBE`. The journal keeps the rows."""
        return _send(self._host.query_cql, statement, options or CqlOptions())

    def execute(self, statement: str, options: CqlOptions | None = None) -> CqlRows:
        """Runs any other statement. It is sent again after a crash, so it must be idempotent."""
        return _send(self._host.execute_cql, statement, options or CqlOptions())


def _send(call: Callable[[str, str], str], statement: str, options: CqlOptions) -> CqlRows:
    login = asdict(options.login) if options.login else {}
    words([statement, options.node or "", options.consistency or "", *login.values()])
    document = as_document(
        node=options.node,
        consistency=options.consistency,
        login=login or None,
        loopback=options.loopback or None,
        timeout_ms=limit_ms(options.timeout_ms),
    )
    return from_document(CqlRows, json.loads(call(statement, json.dumps(document))))
