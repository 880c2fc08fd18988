"""Tests of calls over JMX."""

import unittest
from unittest import mock

from quorate import JMX_UNAVAILABLE, AttributeChange, AttributeValue, Failure, bean_property, command, manifest
from quorate.testing import Scripted


class JmxCalls(unittest.TestCase):
    def test_each_attribute_has_a_value_or_an_error(self) -> None:
        missing = Failure("no-bean", "no")
        host = Scripted(
            ("jmx names d:*", ["d:k=a", "d:k=b"]), ("jmx read d:k=a V d:k=b V on n2", [2**63 - 1, missing])
        )
        jmx = host.node().jmx
        results = jmx.read([(bean, "V") for bean in jmx.names("d:*")], node="n2")
        self.assertEqual(results, [AttributeValue(2**63 - 1), AttributeValue(error=missing)])
        self.assertRaises(Failure, results[1].check)

    def test_unscripted_read_is_unavailable(self) -> None:
        with self.assertRaises(Failure) as caught:
            Scripted(("sleep 1", None)).node().jmx.read_attribute("d:k=a", "V")
        self.assertEqual(caught.exception.code, JMX_UNAVAILABLE)

    def test_finds_properties_beside_quoted_commas(self) -> None:
        name = r'd:name="a\",scope=b\\",key=c'
        self.assertEqual([bean_property(name, "key"), bean_property(name, "scope")], ["c", None])

    def test_operation_returns_its_result(self) -> None:
        jmx = Scripted(("jmx invoke bulk-load /k/t on n2", None), ("jmx invoke count-repairs", 2)).node().jmx
        self.assertIsNone(jmx.invoke("bulk-load", directory="/k/t", node="n2"))
        self.assertEqual(jmx.invoke("count-repairs"), 2)

    def test_set_returns_both_values(self) -> None:
        for value, shown in [("a b", "a b"), (True, "true"), (-(2**63), "-9223372036854775808"), (0.5, "0.5")]:
            jmx = Scripted((f"jmx set d:k=a V {shown}", {"before": 1, "after": value})).node().jmx
            self.assertEqual(jmx.set("d:k=a", "V", value), AttributeChange(1, value))

    def test_set_checks_its_value_before_the_call(self) -> None:
        refused = [None, [1], b"a", "\ud83c", 2**63, float("nan"), float("inf")]
        for value, code in [(1, JMX_UNAVAILABLE), *((value, "invalid") for value in refused)]:
            with self.assertRaises(Failure) as caught:
                Scripted().node().jmx.set("d:k=a", "V", value)
            self.assertEqual(caught.exception.code, code)

    def test_manifest_has_only_the_given_lists(self) -> None:
        def described(**lists: object) -> dict[str, object]:
            with mock.patch.object(manifest, "exported", None):
                command(name="a", version="1", summary="s", impact="none", **lists)(lambda node, args: None)
                return manifest.exported.manifest

        given = described(writable_attributes=[("d:*", "V")], saved_settings=["a"], roles=[])
        added = {key: given[key] for key in given.keys() - described().keys()}
        attributes = [{"bean": "d:*", "attribute": "V"}]
        self.assertEqual(added, {"writable-attributes": attributes, "saved-settings": ["a"], "roles": []})
        self.assertRaisesRegex(TypeError, "list of pairs", described, writable_attributes=("d:*", "V"))
