"""The component around an author's module `plugin`. Only `componentize-py` loads this file."""

import _socket
import json
import time
from typing import Any, Callable

from componentize_py_types import Err

import quorate
from quorate import (
    Args,
    AttributeChange,
    CassandraPaths,
    Done,
    Failure,
    Finished,
    Node,
    NodeFacts,
    NodeValue,
    Output,
    SettingValue,
    StrategyNode,
    View,
    manifest,
)
from quorate.checks import plan_document
from quorate.documents import from_document
from quorate.jmx import WritableValue
from quorate.mistake import in_words
from quorate.sent import as_document, told

try:
    import wit.imports
except ModuleNotFoundError:
    # A project keeps its build.sh, and so may still have componentize-py 0.25.
    _IMPORTS, _EXPORTS = "wit_world.imports", None
else:
    _IMPORTS, _EXPORTS = "wit.imports.quorate.plugin_v0_1", "wit.exports.quorate.plugin_v0_1"


def _interface(name: str, package: str = _IMPORTS) -> Any:
    """Returns the bindings of an interface, or `None` if the world lacks it."""
    return getattr(__import__(package, fromlist=[name]), name, None)


# A world has what its `world.wit` names, and files can't be read later: all is looked for now.
log = _interface("log")
types = _interface("types")
cluster = _interface("cluster")
flow = _interface("flow")
nodetool = _interface("nodetool")
shell = _interface("shell")
script = _interface("script")
files = _interface("files")
replicas = _interface("replicas")
repairs = _interface("repairs")
backups = _interface("backups")
tunables = _interface("tunables")
peer_files = _interface("peer_files")
peer_script = _interface("peer_script")
cql = _interface("cql")
cql_change = _interface("cql_change")
jmx = _interface("jmx")
jmx_change = _interface("jmx_change")
jmx_write = _interface("jmx_write")
machines = _interface("machines")
service = _interface("service")
settings = _interface("settings")
settings_change = _interface("settings_change")
settings_save = _interface("settings_save")
results = _interface("results")


def _sleep(_: float) -> None:
    raise RuntimeError("time.sleep is not available in a plugin: use node.sleep(MS)")


def _look_up(*_: Any, **__: Any) -> None:
    raise OSError("Network is unreachable")


# The host would end the component for both, and it couldn't say where it was.
time.sleep = _sleep
_socket.getaddrinfo = _socket.gethostbyname = _look_up

try:
    import plugin  # noqa: F401, it calls `command` or `strategy`
except BaseException as error:
    # What build.sh shows of it: where the interpreter was says nothing to the author.
    raise ImportError(in_words(error)) from None


