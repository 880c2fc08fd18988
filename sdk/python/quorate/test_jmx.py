"""Tests of reads over JMX."""

import unittest

from quorate import JMX_UNAVAILABLE, AttributeValue, Failure, bean_property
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
