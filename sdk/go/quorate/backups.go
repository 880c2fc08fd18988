package quorate

import "encoding/json"

// RingRecord is the contract's JSON object by which a ring is recognised. Store it with the backup.
type RingRecord map[string]any

// DrillResult is a drill that has passed, or has found damage.
type DrillResult struct {
	// The time of the result, in milliseconds since 1970.
	At uint64 `json:"at"`
	// The tag of its report, if it has made one.
	Tag string `json:"tag,omitempty"`
	// The node of its report, if it has made one.
	Node string `json:"node,omitempty"`
	// The created-ms of the backups that it has reported as damaged. Empty if it has passed.
	Damaged []uint64 `json:"damaged,omitempty"`
}

// BackupContext is the facts about the job that a backup command needs.
type BackupContext struct {
	Ring RingRecord `json:"ring"`
	// A server runs the job, so removing the last complete backup should need an approval.
	HasApprovals bool `json:"has-approvals"`
	// The node of the last drill that passed.
	LastDrilled string `json:"last-drilled,omitempty"`
	// The last drills that have passed or found damage, oldest first.
	Drills []DrillResult `json:"drills,omitempty"`
	// The replication map of each keyspace, as in CQL.
	Replication map[string]map[string]string `json:"replication"`
}

// BackupsHost is the contract's interface `backups`. Requests and results are JSON.
type BackupsHost interface {
	BackupContext() (string, error)
	GroupRings(rings string) (string, error)
	JobState(job string) (string, error)
	ReportBackups(report string) error
}

// Backups reports backups, so that `quorate repairs status` and the backup alarm count them.
type Backups struct{ host BackupsHost }

// BackupsOf returns the cluster's history of backups. It needs
// `import quorate:plugin/backups@0.1.0;` in wit/world.wit. Reports need the permission
// `report-backups`.
func BackupsOf(node *Node) Backups { return Backups{backupsHost(node.host)} }

// Context returns the job's ring, and whether a server runs the job.
func (b Backups) Context() (BackupContext, error) {
	return decoded[BackupContext](b.host.BackupContext())
}

// GroupRings returns a number for each record: the same for one ring, and 0 for the job's.
func (b Backups) GroupRings(rings []RingRecord) ([]int, error) {
	// A nil slice would be encoded as null.
	encoded, err := json.Marshal(append([]RingRecord{}, rings...))
	if err != nil {
		return nil, err
	}
	return decoded[[]int](b.host.GroupRings(string(encoded)))
}

// JobState returns `open`, `closed` or `unknown` for another job of the cluster.
func (b Backups) JobState(job string) (string, error) {
	return decoded[string](b.host.JobState(job))
}

// ReportMade says that this job makes a backup. A complete one counts once all nodes are done.
func (b Backups) ReportMade(complete bool) error {
	return b.report(map[string]any{"event": "made", "complete": complete})
}

// ReportDrill says that this job, which has the role `drill`, restores a node's part of a backup.
// createdMS is that of the job that made the backup.
func (b Backups) ReportDrill(tag, node string, createdMS int64) error {
	return b.report(map[string]any{"event": "drill", "tag": tag, "node": node, "backup": createdMS})
}

// ReportChanged marks the backups of the jobs created at these times as `damaged`, `intact` or
// `removed`. A nil ring means the job's.
func (b Backups) ReportChanged(createdMS []int64, to string, ring RingRecord) error {
	backups := append([]int64{}, createdMS...)
	return b.report(map[string]any{"event": "changed", "backups": backups, "ring": ring, "to": to})
}

func (b Backups) report(report map[string]any) error {
	encoded, err := json.Marshal(report)
	if err != nil {
		return err
	}
	return b.host.ReportBackups(string(encoded))
}
