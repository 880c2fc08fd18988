"""Tests of the command's logic, without a cluster: `python3 -m unittest`."""

import unittest

from plugin import run
from quorate import Args, Done, Failure
from quorate.testing import FACTS, Scripted, exited


class Restart(unittest.TestCase):
    def test_flushes_restarts_and_waits(self) -> None:
        host = Scripted(
            ("nodetool flush", exited()),
            ("service stop", None),
            ("service start", None),
            ("wait healthy", FACTS),
        )
        self.assertEqual(run(host.node(), Args()), Done("restarted"))
        host.assert_finished()

    def test_failed_step_stops_nothing(self) -> None:
        host = Scripted(("nodetool flush", exited(1, "Connection refused\n")))
        with self.assertRaisesRegex(Failure, "^nodetool flush: exit status 1: Connection refused$"):
            run(host.node(), Args())


if __name__ == "__main__":
    unittest.main()
