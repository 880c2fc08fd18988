"""Tests of the library."""

import _socket
import importlib
import json
import os
import re
import sys
import time
import unittest
from functools import partial
from types import SimpleNamespace
from typing import Any, Callable, cast
from unittest import mock

from quorate import (
    Args,
    Done,
    Failure,
    Finished,
    Output,
    Skipped,
    argument,
    command,
    last_line,
    manifest,
    strategy,
)
from quorate.mistake import in_words
from quorate.testing import FACTS, Scripted, exited


class Arguments(unittest.TestCase):
    def setUp(self) -> None:
        # In an author's project there is one, which has other names.
        without = mock.patch.object(manifest, "exported", None)
        without.start()
        self.addCleanup(without.stop)

    def test_values_are_read_by_type_and_absent_ones_are_none(self) -> None:
        args = Args(**{"a-text": "x", "all": ["a", "b"], "flag": True, "number": -3, "time": 1500})
        self.assertEqual(
            (args.text("a-text"), args.texts("all"), args.flag("flag")), ("x", ["a", "b"], True)
        )
        self.assertEqual((args.integer("number"), args.duration_ms("time")), (-3, 1500))
        self.assertEqual(
            (args.text("no"), args.texts("no"), args.flag("no"), args.integer("no")),
            (None, [], False, None),
        )

    def test_repeated_arguments_are_lists_of_their_kind(self) -> None:
        args = Args(ints=[1, -(2**53) + 1], times=[0, 1500], texts=["a"])
        self.assertEqual(args.integers("ints"), [1, -9007199254740991])
        self.assertEqual((args.durations_ms("times"), args.integers("no")), ([0, 1500], []))
        for read, name in [(args.integers, "texts"), (args.durations_ms, "ints")]:
            with self.assertRaisesRegex(Failure, f"^argument {name} is not a list of "):
                read(name)

    def test_an_argument_may_have_any_name(self) -> None:
        names = ["self", "name", "values", "class", "text"]
        args = Args(**{name: name for name in names})
        self.assertEqual([args.text(name) for name in names], names)

    def test_a_value_of_another_type_names_the_argument(self) -> None:
        wrong = Args(time="90s", flag=1, number=True, all=["a", 1])
        for read, name in [
            (wrong.duration_ms, "time"),
            (wrong.flag, "flag"),
            (wrong.integer, "number"),
            (wrong.texts, "all"),
        ]:
            with self.assertRaisesRegex(Failure, f"^argument {name} is not a") as raised:
                read(name)
            self.assertEqual(raised.exception.code, "usage")

    def test_a_text_is_no_list_of_its_letters(self) -> None:
        with self.assertRaisesRegex(TypeError, "^expected a list, got 'limit'$"):
            argument("quick", "flag", "Don't wait", conflicts="limit")


class Manifests(unittest.TestCase):
    def test_what_cannot_be_is_refused_with_what_can(self) -> None:
        wrong: Any = {"version": "0.1.0", "summary": "s"}
        for make, message in [
            (
                lambda: command(name="a", impact="laod", **wrong),
                "impact must be one of none, load, down",
            ),
            (
                lambda: command(name="a-", impact="none", **wrong),
                "invalid command name 'a-'",
            ),
            (lambda: strategy(name="a b", **wrong), "invalid strategy name 'a b'"),
            (lambda: argument("_a", "text", "h"), "invalid argument name '_a'"),
            (
                lambda: argument("a", cast(Any, "int"), "h"),
                "the kind of the argument a must be one of text",
            ),
        ]:
            with self.assertRaisesRegex(ValueError, f"^{message}"):
                make()
        for name in ["clear-snapshots", "a", "x2", "Clear_Old", "2x", "a_"]:
            self.assertEqual(argument(name, "flag", "h")["name"], name)

    def test_an_argument_that_the_manifest_does_not_have_is_a_failure(self) -> None:
        arguments = [argument("keep-days", "integer", "h"), argument("all", "flag", "h")]
        exported = manifest.Exported({"arguments": arguments}, lambda: None)
        with mock.patch.object(manifest, "exported", exported):
            self.assertEqual(Args(keep_days=3).integer("keep_days"), 3)
            with self.assertRaisesRegex(
                Failure, "^argument day is not in the manifest .declared: keep-d"
            ):
                Args(day=3).integer("day")


