"""For native tests of logic: a host that plays a script to a command."""

from __future__ import annotations

import json
import re
from dataclasses import asdict, replace
from typing import Any, Callable, Union

from quorate import Claimed, Content, CqlRows, Failure, FileFacts, Finished, Machine, Node, NodeFacts, Output
from quorate import JMX_UNAVAILABLE, AttributeChange, CassandraPaths, Done, NodeValue, Outcome
from quorate.jmx import WritableValue
from quorate.scripted_interfaces import ScriptedInterfaces

Reply = Union[
    Finished, Failure, NodeFacts, FileFacts, Content, Claimed, CqlRows, Machine, bytes, list[Any], dict[str, Any], None,
    CassandraPaths, bool,
]

FACTS = NodeFacts("n1", "192.0.2.1", "dc1", "r1", "UN", None, "5.0.4")
"""A node that is up."""


def member(number: int, **facts: Any) -> NodeFacts:
    """Returns the node `nNUMBER`, with an address of its own; facts replace those of `FACTS`."""
    return replace(FACTS, **{"key": f"n{number}", "address": f"192.0.2.{number}", **facts})


def _document(facts: NodeFacts) -> dict[str, Any]:
    return {name.replace("_", "-"): value for name, value in asdict(facts).items()}


def exited(code: int = 0, stderr: str = "", stdout: str = "") -> Finished:
    """An action that ended with this status and wrote this."""
    out, err = (Output(text.encode(), b"", len(text.encode())) for text in (stdout, stderr))
    return Finished(code, None, out, err)


class Scripted(ScriptedInterfaces):
    """Answers calls in the order of its script and fails the test on any other.

    Calls are written as text: `nodetool drain`, `shell service cassandra stop`,
    `script [INTERPRETER] ARGS`, `wait healthy`, `refresh KEY`, `topology`, `sleep 500`,
    `peer-script KEY [INTERPRETER] ARGS`, and `peer-read KEY PATH`, whose reply is bytes.
    The reply to `topology` is one node's facts, or a list of them.
    `jmx read BEAN ATTRIBUTE BEAN ATTRIBUTE` takes a list with a value or a `Failure` for each
    attribute, and `jmx names PATTERN` a list of names. `jmx invoke NAME [KEYSPACE TABLE] [PATH]`
    takes the result. All end in ` on KEY` if they name a node.
    `jmx set BEAN ATTRIBUTE VALUE` takes `{"before": …, "after": …}`; a text has no quotes in the call.
    Unless a `jmx` call is next in the script, they fail with `jmx-unavailable`.
    `ScriptedInterfaces` and `ScriptedResults` list the other calls.
    """

    def __init__(self, *script: tuple[str, Reply]) -> None:
        super().__init__()
        # Released tests have the earlier name of this call.
        self._script = [(re.sub(r"^settings edit\b", "settings-change edit", call), reply) for call, reply in script]
        self.shown: list[str] = []
        """Progress as `> PHRASE` and log lines as `LEVEL: TEXT`, in order."""
        self.options: list[dict[str, Any]] = []
        """What belonged to each action, in order."""
        self.limits: list[int | None] = []
        """The time limits of waits, in order."""
        self.now_ms = 1_767_225_600_000
        """What `now` gives: the begin of 2026, and later by each sleep."""
        self._nodes: list[Node] = []
        self._members: list[NodeFacts] = []

    def node(self, **facts: Any) -> Node:
        """The node `n1` on this host; facts replace those of `FACTS`."""
        return self.node_in("main", **facts)

    def node_in(self, stage: str, **facts: Any) -> Node:
        """Like `node`, in the stage with this name."""
        context = {"job": "job", "stage": stage, "attempt": 1, "cluster": "test"}
        self._nodes.append(Node(self, replace(FACTS, **facts), context))
        return self._nodes[-1]

    def assert_finished(self) -> None:
        """Fails the test where expected calls didn't come, or an action was made and never run."""
        for node in self._nodes:
            node._check_calls()
        left = [call for call, _ in self._script]
        assert not left, f"expected calls were not made: {left}"

    def _next(self, call: str) -> Any:
        assert self._script, f"expected no more calls, got `{call}`"
        expected, reply = self._script.pop(0)
        assert call == expected, f"expected the call `{expected}`, got `{call}`"
        if isinstance(reply, Failure):
            raise reply
        return reply

    def _facts(self, call: str) -> dict[str, Any]:
        return _document(self._next(call))

    def _act(self, call: str, options: str) -> Finished:
        self.options.append(json.loads(options))
        return self._next(call)

    def line(self, level: str, text: str) -> None:
        self.shown.append(f"{level}: {text}")

    def progress(self, text: str, done: int, total: int) -> None:
        self.shown.append(f"> {text} {done}/{total}" if total else f"> {text}")

    def sleep(self, duration_ms: int) -> None:
        self._next(f"sleep {duration_ms}")
        self.now_ms += duration_ms

    def now(self) -> int:
        return self.now_ms

    def random(self) -> int:
        return 4

    def topology(self) -> str:
        is_scripted = not self._members or (self._script and self._script[0][0] == "topology")
        reply = self._next("topology") if is_scripted else self._members
        nodes = [reply] if isinstance(reply, NodeFacts) else reply
        return json.dumps({"cluster": "test", "nodes": [_document(facts) for facts in nodes]})

    def refresh(self, key: str) -> str:
        return json.dumps(self._facts(f"refresh {key}"))

    def wait(self, condition: str, timeout_ms: int | None) -> str:
        self.limits.append(timeout_ms)
        facts = self._facts(f"wait {json.loads(condition)['condition']}")
        return json.dumps({"waited-ms": 42_000, "node": facts})

    def nodetool(self, args: list[str], options: str) -> Finished:
        return self._act(" ".join(["nodetool", *args]), options)

    def shell(self, argv: list[str], stdin: bytes, options: str) -> Finished:
        return self._act(" ".join(["shell", *argv]), options)

    def script(self, text: bytes, args: list[str], stdin: bytes, options: str) -> Finished:
        interpreter = json.loads(options).get("interpreter", "")
        return self._act(" ".join(["script", f"[{interpreter}]", *args]), options)

    def _jmx(self, call: str, options: str) -> Any:
        if not (self._script and self._script[0][0].startswith("jmx ")):
            raise Failure(JMX_UNAVAILABLE, f"`{call}` is not scripted")
        key = json.loads(options).get("node")
        return self._next(f"{call} on {key}" if key else call)

    def read_attributes(self, attributes: list[tuple[str, str]], options: str) -> list[str | Failure]:
        call = " ".join(["jmx read", *map(" ".join, attributes)])
        values = list(self._jmx(call, options))
        assert len(values) == len(attributes), f"`{call}` needs a value for each attribute"
        return [value if isinstance(value, Failure) else json.dumps(value) for value in values]

    def bean_names(self, pattern: str, options: str) -> list[str]:
        return list(self._jmx(f"jmx names {pattern}", options))

    def invoke_jmx(self, operation: str, options: str) -> str:
        members = map(json.loads(operation).get, ["operation", "keyspace", "table", "directory"])
        return json.dumps(self._jmx(" ".join(["jmx invoke", *filter(None, members)]), options))

    def set_attribute(self, bean: str, attribute: str, value: WritableValue) -> AttributeChange:
        shown = value if isinstance(value, str) else json.dumps(value)
        return AttributeChange(**self._jmx(f"jmx set {bean} {attribute} {shown}", "{}"))

    def query_peer(self, key: str, text: bytes, args: list[str], options: str) -> Finished:
        interpreter = json.loads(options).get("interpreter", "")
        return self._act(" ".join(["peer-script", key, f"[{interpreter}]", *args]), options)

    def read_peer(self, key: str, path: str, max_bytes: int) -> bytes:
        return self._next(f"peer-read {key} {path}")


