package quorate

import "math"

// ResultNote is a statement for the last line of the job. A stage has its notes in "notes".
type ResultNote map[string]any

// PartialResult states that the job's result is partial.
func PartialResult(text string) ResultNote { return ResultNote{"kind": "partial", "text": told(text)} }

// CoveredShare states that this fraction of a subject, from 0 to 1, is covered.
func CoveredShare(of string, fraction float64) ResultNote {
	return ResultNote{"kind": "share", "of": told(of), "billionths": int64(math.Ceil(fraction * 1e9))}
}

// Product names what the job has made, such as a backup.
func Product(text string) ResultNote { return ResultNote{"kind": "product", "text": told(text)} }

// NextStep names a step that must follow the job.
func NextStep(text string) ResultNote { return ResultNote{"kind": "next-step", "text": told(text)} }

// Note adds a note to the job's last line. It has no effect if this run fails.
func (n *Node) Note(note ResultNote) { n.notes = append(n.notes, note) }

// Notes returns the notes that this run has added.
func (n *Node) Notes() []ResultNote { return n.notes }

// withNotes returns the document that the host gets for a run.
func (o Outcome) withNotes(notes []ResultNote) any {
	if len(notes) == 0 {
		return o
	}
	return map[string]any{"status": o.Status, "summary": o.Summary, "notes": notes}
}
