// Package quoratetest is for native tests of a command's logic.
package quoratetest

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"component/quorate"
)

// Scripted is a host that answers calls in the order of its script and
// fails the test on any other.
//
// Calls are written as text: `nodetool drain`, `shell service cassandra stop`,
// `script [INTERPRETER] ARGS`, `wait healthy`, `refresh KEY`, `topology`, `sleep 500`,
// `peer-script KEY [INTERPRETER] ARGS`.
// interfaces.go, blocks.go, jmx.go and results.go list the other calls.
type Scripted struct {
	Shown   []string          // progress as `> PHRASE` and log lines as `LEVEL: TEXT`, in order
	Options []quorate.Options // what belonged to each action, in order
	Limits  []*int64          // the time limits of waits, in order; nil: none
	NowMS   int64             // what Now gives: the begin of 2026, and later by each sleep
	Written []Write           // each `write`, `put` and `copy`, in order
	Claims  []quorate.Claim   // each `claim`, in order

	CQLOptions []quorate.CQLOptions // those of each CQL statement, in order

	Repaired []quorate.RepairedRanges // each `repairs add`, in order

	BackupReports []string // the JSON of each `backups report`, in order

	RunResult

	stages  map[string][]quorate.NodeValue // the stages that its cluster has run
	script  []Reply
	test    testing.TB
	members []quorate.NodeFacts // the nodes of this host's ScriptedCluster, if any
}

// Reply is a call that is expected, and its answer: an action's end or a node's facts, else an
// error.
type Reply struct {
	Call     string
	Finished quorate.Finished
	Facts    quorate.NodeFacts
	Err      error
	Value    any // the result of a call that interfaces.go lists; the nodes of `topology`
}

// Script makes a host that expects these calls, all of them.
func Script(test testing.TB, script ...Reply) *Scripted {
	script = slices.Clone(script)
	for index, reply := range script {
		// Released tests have the earlier name of this call.
		if edits, isReleased := strings.CutPrefix(reply.Call, "settings edit"); isReleased {
			script[index].Call = "settings-change edit" + edits
		}
	}
	host := &Scripted{NowMS: 1_767_225_600_000, script: script, test: test}
	test.Cleanup(func() {
		for _, left := range host.script {
			test.Errorf("expected call was not made: %s", left.Call)
		}
	})
	return host
}

// Facts are those of a node that is up and runs this release.
func Facts(version string) quorate.NodeFacts {
	return quorate.NodeFacts{Key: "n1", Address: "192.0.2.1", DataCenter: "dc1", Rack: "r1", State: "UN", Version: version}
}

// Exited is an action that ended with this status and wrote this to stderr.
func Exited(code int, stderr string) quorate.Finished {
	return quorate.Finished{Code: code, Stderr: quorate.Output{Head: []byte(stderr), TotalBytes: uint64(len(stderr))}}
}

func (s *Scripted) next(call string) Reply {
	s.test.Helper()
	if len(s.script) == 0 || s.script[0].Call != call {
		s.test.Fatalf("unexpected call `%s`; expected %v", call, s.script)
	}
	reply := s.script[0]
	s.script = s.script[1:]
	return reply
}

func (s *Scripted) act(call, options string) (quorate.Finished, error) {
	s.test.Helper()
	var read quorate.Options
	if err := json.Unmarshal([]byte(options), &read); err != nil {
		s.test.Fatal(err)
	}
	s.Options = append(s.Options, read)
	reply := s.next(call)
	return reply.Finished, reply.Err
}

func (s *Scripted) document(call, form string) (string, error) {
	s.test.Helper()
	reply := s.next(call)
	facts, err := json.Marshal(reply.Facts)
	if err != nil {
		s.test.Fatal(err)
	}
	return fmt.Sprintf(form, facts), reply.Err
}

// Line is a call of [quorate.Host], as are all that follow.
func (s *Scripted) Line(level, text string) { s.Shown = append(s.Shown, level+": "+text) }

func (s *Scripted) Progress(text string, done, total uint64) {
	if total > 0 {
		text = fmt.Sprintf("%s %d/%d", text, done, total)
	}
	s.Shown = append(s.Shown, "> "+text)
}

func (s *Scripted) Sleep(durationMS int64) {
	s.next(fmt.Sprintf("sleep %d", durationMS))
	s.NowMS += durationMS
}

func (s *Scripted) Now() int64     { return s.NowMS }
func (s *Scripted) Random() uint64 { return 4 }

func (s *Scripted) Refresh(key string) (string, error) { return s.document("refresh "+key, "%s") }

func (s *Scripted) Wait(condition string, timeoutMS *int64) (string, error) {
	s.Limits = append(s.Limits, timeoutMS)
	var read quorate.Condition
	if json.Unmarshal([]byte(condition), &read) != nil {
		s.test.Fatalf("cannot parse the condition %s", condition)
	}
	return s.document("wait "+read.Name, `{"waited-ms":42000,"node":%s}`)
}

func (s *Scripted) Nodetool(args []string, options string) (quorate.Finished, error) {
	return s.act("nodetool "+strings.Join(args, " "), options)
}

func (s *Scripted) Shell(argv []string, stdin []byte, options string) (quorate.Finished, error) {
	return s.act("shell "+strings.Join(argv, " "), options)
}

func (s *Scripted) Script(text []byte, args []string, stdin []byte, options string) (quorate.Finished, error) {
	var read quorate.Options
	_ = json.Unmarshal([]byte(options), &read) // act says what is wrong with them
	return s.act(strings.TrimSpace("script ["+read.Interpreter+"] "+strings.Join(args, " ")), options)
}
