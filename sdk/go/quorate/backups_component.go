//go:build wasip1

package quorate

// The canonical ABI of the interface `backups`. It has a type of its own, for the reason given in
// interfaces_component.go.

import "unsafe"

//go:wasmimport quorate:plugin/backups@0.1.0 context
func backupsContext(result unsafe.Pointer)

//go:wasmimport quorate:plugin/backups@0.1.0 group-rings
func backupsGroupRings(rings string, result unsafe.Pointer)

//go:wasmimport quorate:plugin/backups@0.1.0 job-state
func backupsJobState(job string, result unsafe.Pointer)

//go:wasmimport quorate:plugin/backups@0.1.0 report
func backupsReport(report string, result unsafe.Pointer)

func backupsHost(Host) BackupsHost { return componentBackups{} }

type componentBackups struct{}

func (componentBackups) BackupContext() (string, error) {
	backupsContext(beginCall())
	return document()
}

func (componentBackups) GroupRings(rings string) (string, error) {
	backupsGroupRings(rings, beginCall())
	return document()
}

func (componentBackups) JobState(job string) (string, error) {
	backupsJobState(job, beginCall())
	return document()
}

func (componentBackups) ReportBackups(report string) error {
	backupsReport(report, beginCall())
	return emptyResult()
}
