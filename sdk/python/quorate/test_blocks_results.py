"""Tests of the building blocks, of results, and of the members that the contract has."""

import inspect
import unittest
from dataclasses import fields

import quorate
from quorate import CassandraPaths, Done, Failure, Node, NodeValue, SettingValue, contract
from quorate.testing import Scripted, ScriptedCluster, exited, member


def read(node: Node) -> Done:
    node.results.set_value("early")
    node.results.set_value({"free-bytes": str(node.settings.read("a")[0])})
    return Done("read")


class BlocksAndResults(unittest.TestCase):
    def test_each_block_is_one_call(self) -> None:
        host = Scripted(
            ("settings paths", CassandraPaths("/c", "/c/y")),
            ("settings edit a=1 b", True),
            ("service check-may-start", None),
            ("service stop no-drain", None),
            ("service start", exited(1, "no unit")),
        )
        node = host.node()
        self.assertEqual(node.settings.paths().yaml, "/c/y")
        self.assertRaisesRegex(Failure, "is a number", node.settings.edit, {"a": 1})
        self.assertTrue(node.settings.edit({"a": "1", "b": None}))
        node.check_may_start()
        node.stop_cassandra(drain=False)
        self.assertRaisesRegex(Failure, "no unit", node.start_cassandra)

    def test_edit_has_its_interface_name_or_the_released_one(self) -> None:
        host = Scripted(("settings-change edit a=1", True), ("settings edit a=1", True))
        self.assertTrue(host.node().settings.edit({"a": "1"}))
        with self.assertRaisesRegex(AssertionError, "`settings-change edit a=1`, got `settings-change edit a=2`"):
            host.node().settings.edit({"a": "2"})

    def test_running_settings_are_saved(self) -> None:
        settings = Scripted(("settings-save save a=64MiB/s b.c=true", True)).node().settings
        self.assertRaisesRegex(Failure, "is a number", settings.save, {"a": 1})
        self.assertIs(settings.save({"a": "64MiB/s", "b.c": "true"}), True)

    def test_later_stage_reads_all_values(self) -> None:
        first = Scripted(("settings read a", [SettingValue("items", items=("x", "y"))]))
        second = Scripted(("settings read a", Failure("paths", "no")))
        cluster = ScriptedCluster((member(1), first), (member(2), second))
        cluster.run_stage("read", read)
        node = cluster.only_node_in("compare", "n1")
        self.assertEqual(node.context["targets"], ["n1", "n2"])
        self.assertEqual(node.results.values("read")[0], NodeValue("n1", "done", {"free-bytes": "[x, y]"}))
        self.assertEqual(node.results.value_of("read", "n2"), NodeValue("n2", "failed"))
        node.results.print_table(["A", "B"], [(1, None)])
        self.assertEqual(first.report, [{"table": {"columns": ["A", "B"], "rows": [["1", ""]]}}])

    def test_refused_results_change_nothing(self) -> None:
        host = Scripted()
        results = host.node().results
        self.assertRaisesRegex(Failure, "cannot encode", results.set_value, float("nan"))
        self.assertRaisesRegex(Failure, "limit is 8192", results.set_value, "ä" * 4096)
        self.assertRaisesRegex(Failure, "limit is 4194304", results.print, "x" * (4 << 20))
        self.assertRaisesRegex(Failure, "one cell", results.print_table, ["A"], [[]])
        self.assertRaisesRegex(Failure, "must be a list", results.print_table, ["A", "B"], ["n1"])
        self.assertRaisesRegex(Failure, "needs a text", results.add_finding, " ")
        self.assertEqual((host.value, host.report), (None, []))

    def test_targets_share_the_budget_for_values(self) -> None:
        for targets, limit in [(1, 4 << 20), (64, 1 << 20), (10_000, 8 << 10)]:
            host = Scripted()
            host._begin_run(targets)
            host.node().results.set_value("x" * (limit - 2))
            with self.assertRaises(Failure) as caught:
                host.node().results.set_value("x" * (limit - 1))
            self.assertEqual(caught.exception.code, "too-large")

    def test_secrets_are_options(self) -> None:
        host = Scripted(("shell a", exited()), ("script []", exited()))
        for call in (host.node().shell, host.node().script):
            call("a", secret_env={"MY_KEY": "h"}, secret_stdin="i").check()
        self.assertEqual(host.options, [{"secret-env": {"MY_KEY": "h"}, "secret-stdin": "i"}] * 2)

    def test_sdk_has_every_member_of_the_contract(self) -> None:
        for document, names in [
            (contract.Manifest, inspect.signature(quorate.command).parameters),
            (contract.StrategyManifest, inspect.signature(quorate.strategy).parameters),
            (contract.Argument, inspect.signature(quorate.argument).parameters),
            (contract.ActionOptions, inspect.signature(Node.script).parameters),
            (contract.NodeFacts, [field.name for field in fields(quorate.NodeFacts)]),
            (contract.StrategyNode, [field.name for field in fields(quorate.StrategyNode)]),
        ]:
            missing = [key for key in document.__annotations__ if key.replace("-", "_") not in names]
            self.assertEqual(missing, [], document)