class ScriptedCluster:
    """The targets of a job, in ring order, each with the script of its own runs.

    Every host answers `topology` with all of them, unless that call is next in its script.
    """

    def __init__(self, *nodes: tuple[NodeFacts, Scripted]) -> None:
        self._nodes = nodes
        for _, host in nodes:
            host._members = [facts for facts, _ in nodes]
            host._targets = [facts.key for facts, _ in nodes]

    def node(self, key: str) -> Node:
        """Returns the node with this key, in the stage `main`."""
        return self.node_in("main", key)

    def node_in(self, stage: str, key: str) -> Node:
        """Returns the node with this key, in this stage."""
        for index, (facts, host) in enumerate(self._nodes):
            if facts.key == key:
                node = host.node_in(stage, **vars(facts))
                node.context.update({"target-index": index, "target-count": len(self._nodes)})
                return node
        raise AssertionError(f"the cluster has no node `{key}`")

    def only_node_in(self, stage: str, key: str) -> Node:
        """Returns the node with this key, as the only one of a stage with `once`."""
        node = self.node_in(stage, key)
        self._nodes[node.context["target-index"]][1]._begin_run(1)
        targets = node.results.targets()
        node.context.update({"target-index": 0, "target-count": 1, "left-out": len(targets) - 1, "targets": targets})
        return node

    def run_stage(self, stage: str, run: Callable[[Node], Outcome]) -> list[Outcome | Failure]:
        """Runs a stage on every node, and returns the outcomes. Later stages can read its values."""
        outcomes: list[Outcome | Failure] = []
        values = []
        for facts, host in self._nodes:
            host._begin_run(len(self._nodes))
            try:
                outcomes.append(run(self.node_in(stage, facts.key)))
                values.append(NodeValue(facts.key, "done" if isinstance(outcomes[-1], Done) else "skipped", host.value))
            except Failure as failure:
                outcomes.append(failure)
                values.append(NodeValue(facts.key, "failed"))
        for _, host in self._nodes:
            host._stages[stage] = values
        return outcomes

    def assert_finished(self) -> None:
        """Fails the test if a node has not made all calls of its script."""
        for facts, host in self._nodes:
            try:
                host.assert_finished()
            except AssertionError as error:
                raise AssertionError(f"{facts.key}: {error}") from None
