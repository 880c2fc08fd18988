"""Tests of notes on a job's result."""

import unittest

from quorate import covered_share
from quorate.testing import Scripted


class ResultNotes(unittest.TestCase):
    def test_share_is_rounded_up(self) -> None:
        node = Scripted().node()
        node.note(covered_share("the ring", 1 / 3))
        self.assertEqual(node.notes, [{"kind": "share", "of": "the ring", "billionths": 333_333_334}])
