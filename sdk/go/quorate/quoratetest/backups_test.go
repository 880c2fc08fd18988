package quoratetest

import (
	"testing"

	"component/quorate"
)

func TestBackupReportNamesTheStoredRing(t *testing.T) {
	given := quorate.BackupContext{Ring: quorate.RingRecord{"cluster": "shop"}, HasApprovals: true}
	host := Script(t, Reply{Call: "backups context", Value: given}, Reply{Call: "backups report"})
	backups := quorate.BackupsOf(nodeOn(host))
	context, err := backups.Context()
	assertEqual(t, err, nil)
	assertEqual(t, context, given)
	assertEqual(t, backups.ReportChanged(nil, "removed", context.Ring), nil)
	assertEqual(t, host.BackupReports, []string{`{"backups":[],"event":"changed","ring":{"cluster":"shop"},"to":"removed"}`})
}
