"""Tests of the history of backups."""

import unittest

from quorate import BackupContext
from quorate.testing import Scripted


class BackupReports(unittest.TestCase):
    def test_report_names_the_stored_ring(self) -> None:
        ring = {"members": [{"host-id": "a"}]}
        context = BackupContext(ring, has_approvals=True)
        host = Scripted(("backups context", context), ("backups report", None))
        backups = host.node().backups
        self.assertEqual(backups.context(), context)
        backups.report_changed([7], "removed", ring=ring)
        self.assertEqual(host.backup_reports, [{"event": "changed", "backups": [7], "ring": ring, "to": "removed"}])