class _Host:
    def line(self, level: str, text: str) -> None:
        log.line(log.Level[level.upper()], text)

    def progress(self, text: str, done: int, total: int) -> None:
        log.progress(text, done, total)

    def sleep(self, duration_ms: int) -> None:
        flow.sleep(duration_ms)

    def now(self) -> int:
        return flow.now()

    def random(self) -> int:
        return flow.random()

    def topology(self) -> str:
        return _asked(cluster.topology)

    def refresh(self, key: str) -> str:
        return _asked(cluster.refresh, key)

    def wait(self, condition: str, timeout_ms: int | None) -> str:
        return _asked(cluster.wait, condition, timeout_ms)

    def nodetool(self, args: list[str], options: str) -> Finished:
        return _finished(_asked(_granted(nodetool, "nodetool").run, args, options))

    def shell(self, argv: list[str], stdin: bytes, options: str) -> Finished:
        return _finished(_asked(_granted(shell, "shell").run, argv, stdin, options))

    def script(self, text: bytes, args: list[str], stdin: bytes, options: str) -> Finished:
        return _finished(_asked(_granted(script, "script").run, text, args, stdin, options))

    def stat(self, path: str) -> str:
        return _asked(_granted(files, "files").stat, path)

    def read(self, path: str, max_bytes: int) -> tuple[bytes, str]:
        content = _asked(_granted(files, "files").read, path, max_bytes)
        return content.bytes, content.facts

    def write_atomic(self, path: str, data: bytes, options: str) -> str:
        return _asked(_granted(files, "files").write_atomic, path, data, options)

    def put(self, sha256: str, path: str, options: str) -> str:
        return _asked(_granted(files, "files").put, sha256, path, options)

    def copy(self, source: str, path: str, options: str) -> str:
        return _asked(_granted(files, "files").copy, source, path, options)

    def remove(self, path: str, sha256: str) -> None:
        _asked(_granted(files, "files").remove, path, sha256)

    def read_peer(self, key: str, path: str, max_bytes: int) -> bytes:
        return _asked(_granted(peer_files, "peer-files").read, key, path, max_bytes)

    def query_peer(self, key: str, text: bytes, args: list[str], options: str) -> Finished:
        query = _granted(peer_script, "peer-script").query
        return _finished(_asked(query, key, text, args, options))

    def query_cql(self, statement: str, options: str) -> str:
        return _asked(_granted(cql, "cql").query, statement, options)

    def execute_cql(self, statement: str, options: str) -> str:
        return _asked(_granted(cql_change, "cql-change").execute, statement, options)

    def read_attributes(self, attributes: list[tuple[str, str]], options: str) -> list[str | Failure]:
        values = _asked(_granted(jmx, "jmx").read, [jmx.BeanAttribute(*pair) for pair in attributes], options)
        return [Failure(one.value.code, one.value.message) if isinstance(one, Err) else one.value for one in values]

    def bean_names(self, pattern: str, options: str) -> list[str]:
        return _asked(_granted(jmx, "jmx").names, pattern, options)

    def invoke_jmx(self, operation: str, options: str) -> str:
        return _asked(_granted(jmx_change, "jmx-change").invoke, operation, options)

    def set_attribute(self, bean: str, attribute: str, value: WritableValue) -> AttributeChange:
        change = _asked(_granted(jmx_write, "jmx-write").set, bean, attribute, _attribute_variant(value))
        return AttributeChange(change.before.value, change.after.value)

    def create_machine(self) -> str:
        return _asked(_granted(machines, "machines").create)

    def find_machine(self, key: str) -> str:
        return _asked(_granted(machines, "machines").find, key)

    def stop_machine(self, key: str) -> None:
        _asked(_granted(machines, "machines").stop, key)

    def delete_machine(self, key: str) -> None:
        _asked(_granted(machines, "machines").delete, key)

    def keyspaces(self) -> str:
        return _asked(_granted(replicas, "replicas").keyspaces)

    def ranges(self, keyspace: str) -> str:
        return _asked(_granted(replicas, "replicas").ranges, keyspace)

    def claim(self, claim: str) -> str:
        return _asked(_granted(replicas, "replicas").claim, claim)

    def release(self, rest_ms: int) -> None:
        _asked(_granted(replicas, "replicas").release, rest_ms)

    def add_repaired(self, repaired: str) -> None:
        _asked(_granted(repairs, "repairs").add, repaired)

    def remaining(self, query: str) -> str:
        return _asked(_granted(repairs, "repairs").remaining, query)

    def ring(self, refresh: bool) -> str:
        return _asked(_granted(repairs, "repairs").ring, refresh)

    def backup_context(self) -> str:
        return _asked(_granted(backups, "backups").context)

    def group_rings(self, rings: str) -> str:
        return _asked(_granted(backups, "backups").group_rings, rings)

    def job_state(self, job: str) -> str:
        return _asked(_granted(backups, "backups").job_state, job)

    def report_backups(self, report: str) -> None:
        _asked(_granted(backups, "backups").report, report)

    def changed(self) -> str:
        return _asked(_granted(tunables, "tunables").changed)

    def check_may_start(self) -> None:
        _block(_granted(service, "service").check_may_start)

    def stop_cassandra(self, drain: bool) -> None:
        _block(_granted(service, "service").stop, service.StopOptions(drain))

    def start_cassandra(self) -> None:
        _block(_granted(service, "service").start)

    def cassandra_paths(self) -> CassandraPaths:
        return CassandraPaths(**vars(_block(_granted(settings, "settings").paths)))

    def read_settings(self, keys: list[str]) -> list[SettingValue]:
        return [_setting_value(value) for value in _block(_granted(settings, "settings").read, keys)]

    def edit_settings(self, edits: dict[str, str | None]) -> bool:
        edit = _granted(settings_change, "settings-change").edit
        return _block(edit, [settings_change.SettingEdit(key, value) for key, value in edits.items()])

    def save_settings(self, running: dict[str, str]) -> bool:
        save = _granted(settings_save, "settings-save").save
        return _block(save, [settings_save.RunningSetting(key, value) for key, value in running.items()])

    def job_targets(self) -> list[str]:
        return _granted(results, "results").targets()

    def set_value(self, text: str) -> None:
        _asked(_granted(results, "results").set_value, text)

    def stage_values(self, stage: str) -> list[NodeValue]:
        return [_node_value(result) for result in _asked(_granted(results, "results").values, stage)]

    def value_of(self, stage: str, key: str) -> NodeValue:
        return _node_value(_asked(_granted(results, "results").value_of, stage, key))

    def print_text(self, text: str) -> None:
        _asked(_granted(results, "results").print, text)

    def print_table(self, columns: list[str], rows: list[list[str]]) -> None:
        _asked(_granted(results, "results").print_table, columns, rows)

    def add_finding(self, text: str) -> None:
        _asked(_granted(results, "results").add_finding, text)


def _attribute_variant(value: WritableValue) -> Any:
    if isinstance(value, str):
        return jmx_write.AttributeValue_Text(value)
    if isinstance(value, bool):
        return jmx_write.AttributeValue_Boolean(value)
    if isinstance(value, int):
        return jmx_write.AttributeValue_Integer(value)
    return jmx_write.AttributeValue_Number(value)


