package quorate

import "encoding/json"

// TokenSpan is the tokens after Start, up to and including End. It may wrap around the ring.
type TokenSpan struct {
	Start string `json:"start"`
	End   string `json:"end"`
}

// RepairedRanges is one repair for which Cassandra has reported success.
type RepairedRanges struct {
	Keyspace       string      `json:"keyspace"`
	Tables         []string    `json:"tables,omitempty"`          // none: all tables
	ExcludedTables []string    `json:"excluded-tables,omitempty"` // left out on purpose
	DataCenter     string      `json:"data-center,omitempty"`     // only its replicas took part
	Incremental    bool        `json:"incremental,omitempty"`
	BeganMS        int64       `json:"began-ms"`
	Ranges         []TokenSpan `json:"ranges"`
}

// RepairQuery is the repair that a run wants. A journalled repair counts if it did at least as much.
type RepairQuery struct {
	Keyspace    string   `json:"keyspace"`
	Tables      []string `json:"tables,omitempty"`
	DataCenter  string   `json:"data-center,omitempty"`
	Incremental bool     `json:"incremental,omitempty"`
	SinceMS     int64    `json:"since-ms,omitempty"` // older repairs do not count
	Shared      bool     `json:"shared,omitempty"`   // asks for RemainingRanges.Shared too
}

// RemainingRanges is the ranges that are not repaired yet. None crosses a token of the current ring.
type RemainingRanges struct {
	Ranges   []Range  `json:"ranges,omitempty"`   // the node's work
	Shared   []Range  `json:"shared,omitempty"`   // other unfinished nodes' work with the same replicas
	Stranded []Range  `json:"stranded,omitempty"` // moved, and held by no unfinished node of the stage
	Retry    []string `json:"retry,omitempty"`    // nodes that would repair Stranded if they ran again
}

// RingState is the ring as the job knows it.
type RingState struct {
	ID      string `json:"id"`       // changes when tokens, members or keyspaces change
	HasLeft bool   `json:"has-left"` // this node is no longer in the ring
}

// RepairsHost is the contract's interface `repairs`. Requests and results are JSON.
type RepairsHost interface {
	AddRepaired(repaired string) error
	Remaining(query string) (string, error)
	Ring(refresh bool) (string, error)
}

// Repairs journals repairs, so that retries keep them and `quorate repairs status` counts them.
type Repairs struct{ host RepairsHost }

// RepairsOf returns the job's repairs. It needs `import quorate:plugin/repairs@0.1.0;` in
// wit/world.wit. Add needs the permission `report-repairs`.
func RepairsOf(node *Node) Repairs { return Repairs{repairsHost(node.host)} }

// Add journals a repair. Call it only after Cassandra has reported success.
func (r Repairs) Add(repaired RepairedRanges) error {
	encoded, err := json.Marshal(repaired)
	if err != nil {
		return err
	}
	return r.host.AddRepaired(string(encoded))
}

// Remaining returns the part of this node's work that no such repair of the job has covered.
func (r Repairs) Remaining(query RepairQuery) (RemainingRanges, error) {
	encoded, err := json.Marshal(query)
	if err != nil {
		return RemainingRanges{}, err
	}
	return decoded[RemainingRanges](r.host.Remaining(string(encoded)))
}

// Ring returns the state of the ring. With refresh, the ring is read again first.
func (r Repairs) Ring(refresh bool) (RingState, error) {
	return decoded[RingState](r.host.Ring(refresh))
}