class Actions(unittest.TestCase):
    def test_options_hold_only_what_was_said(self) -> None:
        host = Scripted(
            ("shell a", exited()), ("script [python3] b", exited()), ("nodetool c", exited())
        )
        node = host.node()
        node.shell("a").check()
        node.script("text", "b", interpreter="python3", env={"A_B": "1"}, internal=True).check()
        node.nodetool("c", timeout_ms=5, on_lost="again").check()
        self.assertEqual(
            host.options,
            [
                {},
                {"env": {"A_B": "1"}, "interpreter": "python3", "internal": True},
                {"timeout-ms": 5, "on-lost": "again"},
            ],
        )

    def test_a_limit_of_0_is_sent_and_a_time_is_rounded_up(self) -> None:
        host = Scripted(
            *(("nodetool c", exited()), ("shell c", exited()), ("script [] c", exited())),
            *(("sleep 334", None), ("wait healthy", FACTS), ("wait healthy", FACTS)),
        )
        node = host.node()
        node.nodetool("c", timeout_ms=0).check()
        node.shell("c", timeout_ms=60_000 / 2).check()
        node.script("text", "c", timeout_ms=0.1).check()
        node.sleep(333.3)
        node.wait_healthy(0)
        node.wait_healthy()
        self.assertEqual([one["timeout-ms"] for one in host.options], [0, 30_000, 1])
        self.assertEqual(host.limits, [0, None])
        host.assert_finished()
        for limit in [float("nan"), float("inf"), -1, -0.5, 2**53]:
            for act in [
                node.sleep,
                node.wait_healthy,
                lambda ms: node.nodetool("c", timeout_ms=ms),
            ]:
                with self.assertRaisesRegex(ValueError, "^a time must be from 0 to "):
                    act(limit)

    def test_a_word_that_would_be_changed_on_the_way_is_refused(self) -> None:
        node, half, number = Scripted().node(), "a\ud83c", cast(Any, 5)
        for call in [
            node.shell("a", half),
            node.shell("a", env={"A": half}),
            node.shell("a", stdin=half),
            node.nodetool(half),
            node.script(half),
            node.script("text", interpreter=half),
        ]:
            with self.assertRaisesRegex(Failure, "^.*: .* is not a valid UTF-8 string$") as raised:
                call.finish()
            self.assertEqual(raised.exception.code, "invalid")
        with self.assertRaisesRegex(Failure, r"^kill 5: 5 is a number: use str\(5\)$"):
            node.shell("kill", number).finish()

    def test_an_action_that_is_never_run_fails_the_test(self) -> None:
        host = Scripted(("nodetool b", exited()), ("shell c", exited(1)))
        node = host.node()
        node.nodetool("b").check()
        node.shell("c").finish()
        host.assert_finished()
        node.script("text")
        with self.assertRaisesRegex(Failure, r"^script was never run: add \.check\(\)$"):
            host.assert_finished()

    def test_time_is_a_recent_one_and_passes_while_a_node_sleeps(self) -> None:
        host = Scripted(("sleep 5", None))
        before = host.node().now()
        host.node().sleep(5)
        self.assertEqual((before, host.node().now()), (1_767_225_600_000, 1_767_225_600_005))

    def test_another_end_is_a_failure_only_for_check(self) -> None:
        host = Scripted(("shell a b", exited(3, "x\n")), ("shell a b", exited(3)))
        self.assertEqual(host.node().shell("a", "b").finish().code, 3)
        with self.assertRaisesRegex(Failure, "^a b: exit status 3$"):
            host.node().shell("a", "b").check()

    def test_any_condition_is_waited_for(self) -> None:
        node = Scripted(("wait mode", FACTS)).node()
        self.assertEqual(node.wait({"condition": "mode", "is": "NORMAL"}), FACTS)

    def test_facts_are_read_and_lines_are_shown(self) -> None:
        host = Scripted(
            ("refresh n1", FACTS),
            ("topology", FACTS),
            ("wait healthy", Failure("timed-out", "too late")),
        )
        node = host.node()
        self.assertEqual((node.refresh(), node.topology()), (FACTS, [FACTS]))
        with self.assertRaisesRegex(Failure, "^waiting until healthy: too late$"):
            node.wait_healthy()
        node.log("careful", "warn")
        node.progress("copying", 3, 10)
        self.assertEqual(host.shown, ["warn: careful", "> copying 3/10"])

    def test_what_only_tells_something_never_ends_a_run(self) -> None:
        host = Scripted()
        node: Any = host.node()
        for done, total in [(0.5, 1), (1, 2.5), (2**53 - 1, 2**53 - 1)]:
            node.progress("at", done, total)
        for done, total in [
            (float("nan"), 1),
            (1, float("inf")),
            (-1, 2),
            ("1", "2"),
            (10**400, 1),
        ]:
            node.progress("?", done, total)
        for level in ["warning", "ERROR", "critical", None]:
            node.log("x\ud83c", level)
        node.log(5)
        parts = ["> at 500/1000", "> at 1000/2500", "> at 9007199254740991/9007199254740991"]
        lines = ["warn: x\ufffd", "error: x\ufffd", "info: x\ufffd", "info: x\ufffd", "info: 5"]
        self.assertEqual(host.shown, [*parts, *["> ?"] * 5, *lines])


