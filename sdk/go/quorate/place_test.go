package quorate

import (
	"strings"
	"testing"
)

func TestMistakeNamesItsLine(t *testing.T) {
	defer func() { exported.manifest, exported.plan, exported.run = nil, nil, nil }()
	Command(Manifest{Name: "a", Impact: "none"}, returnsNoOutcome)
	for expected, act := range map[string]func() (any, error){
		"nor Skipped(…) (plugin.go:1)": func() (any, error) { return exported.run(&host{}, "{}", "{}") },
		"dereference (plugin.go:2)":    readsNil,
		"got -1 (plugin.go:3)":         sleepsBackwards,
		`got "laod" (plugin.go:4)`:     misspellsImpact,
	} {
		if _, failure := answer(act); failure == nil || !strings.Contains(failure.Message, expected) {
			t.Error(expected, failure)
		}
	}
}

// These functions stand for those of a plugin.
//
//line ../plugin.go:1
func returnsNoOutcome(*Node, Args) (Outcome, error) { return Outcome{}, nil }
func readsNil() (any, error)                        { return NodeFacts{}.Live.Boot, nil }
func sleepsBackwards() (any, error)                 { new(Node).Sleep(-1); return nil, nil }
func misspellsImpact() (any, error)                 { Command(Manifest{Impact: "laod"}, nil); return nil, nil }
