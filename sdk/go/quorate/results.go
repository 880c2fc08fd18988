package quorate

import "encoding/json"

// NodeValue is the result of one target in an earlier stage.
type NodeValue struct {
	Node   string // the target's key
	Status string // `done`, `skipped`, `failed` or `not-selected`
	JSON   string // empty if the target did not run, has failed, or has set no value
}

// Decode parses the value as json.Unmarshal does. It fails if the target has no value.
func (v NodeValue) Decode(into any) error {
	if v.JSON == "" {
		return &Failure{Code: "invalid", Message: v.Node + " has no value; its status is " + v.Status}
	}
	if err := json.Unmarshal([]byte(v.JSON), into); err != nil {
		return &Failure{Code: "invalid", Message: "cannot read the value of " + v.Node + ": " + err.Error()}
	}
	return nil
}

// ResultsHost is the contract's interface `results`.
type ResultsHost interface {
	JobTargets() []string
	SetValue(text string) error
	StageValues(stage string) ([]NodeValue, error)
	ValueOf(stage, key string) (NodeValue, error)
	PrintText(text string) error
	PrintTable(columns []string, rows [][]string) error
	AddFinding(text string) error
}

// Results are the values that runs hand to later stages, and the job's report. Both are journalled,
// so they must hold no secret. A Failure has the code `invalid` or `too-large`.
type Results struct{ host ResultsHost }

// ResultsOf returns the results of the node's job. wit/world.wit must import `results`.
func ResultsOf(node *Node) Results { return Results{resultsHost(node.host)} }

// Targets returns the keys of all targets of the job.
func (r Results) Targets() []string { return r.host.JobTargets() }

// SetValue sets the value that later stages can read. The targets share 64 MiB of JSON equally, but
// the limit of one run is at least 8 KiB and at most 4 MiB.
func (r Results) SetValue(value any) error {
	text, err := json.Marshal(value)
	if err != nil {
		return &Failure{Code: "invalid", Message: "cannot encode the run's value: " + err.Error()}
	}
	return r.host.SetValue(told(string(text)))
}

// Values returns the results of an earlier stage: one for each target, also if it has no value.
func (r Results) Values(stage string) ([]NodeValue, error) { return r.host.StageValues(told(stage)) }

// ValueOf returns the result of the target with this key in an earlier stage.
func (r Results) ValueOf(stage, key string) (NodeValue, error) {
	return r.host.ValueOf(told(stage), told(key))
}

// Print adds lines to the report, which is printed when the job ends.
func (r Results) Print(text string) error { return r.host.PrintText(told(text)) }

// PrintTable adds a table. Tables of several nodes with the same columns are shown as one.
func (r Results) PrintTable(columns []string, rows [][]string) error {
	cells := func(row []string) []string { return mapped(row, told) }
	return r.host.PrintTable(cells(columns), mapped(rows, cells))
}

// AddFinding reports a problem without failing the node. The job exits with 6, and a server raises
// an alarm.
func (r Results) AddFinding(text string) error { return r.host.AddFinding(told(text)) }

func mapped[T any](values []T, change func(T) T) []T {
	changed := make([]T, len(values))
	for index, value := range values {
		changed[index] = change(value)
	}
	return changed
}