def _setting_value(value: Any) -> SettingValue:
    if isinstance(value, settings.SettingValue_Text):
        return SettingValue("text", value.value)
    if isinstance(value, settings.SettingValue_Items):
        return SettingValue("items", items=tuple(value.value))
    return SettingValue("unset" if isinstance(value, settings.SettingValue_Unset) else "withheld")


def _node_value(result: Any) -> NodeValue:
    status = result.status.name.lower().replace("_", "-")
    return NodeValue(result.node, status, json.loads(result.json or "null"))


def _block(call: Callable[..., Any], *args: Any) -> Any:
    """Calls a building block, whose error messages already have the last output."""
    try:
        return call(*args)
    except Err as error:
        raise Failure(error.value.code, error.value.message, _extra(error.value.extra)) from None


def _granted(interface: Any, name: str) -> Any:
    if interface is None:
        raise Failure(
            "contract",
            f"cannot use {name}: add `import quorate:plugin/{name}@0.1.0;` to wit/world.wit",
        )
    return interface


def _asked(call: Callable[..., Any], *args: Any) -> Any:
    try:
        return call(*args)
    except Err as error:
        message, extra = error.value.message, _extra(error.value.extra)
        printed = (quorate.last_line(told(extra.get(one))) for one in ("stderr", "stdout"))
        if line := next(filter(None, printed), None):
            message += f"; last output: {line}"
        raise Failure(error.value.code, message, extra) from None


def _extra(text: str) -> dict[str, Any]:
    """What can't be read of it isn't worth losing the rest for."""
    try:
        extra = json.loads(text or "{}")
    except ValueError:
        return {}
    return extra if isinstance(extra, dict) else {}


def _finished(finished: Any) -> Finished:
    streams = [
        Output(one.head, one.tail, one.total_bytes) for one in (finished.stdout, finished.stderr)
    ]
    if isinstance(finished.exit, types.Exit_Code):
        return Finished(finished.exit.value, None, *streams)
    return Finished(None, finished.exit.value, *streams)


def _json(value: Any, **how: Any) -> str:
    """As JSON that every reader takes: `json` alone would write half a character as it is."""
    return told(json.dumps(value, ensure_ascii=False, **how))


def _answer(function: Callable[[], Any], authored: object) -> str:
    """Returns the function's result as JSON, or raises its failure as the contract's error.

    An exception without a line of the author's is reported at the function `authored`.
    """
    try:
        return _json(function())
    except Failure as failure:
        extra = _json(failure.extra, default=told, skipkeys=True) if failure.extra else ""
        error = types.Error(told(failure.code), told(failure.message), extra)
    except BaseException as other:  # `sys.exit` as well
        error = types.Error("exception", in_words(other, authored), "")
    raise Err(error)


def _exported() -> manifest.Exported:
    if manifest.exported is None:
        raise TypeError("plugin.py has neither @command nor @strategy")
    return manifest.exported


def _args(document: dict[str, Any]) -> Args:
    return Args(**document["arguments"])


class CommandPlugin:
    """The interface `command-plugin`."""

    def describe(self) -> str:
        return _json(_exported().manifest)

    def plan(self, context: str) -> str:
        def planned() -> dict[str, Any]:
            given = json.loads(context)
            if check := _exported().check:
                check(_args(given))
            if plan := _exported().plan:
                complete = {"nodes": [], "targets": [], "new-hosts": [], **given}
                return plan_document(plan(_args(given), complete))
            return {}

        return _answer(planned, _exported().plan)

    def run(self, node: str, context: str) -> str:
        def ran() -> dict[str, str]:
            given = json.loads(context)
            facts = from_document(NodeFacts, json.loads(node))
            current = Node(_Host(), facts, given)
            outcome = _exported().function(current, _args(given))
            if not isinstance(outcome, (Done, quorate.Skipped)):
                raise TypeError(f"the command returned {outcome!r}, not Done(…) or Skipped(…)")
            current._check_calls()
            status = "done" if isinstance(outcome, Done) else "skipped"
            notes = {"notes": current.notes} if current.notes else {}
            return {"status": status, "summary": outcome.summary, **notes}

        return _answer(ran, _exported().function)


class StrategyPlugin:
    """The interface `strategy-plugin`."""

    def describe(self) -> str:
        return _json(_exported().manifest)

    def propose(self, view: str) -> str:
        def proposed() -> dict[str, Any]:
            given = json.loads(view)
            nodes = [from_document(StrategyNode, node) for node in given["nodes"]]
            groups = _exported().function(View(nodes, given["cluster"]), _args(given))
            members = ((list(one.nodes), one.max_out, one.pause_after) for one in groups)
            return {
                "groups": [
                    as_document(nodes=nodes, max_out=max_out, pause_after=pause_after)
                    for nodes, max_out, pause_after in members
                ]
            }

        return _answer(proposed, _exported().function)


if _EXPORTS:
    _exported()  # A plugin without a command or a strategy fails the build.
    for _name, _guest in (("command_plugin", CommandPlugin), ("strategy_plugin", StrategyPlugin)):
        if _export := _interface(_name, _EXPORTS):
            _export.guest(_guest)
