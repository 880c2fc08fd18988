"""The part of `testing.Scripted` that answers calls to the optional interfaces."""

import json
from collections.abc import Mapping
from dataclasses import asdict
from typing import Any, cast

from .blocks import CassandraPaths, SettingValue
from .cql import CqlOptions, CqlRows
from .documents import from_document
from .scripted_results import ScriptedResults
from .sent import Failure


class ScriptedInterfaces(ScriptedResults):
    """Answers these calls with these replies, or with a `Failure`:

    `stat PATH`: `FileFacts` or None; `read PATH`: `Content`; `write PATH`, `put PATH` and
    `copy SOURCE PATH`: `FileFacts`; `remove PATH`: None; `keyspaces`: a list of `Keyspace`;
    `ranges KEYSPACE`: a list of `Range`; `claim KEY KEY`: `Claimed`; `release MS`: None;
    `tunables`: a dict of the changed arguments; `cql STATEMENT` and `cql-change STATEMENT`:
    `CqlRows`, or None for no rows; `machines create`: `Machine`; `machines find KEY`: `Machine` or
    None; `machines stop KEY` and `machines delete KEY`: None; `repairs add KEYSPACE`: None;
    `repairs remaining KEYSPACE`: `RemainingRanges`; `repairs ring [refresh]`: `RingState`;
    `backups context`: `BackupContext`; `backups group-rings`: a list of numbers;
    `backups job-state JOB`: a string; `backups report`: None; `service check-may-start`,
    `service stop [no-drain]` and `service start`: None or `exited(…)`; `settings paths`:
    `CassandraPaths`; `settings read KEY KEY`: a list of `SettingValue`;
    `settings-change edit KEY=VALUE REMOVED_KEY` and `settings-save save KEY=VALUE KEY=VALUE`: a bool.
    """

    def __init__(self) -> None:
        super().__init__()
        self.written: list[tuple[bytes, dict[str, Any]]] = []
        """The data and options of each `write`, `put` and `copy`. Only `write` has data."""
        self.claims: list[dict[str, Any]] = []
        """The contract's `Claim` of each `claim`."""
        self.repaired: list[dict[str, Any]] = []
        """The contract's `RepairedRanges` of each `repairs add`."""
        self.backup_reports: list[dict[str, Any]] = []
        """The contract's `BackupReport` of each `backups report`."""
        self.cql_options: list[CqlOptions] = []
        """The options of each CQL statement."""

    def _write(self, call: str, data: bytes, options: str) -> str:
        self.written.append((data, json.loads(options)))
        return _json(self._next(call))

    def stat(self, path: str) -> str:
        return _json(self._next(f"stat {path}"))

    def read(self, path: str, max_bytes: int) -> tuple[bytes, str]:
        content = self._next(f"read {path}")
        return content.data, _json(content.facts)

    def write_atomic(self, path: str, data: bytes, options: str) -> str:
        return self._write(f"write {path}", data, options)

    def put(self, sha256: str, path: str, options: str) -> str:
        return self._write(f"put {path}", b"", options)

    def copy(self, source: str, path: str, options: str) -> str:
        return self._write(f"copy {source} {path}", b"", options)

    def remove(self, path: str, sha256: str) -> None:
        self._next(f"remove {path}")

    def keyspaces(self) -> str:
        return _json(self._next("keyspaces"))

    def ranges(self, keyspace: str) -> str:
        return _json(self._next(f"ranges {keyspace}"))

    def claim(self, claim: str) -> str:
        self.claims.append(json.loads(claim))
        return _json(self._next(" ".join(["claim", *self.claims[-1]["nodes"]])))

    def release(self, rest_ms: int) -> None:
        self._next(f"release {rest_ms}")

    def add_repaired(self, repaired: str) -> None:
        self.repaired.append(json.loads(repaired))
        self._next(f"repairs add {self.repaired[-1]['keyspace']}")

    def remaining(self, query: str) -> str:
        return _json(self._next(f"repairs remaining {json.loads(query)['keyspace']}"))

    def ring(self, refresh: bool) -> str:
        return _json(self._next("repairs ring refresh" if refresh else "repairs ring"))

    def backup_context(self) -> str:
        return _json(self._next("backups context"))

    def group_rings(self, rings: str) -> str:
        return _json(self._next("backups group-rings"))

    def job_state(self, job: str) -> str:
        return _json(self._next(f"backups job-state {job}"))

    def report_backups(self, report: str) -> None:
        self.backup_reports.append(json.loads(report))
        self._next("backups report")

    def changed(self) -> str:
        return _json(self._next("tunables"))

    def _statement(self, call: str, options: str) -> str:
        self.cql_options.append(from_document(CqlOptions, json.loads(options)))
        return _json(self._next(call) or CqlRows())

    def query_cql(self, statement: str, options: str) -> str:
        return self._statement(f"cql {statement}", options)

    def execute_cql(self, statement: str, options: str) -> str:
        return self._statement(f"cql-change {statement}", options)

    def create_machine(self) -> str:
        return _json(self._next("machines create"))

    def find_machine(self, key: str) -> str:
        return _json(self._next(f"machines find {key}"))

    def stop_machine(self, key: str) -> None:
        self._next(f"machines stop {key}")

    def delete_machine(self, key: str) -> None:
        self._next(f"machines delete {key}")

    def _service(self, call: str) -> None:
        finished = self._next(call)
        if finished is not None and not finished.succeeded:
            raise Failure("exit", f"{call}: {finished}")

    def check_may_start(self) -> None:
        self._service("service check-may-start")

    def stop_cassandra(self, drain: bool) -> None:
        self._service("service stop" if drain else "service stop no-drain")

    def start_cassandra(self) -> None:
        self._service("service start")

    def cassandra_paths(self) -> CassandraPaths:
        return cast(CassandraPaths, self._next("settings paths"))

    def read_settings(self, keys: list[str]) -> list[SettingValue]:
        return list(self._next(" ".join(["settings read", *keys])))

    def edit_settings(self, edits: Mapping[str, str | None]) -> bool:
        changes = (key if value is None else f"{key}={value}" for key, value in edits.items())
        return bool(self._next(" ".join(["settings-change edit", *changes])))

    def save_settings(self, settings: Mapping[str, str]) -> bool:
        pairs = (f"{key}={value}" for key, value in settings.items())
        return bool(self._next(" ".join(["settings-save save", *pairs])))


def _json(reply: Any) -> str:
    def members(value: Any) -> dict[str, Any]:
        return {name.replace("_", "-"): one for name, one in asdict(value).items()}

    return json.dumps(reply, default=members)
