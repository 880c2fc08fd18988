"""Tests of the command's logic, without a cluster: `python3 -m unittest`."""

import unittest

from plugin import run
from quorate import Args, Done, Failure, Skipped
from quorate.testing import FACTS, Scripted, exited


class HelloRestart(unittest.TestCase):
    def test_a_node_is_drained_restarted_and_waited_for(self) -> None:
        host = Scripted(
            ("wait service-controllable", FACTS),
            ("nodetool drain", exited()),
            ("shell systemctl stop cassandra", exited()),
            ("wait stopped", FACTS),
            ("shell systemctl start cassandra", exited()),
            ("wait healthy", FACTS),
        )
        args = Args(unless_version="5.0.4", wait_timeout=60_000, service="systemctl {verb} cassandra")
        end = run(host.node(version="5.0.3"), args)
        self.assertEqual(end, Done("restarted, it runs 5.0.4 now"))
        self.assertEqual(host.limits, [None, 120_000, 60_000])
        host.assert_finished()

    def test_a_node_of_that_version_is_left_alone(self) -> None:
        end = run(Scripted().node(), Args(unless_version="5.0.4"))
        self.assertEqual(end, Skipped("it runs 5.0.4 already"))

    def test_a_node_that_does_not_drain_is_not_restarted(self) -> None:
        host = Scripted(("wait service-controllable", FACTS), ("nodetool drain", exited(1, "Connection refused\n")))
        with self.assertRaisesRegex(Failure, "^nodetool drain: exit status 1: Connection refused$"):
            run(host.node(), Args())


if __name__ == "__main__":
    unittest.main()
