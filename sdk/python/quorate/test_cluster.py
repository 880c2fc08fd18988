"""Tests of the test host with several nodes."""

import unittest

from quorate import Failure
from quorate.testing import Scripted, ScriptedCluster, exited, member


class SeveralNodes(unittest.TestCase):
    def test_nodes_share_the_topology_and_answer_separately(self) -> None:
        grown = [member(1), member(2), member(3)]
        cluster = ScriptedCluster(
            (member(1), Scripted(("nodetool flush", exited()), ("topology", grown))),
            (member(2, data_center="dc2"), Scripted(("nodetool flush", exited(1)))),
        )
        first, second = cluster.node("n1"), cluster.node("n2")
        self.assertEqual((second.context["target-index"], second.context["target-count"]), (1, 2))
        self.assertEqual(first.topology(), [first.facts, second.facts])
        self.assertRaises(Failure, second.nodetool("flush").check)
        self.assertRaisesRegex(AssertionError, "n1: expected calls", cluster.assert_finished)
        first.nodetool("flush").check()
        self.assertEqual(first.topology(), grown)
        cluster.assert_finished()