class Outputs(unittest.TestCase):
    def test_the_last_line_comes_from_the_tail_where_there_is_one(self) -> None:
        output = Output(b"first\n", b"ne\n\x1b[31mboom\x1b[0m \n\n", 1000)
        self.assertEqual((output.last_line, Output(b"one\ntwo").last_line), ("[31mboom[0m", "two"))
        self.assertEqual((last_line(" \n"), len(last_line("x" * 300))), ("", 200))
        with self.assertRaisesRegex(Failure, "^output is too long .*1000 bytes"):
            output.text
        halves = Output("one\nzw€".encode()[:-2], "€i".encode()[1:], 10)
        self.assertEqual((halves.text, halves.last_line), ("one\nzw€i", "zw€i"))
        self.assertEqual(str(Finished(None, 9)), "signal 9")


class Answers(unittest.TestCase):
    """What the component gives its host, where the tool's modules are made up."""

    def setUp(self) -> None:
        names = [(time, "sleep"), (_socket, "getaddrinfo"), (_socket, "gethostbyname")]
        for module, name in names:
            replaced = mock.patch.object(module, name)  # by the component
            replaced.start()
            self.addCleanup(replaced.stop)

        class Err(Exception):
            def __init__(self, value: Any) -> None:
                self.value = value

        error = lambda code, message, extra: SimpleNamespace(
            code=code, message=message, extra=extra
        )
        self.types, self.cluster = SimpleNamespace(Error=error), SimpleNamespace()
        imports = SimpleNamespace(
            cluster=self.cluster, flow=None, log=None, nodetool=None, shell=None, script=None
        )
        imports.types, self.err = self.types, Err
        modules = {
            "plugin": SimpleNamespace(),
            "componentize_py_types": SimpleNamespace(Err=Err),
            "wit_world": SimpleNamespace(imports=imports),
            "wit_world.imports": imports,
        }
        with mock.patch.dict(sys.modules, modules):
            sys.modules.pop("quorate.component", None)
            self.component = importlib.import_module("quorate.component")

    def run_of(self, function: Callable[..., Any]) -> Any:
        facts = {"key": "n1", "address": "", "data-center": "", "rack": "", "state": "UN", "new": 1}
        exported = SimpleNamespace(function=function)
        with mock.patch.object(self.component, "_exported", lambda: exported):
            plugin = self.component.CommandPlugin()
            return json.loads(
                plugin.run(json.dumps(facts), '{"arguments": {"self": "x"}, "new": 1}')
            )

    def failure_of(self, function: Callable[..., Any]) -> Any:
        with self.assertRaises(self.err) as raised:
            self.run_of(function)
        return raised.exception.value

    def test_manifest_names_variables_and_program_arguments(self) -> None:
        tool = manifest.argument("tool", "text", "h", program=True)
        with mock.patch.object(manifest, "exported", None):
            command(
                name="a", version="1", summary="s", impact="none", arguments=[tool], variables=["V"]
            )(lambda node, args: Done(""))
            described = json.loads(self.component.CommandPlugin().describe())
        self.assertEqual(described["variables"], ["V"])
        self.assertIs(described["arguments"][0]["program"], True)
        self.assertNotIn("program", manifest.argument("mode", "text", "h"))

    def test_report_keys_are_the_contracts(self) -> None:
        flags = {"optional_cql": True, "optional_ring": True, "report": True}
        action = manifest.argument("action", "text", "h", positional=True)
        with mock.patch.object(manifest, "exported", None):
            command(name="a", version="1", summary="s", impact="none", arguments=[action], **flags)(
                lambda node, args: Done("")
            )
            described = json.loads(self.component.CommandPlugin().describe())
        self.assertTrue(all(described[key] for key in ("optional-cql", "optional-ring", "report")))
        self.assertIs(described["arguments"][0]["positional"], True)

    def test_a_plan_gives_stages(self) -> None:
        plan = lambda _, context: [{"name": context["cluster"], "once": not context["nodes"]}]
        with mock.patch.object(manifest, "exported", None):
            command(
                name="a", version="1", summary="s", impact="down", plan=plan, lighter_stages=["c"]
            )(lambda node, args: Done(""))
            plugin = self.component.CommandPlugin()
            self.assertEqual(json.loads(plugin.describe())["lighter-stages"], ["c"])
            planned = json.loads(plugin.plan('{"cluster": "c", "arguments": {}}'))
        self.assertEqual(planned, {"stages": [{"name": "c", "once": True}]})

    def load(self, source: str) -> Any:
        """Runs the source as a project's plugin.py, and returns the component."""
        path = os.path.dirname(os.path.dirname(__file__)) + "/plugin.py"
        required = {"name": "a", "version": "1", "summary": "s", "impact": "none"}
        self.enterContext(mock.patch.object(manifest, "exported", None))
        exec(compile(source, path, "exec"), {"command": partial(command, **required), "argument": argument})
        return self.component.CommandPlugin()

    def test_plan_may_return_the_document(self) -> None:
        for planned in ['{"stages": [{"name": "a"}]}', 'iter([{"name": "a"}])']:
            plugin = self.load(f"command(plan=lambda *_: {planned})(print)")
            self.assertEqual(plugin.plan('{"arguments": {}}'), '{"stages": [{"name": "a"}]}')

    def test_wrong_result_names_its_function(self) -> None:
        for planned in ["None", "'a'", "['a']", "{'name': 'a'}", "{'stages': 1}"]:
            plugin = self.load(f"\ndef plan(args, context): return {planned}\ncommand(plan=plan)(print)")
            with self.assertRaises(self.err) as raised:
                plugin.plan('{"arguments": {}}')
            self.assertRegex(raised.exception.value.message, r"plan returned .* stages .* \(plugin.py line 2\)$")
        self.load("\n\ncommand()(lambda node, args: 'ok')")
        self.assertRegex(self.failure_of(manifest.exported.function).message, r"'ok'.* \(plugin.py line 3\)$")

    def test_mistake_fails_the_import_with_its_line(self) -> None:
        for source, message in [
            ("def f(context): ...\ncommand(plan=f)", "plan must take (args, context), but takes (context)"),
            ("def f(a, b): ...\ncommand(check=f)", "check must take (args), but takes (a, b)"),
            ("def f(a, b, *, c): ...\ncommand()(f)", "the command must take (node, args), but takes (a, b, c)"),
            ("command(plan=[{}])", "plan must be a function of (args, context), got [{}]"),
            ("command(version=1)", "manifest.version must be of the type str, got 1"),
            ("command(roles=['bakup'])", "manifest.roles[0] must be one of reboots-machine, "),
            ("command(help={'grop': 'data'})", "manifest.help has the unknown key 'grop'"),
            ("command(arguments=[argument('a', 'integer', 'h', default=5)])", "manifest.arguments[0].default must"),
            ("command(arguments=[{'name': 'a', 'kind': 'text'}])", "manifest.arguments[0] lacks the key 'help'"),
        ]:
            try:
                self.load(source)
            except (TypeError, ValueError) as error:
                self.assertRegex(in_words(error), rf"{re.escape(message)}.* \(plugin.py line 1\)$")
            else:
                self.fail(source)
        self.load("def f(a: Unknown, b=1, c=2): ...\ncommand(help={'optional': {'a': 1}, 'group': None})(f)")

    def test_a_summary_is_text_whatever_it_was(self) -> None:
        class Finer(Done):
            pass

        number, none = cast(Any, 5), cast(Any, None)

        for outcome, summary in [
            (Done(number), "5"),
            (Finer(none), ""),
            (Done("a\ud83c"), "a\ufffd"),
        ]:
            told = self.run_of(lambda *_: outcome)
            self.assertEqual(told, {"status": "done", "summary": summary})
        self.assertEqual(self.run_of(lambda *_: Skipped(none))["status"], "skipped")

    def test_what_the_host_told_of_a_failure_is_passed_on(self) -> None:
        extra = '{"timeout-ms": 5, "stdout": "half\\n", "more": [1]}'

        def refresh(_: str) -> str:
            raise self.err(self.types.Error("a-newer-word", "too late", extra))

        self.cluster.refresh = refresh
        error = self.failure_of(lambda node, _: node.refresh())
        self.assertEqual(error.message, "refresh: too late; last output: half")
        self.assertEqual((error.code, json.loads(error.extra)), ("a-newer-word", json.loads(extra)))
        for extra in ["", "half of a {", "[]", '{"stderr": null}']:
            error = self.failure_of(lambda node, _: node.refresh())
            self.assertEqual((error.code, error.message), ("a-newer-word", "refresh: too late"))

    def test_missing_import_names_the_line_to_add(self) -> None:
        error = self.failure_of(lambda node, _: node.files.stat("/a"))
        message = "cannot use files: add `import quorate:plugin/files@0.1.0;` to wit/world.wit"
        self.assertEqual((error.code, error.message), ("contract", message))

    def test_a_run_that_never_ran_an_action_fails(self) -> None:
        def forgets(node: Any, _: Any) -> Done:
            node.nodetool("clearsnapshot", "--all")
            return Done("cleared")

        def fails(node: Any, _: Any) -> Done:
            node.nodetool("clearsnapshot", "--all")
            raise Failure("usage", "another reason")

        error = self.failure_of(forgets)
        message = "nodetool clearsnapshot --all was never run: add .check()"
        self.assertEqual((error.code, error.message), ("exception", message))
        self.assertEqual(self.failure_of(fails).message, "another reason")

    def test_an_exception_tells_the_authors_line_and_what_a_component_lacks(self) -> None:
        project = os.path.dirname(os.path.dirname(__file__))
        for line, message in [
            ("open('/no/such')", "'/no/such'; a plugin cannot open local files (plugin.py line 2)"),
            (
                "import socket; socket.create_connection(('', -1))",
                "has no network access (plugin.py line 2)",
            ),
            ("import subprocess; subprocess.run(5)", "programs: use node.shell (plugin.py line 2)"),
            ("import os; del os.system; os.system('ls')", "use node.shell (plugin.py line 2)"),
            ("import time; time.sleep(1)", "use node.sleep(MS) (plugin.py line 2)"),
            ("import json; json.loads('{')", "(char 1) (plugin.py line 2)"),
        ]:
            names: dict[str, Any] = {}
            exec(compile(f"def run(*_):\n  {line}", f"{project}/plugin.py", "exec"), names)
            with mock.patch.object(os, "system"):
                told = self.failure_of(names["run"]).message
            self.assertEqual(told[-len(message) :], message)

    def test_another_exception_is_told(self) -> None:
        for act, message in [
            (lambda node, _: node.sleep(-1), "ValueError: a time must be from 0 to "),
            (lambda *_: sys.exit("a\ud83c"), "SystemExit: a\ufffd"),
            (lambda *_: None, "TypeError: the command returned None"),
        ]:
            error = self.failure_of(act)
            self.assertEqual((error.code, error.message[: len(message)]), ("exception", message))


if __name__ == "__main__":
    unittest.main()
