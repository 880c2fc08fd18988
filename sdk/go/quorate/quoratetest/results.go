package quoratetest

import (
	"fmt"
	"slices"
	"strings"

	"component/quorate"
)

// Scripted collects the value and the report within the real limits. These calls are in the
// script, unless the host's cluster knows the answer:
//
//	results targets                                   []string
//	results values STAGE, results value-of STAGE KEY  []quorate.NodeValue

const (
	minValueLimitBytes    = 8 << 10
	maxValueBytesOfRun    = 4 << 20
	maxValueBytesOfStage  = 64 << 20
	maxFindingBytes       = 1_000
	maxReportBytesOfRun   = 4 << 20
	maxReportBytesOfStage = 32 << 20
	textOverheadBytes     = 32
)

// ReportItem is a text, a table or a finding.
type ReportItem struct {
	Text    string
	Columns []string
	Rows    [][]string
	Finding string
}

// RunResult is the value of a run, and its part of the report.
type RunResult struct {
	Value  string // the JSON that was set last
	Report []ReportItem

	reportBytes, targetCount int
}

func checkSize(subject string, size, limit int) error {
	if size <= limit {
		return nil
	}
	message := fmt.Sprintf("%s would have %d bytes, but the limit is %d", subject, size, limit)
	return &quorate.Failure{Code: "too-large", Message: message}
}

func invalid(message string) error { return &quorate.Failure{Code: "invalid", Message: message} }

func (r *RunResult) add(item ReportItem, texts ...string) error {
	size := r.reportBytes
	for _, text := range texts {
		size += len(text) + textOverheadBytes
	}
	limit := min(maxReportBytesOfRun, maxReportBytesOfStage/max(r.targetCount, 1))
	if err := checkSize("this run's part of the report", size, limit); err != nil {
		return err
	}
	r.Report, r.reportBytes = append(r.Report, item), size
	return nil
}

// SetValue implements [quorate.ResultsHost].
func (r *RunResult) SetValue(text string) error {
	// A host without a cluster takes only the size that fits every ring.
	share := 0
	if r.targetCount > 0 {
		share = min(maxValueBytesOfRun, maxValueBytesOfStage/r.targetCount)
	}
	if err := checkSize("the run's value", len(text), max(minValueLimitBytes, share)); err != nil {
		return err
	}
	r.Value = text
	return nil
}

// PrintText implements [quorate.ResultsHost].
func (r *RunResult) PrintText(text string) error { return r.add(ReportItem{Text: text}, text) }

// PrintTable implements [quorate.ResultsHost].
func (r *RunResult) PrintTable(columns []string, rows [][]string) error {
	if len(columns) == 0 || slices.ContainsFunc(rows, func(row []string) bool { return len(row) != len(columns) }) {
		return invalid("a table needs columns, and each row needs one cell for each column")
	}
	return r.add(ReportItem{Columns: columns, Rows: rows}, append(slices.Concat(rows...), columns...)...)
}

// AddFinding implements [quorate.ResultsHost].
func (r *RunResult) AddFinding(text string) error {
	if strings.TrimSpace(text) == "" {
		return invalid("a finding needs a text")
	}
	if err := checkSize("a finding", len(text), maxFindingBytes); err != nil {
		return err
	}
	return r.add(ReportItem{Finding: text}, text)
}

// JobTargets implements [quorate.ResultsHost].
func (s *Scripted) JobTargets() (keys []string) {
	for _, member := range s.members {
		keys = append(keys, member.Key)
	}
	if keys != nil {
		return keys
	}
	keys, err := typedReply[[]string](s, "results targets")
	if err != nil {
		s.test.Fatalf("`results targets` cannot fail, got %v", err)
	}
	return keys
}

func (s *Scripted) values(stage, call string) ([]quorate.NodeValue, error) {
	if values, isKnown := s.stages[stage]; isKnown {
		return slices.Clone(values), nil
	}
	return typedReply[[]quorate.NodeValue](s, call)
}

// StageValues implements [quorate.ResultsHost].
func (s *Scripted) StageValues(stage string) ([]quorate.NodeValue, error) {
	return s.values(stage, "results values "+stage)
}

// ValueOf implements [quorate.ResultsHost].
func (s *Scripted) ValueOf(stage, key string) (quorate.NodeValue, error) {
	values, err := s.values(stage, "results value-of "+stage+" "+key)
	if err != nil {
		return quorate.NodeValue{}, err
	}
	for _, value := range values {
		if value.Node == key {
			return value, nil
		}
	}
	return quorate.NodeValue{}, invalid(fmt.Sprintf("%q is not a target", key))
}
