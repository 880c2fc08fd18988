package quorate

import (
	"encoding/json"
	"slices"
)

// Keyspace is a keyspace whose replicas can be computed from the ring.
type Keyspace struct {
	Name     string `json:"name"`
	Replicas int    `json:"replicas"` // of each range, over all data centers
}

// Range is the tokens after Start, up to and including End. It may wrap around the ring.
type Range struct {
	Start    string   `json:"start"`
	End      string   `json:"end"`
	Replicas []string `json:"replicas"` // the keys of the replicas in all data centers
}

// Claim is a request for a replica lock.
type Claim struct {
	Nodes      []string `json:"nodes"`           // the keys of the nodes to lock
	Gates      []string `json:"gates,omitempty"` // health checks, such as `no-repair`
	PatienceMS int64    `json:"patience-ms"`     // how long to wait for the health checks
}

// Claimed is the state of the locked nodes. The lock is held even if some are down or unhealthy.
type Claimed struct {
	Down  []string `json:"down"`  // nodes that are not `UN`; if any, no health check was run
	Unmet []Unmet  `json:"unmet"` // health checks that still failed after PatienceMS
}

// Unmet is a health check that fails on a locked node.
type Unmet struct {
	Node  string  `json:"node"`
	Gate  string  `json:"gate"`  // as it was requested
	Value *uint64 `json:"value"` // the metric's value; nil if the node did not report it
	Text  string  `json:"text"`  // a description for the operator
}

// ReplicasHost is the contract's interface `replicas`. Requests and results are JSON.
type ReplicasHost interface {
	Keyspaces() (string, error)
	Ranges(keyspace string) (string, error)
	Claim(claim string) (string, error)
	Release(restMS int64) error
}

// Replicas lists token ranges, and locks their replicas against the job's other runs.
type Replicas struct{ host ReplicasHost }

// ReplicasOf returns the node's ranges and locks. It needs `import quorate:plugin/replicas@0.1.0;`
// in wit/world.wit, and no permission.
func ReplicasOf(node *Node) Replicas { return Replicas{replicasHost(node.host)} }

// Keyspaces returns the keyspaces whose replicas can be computed from the ring.
func (r Replicas) Keyspaces() ([]Keyspace, error) { return decoded[[]Keyspace](r.host.Keyspaces()) }

// Ranges returns this node's primary ranges. Each range is primary on exactly one node.
func (r Replicas) Ranges(keyspace string) ([]Range, error) {
	if err := checkWords([]string{keyspace}); err != nil {
		return nil, err
	}
	return decoded[[]Range](r.host.Ranges(keyspace))
}

// Claim waits until this run has locked all nodes, and then for the health checks. A job pauses or
// stops here. The stage must have `"claims": true`. A run holds one lock at a time, at most until
// it ends.
func (r Replicas) Claim(claim Claim) (Claimed, error) {
	if err := checkWords(slices.Concat(claim.Nodes, claim.Gates)); err != nil {
		return Claimed{}, err
	}
	if err := checkMS(&claim.PatienceMS); err != nil {
		return Claimed{}, err
	}
	// A nil slice would be encoded as null.
	claim.Nodes = append([]string{}, claim.Nodes...)
	encoded, err := json.Marshal(claim)
	if err != nil {
		return Claimed{}, err
	}
	return decoded[Claimed](r.host.Claim(string(encoded)))
}

// Release releases the lock. No run can lock these nodes for restMS.
func (r Replicas) Release(restMS int64) error {
	if err := checkMS(&restMS); err != nil {
		return err
	}
	return r.host.Release(restMS)
}
