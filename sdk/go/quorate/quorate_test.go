package quorate

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestAValueOfAnotherTypeEndsTheRunAndNamesTheArgument(t *testing.T) {
	args, err := arguments(`{"arguments":{"text":"x","all":["a","b"],"flag":true,"number":-3,"none":null}}`)
	if err != nil || args.Text("text") != "x" || len(args.Texts("all")) != 2 || !args.Flag("flag") ||
		args.Integer("number") != -3 || args.Text("none") != "" || args.Integer("absent") != 0 {
		t.Error(args, err)
	}
	for name, read := range map[string]func(){
		"text": func() { args.Integer("text") }, "flag": func() { args.Texts("flag") }, "number": func() { args.Flag("number") },
	} {
		_, failure := answer(func() (any, error) { read(); return nil, nil })
		if failure == nil || failure.Code != "usage" || !strings.HasPrefix(failure.Message, "argument "+name+" is not ") {
			t.Error(name, failure)
		}
	}
}

func TestWhateverEndsARunIsTold(t *testing.T) {
	known := fmt.Errorf("further: %w", &Failure{Code: "exit", Message: "m"})
	for _, one := range []struct {
		act  func() (any, error)
		code string
	}{
		{func() (any, error) { return nil, known }, "exit"},
		{func() (any, error) { return nil, errors.New("other") }, "exception"},
		{func() (any, error) { return []int{}[len(known.Error())], nil }, "exception"},
	} {
		if _, failure := answer(one.act); failure == nil || failure.Code != one.code {
			t.Error(one.code, failure)
		}
	}
	_, failure := answer(func() (any, error) { return nil, known })
	if failure.Message != "further: m" || failure.texts()[2] != "" {
		t.Error(failure)
	}
	failure.Extra = Extra{TimeoutMS: Limit(5), Stdout: "half\n"}
	failure.Message = "caf\xe9"
	if failure.texts() != [3]string{"exit", "caf\ufffd", `{"timeout-ms":5,"stdout":"half\n"}`} {
		t.Errorf("%q", failure.texts())
	}
}

func TestRepeatedArgumentsAreListsOfTheirKind(t *testing.T) {
	args, err := arguments(`{"arguments":{"ints":[1,-9007199254740991],"times":[0,1500],"zero":0,"texts":["a"]}}`)
	if err != nil || !slices.Equal(args.Integers("ints"), []int64{1, -9007199254740991}) ||
		!slices.Equal(args.DurationsMS("times"), []int64{0, 1500}) || args.Integers("absent") != nil {
		t.Error(args, err)
	}
	if args.DurationMS("absent") != nil || *args.DurationMS("zero") != 0 {
		t.Error("a limit of 0 is one, and an absent one is none")
	}
	written := Args{"number": 2, "all": []string{"a"}, "ints": []int64{3}} // as in a test
	if written.Integer("number") != 2 || written.Texts("all")[0] != "a" || written.Integers("ints")[0] != 3 {
		t.Error(written)
	}
	for name, read := range map[string]func(){
		"texts": func() { args.Integers("texts") }, "ints": func() { args.DurationsMS("ints") }, "times": func() { args.DurationMS("times") },
	} {
		_, failure := answer(func() (any, error) { read(); return nil, nil })
		if failure == nil || !strings.HasPrefix(failure.Message, "argument "+name+" is not a") {
			t.Error(name, failure)
		}
	}
}

// host answers nothing and keeps what it was told.
type host struct {
	Host
	told []string
}

func (h *host) Line(level, text string) { h.told = append(h.told, level+": "+text) }
func (h *host) Progress(text string, done, total uint64) {
	h.told = append(h.told, fmt.Sprintf("%s %d/%d", text, done, total))
}
func (h *host) Sleep(durationMS int64) { h.told = append(h.told, fmt.Sprint("sleep ", durationMS)) }
func (h *host) Wait(_ string, timeoutMS *int64) (string, error) {
	h.told = append(h.told, "wait")
	if timeoutMS != nil {
		h.told = append(h.told, fmt.Sprint("limit ", *timeoutMS))
	}
	return `{"node":{"key":"n1","new":1}}`, nil
}

func TestWhatOnlyTellsSomethingNeverEndsARun(t *testing.T) {
	told := &host{}
	node := NewNode(told, NodeFacts{}, Context{})
	for _, level := range []string{"warning", "ERROR", "critical", ""} {
		node.Log(level, "caf\xe9")
	}
	node.ProgressOf("caf\xe9", 1, 2)
	node.ProgressOf("x", -1, 2)
	expected := []string{"warn: caf\ufffd", "error: caf\ufffd", "info: caf\ufffd", "info: caf\ufffd", "caf\ufffd 1/2", "x 0/0"}
	if !slices.Equal(told.told, expected) {
		t.Errorf("%q", told.told)
	}
	if outcome, _ := Done("caf\xe9"); outcome.Summary != "caf\ufffd" {
		t.Error(outcome)
	}
}

func TestALimitOf0IsSentAndANegativeTimeIsRefused(t *testing.T) {
	told := &host{}
	node := NewNode(told, NodeFacts{}, Context{})
	node.Sleep(0)
	node.WaitHealthy(nil)
	node.WaitHealthy(Limit(0))
	if !slices.Equal(told.told, []string{"sleep 0", "wait", "wait", "limit 0"}) {
		t.Error(told.told)
	}
	for _, act := range []func() (any, error){
		func() (any, error) { node.Sleep(-1); return nil, nil },
		func() (any, error) { return node.WaitHealthy(Limit(-1)) },
		func() (any, error) { return node.Shell("a").With(Options{TimeoutMS: Limit(-1)}).Check() },
	} {
		_, failure := answer(act)
		if failure == nil || !strings.Contains(failure.Message, "a time must be from 0 to 9007199254740991 ms, got -1") {
			t.Error(failure)
		}
	}
}

func TestAWordThatWouldBeChangedOnTheWayIsRefused(t *testing.T) {
	node, half := NewNode(&host{}, NodeFacts{}, Context{}), "caf\xe9"
	for _, call := range []Call{
		node.Shell("a", half), node.Nodetool(half), node.Script("text", half),
		node.Shell("a").With(Options{Env: map[string]string{"A": half}}),
		node.Script("text").With(Options{Interpreter: half}),
	} {
		_, failure := answer(func() (any, error) { return call.Check() })
		if failure == nil || failure.Code != "invalid" || !strings.HasSuffix(failure.Message, `"caf\xe9" is not a valid UTF-8 string`) {
			t.Error(failure)
		}
	}
	if _, err := node.Nodetool("a").With(Options{Stdin: []byte("x")}).Finish(); err == nil {
		t.Error("nodetool was given standard input")
	}
}

func TestARunThatNeverRanAnActionFails(t *testing.T) {
	defer func() { exported.manifest, exported.plan, exported.run = nil, nil, nil }()
	var then func(Call) (Outcome, error)
	Command(Manifest{Name: "a", Impact: "none"}, func(node *Node, _ Args) (Outcome, error) {
		return then(node.Shell("a", "b").With(Options{TimeoutMS: Limit(-1)}))
	})
	for expected, act := range map[string]func(Call) (Outcome, error){
		"a b was never run: add .Check()": func(Call) (Outcome, error) { return Done("") },
		"another reason":                  func(Call) (Outcome, error) { return Outcome{}, errors.New("another reason") },
		"":                                func(call Call) (Outcome, error) { _, _ = call.Finish(); return Done("") },
	} {
		then = act
		_, failure := answer(func() (any, error) { return exported.run(&host{}, "{}", "{}") })
		if (failure == nil) != (expected == "") || failure != nil && (failure.Message != expected || failure.Code != "exception") {
			t.Error(expected, failure)
		}
	}
}

func TestWhatCannotBeInAManifestIsRefusedWithWhatCan(t *testing.T) {
	defer func() { exported.manifest, exported.arguments = nil, nil }()
	for expected, manifest := range map[string]Manifest{
		`Impact must be one of none, load, down, got "laod"`: {Name: "a", Impact: "laod"},
		`invalid plugin name "a-": use letters`:              {Name: "a-", Impact: "none"},
		`invalid argument name "_a"`:                         {Name: "a", Impact: "none", Arguments: []Argument{{Name: "_a"}}},
		`the Kind of the argument a must be one of text, integer`: {
			Name: "a", Impact: "none", Arguments: []Argument{{Name: "a", Kind: "int"}},
		},
	} {
		_, failure := answer(func() (any, error) { Command(manifest, nil); return nil, nil })
		if failure == nil || !strings.HasPrefix(failure.Message, expected) {
			t.Error(expected, failure)
		}
	}
	for _, name := range []string{"clear-snapshots", "a", "x2", "Clear_Old", "2x", "a_"} {
		checkName("an argument", name)
	}
}

func TestAnArgumentThatTheManifestDoesNotHaveEndsTheRun(t *testing.T) {
	defer func() { exported.manifest, exported.arguments, exported.propose = nil, nil, nil }()
	Strategy(StrategyManifest{Name: "a", Arguments: []Argument{{Name: "days", Kind: "integer"}}}, nil)
	_, failure := answer(func() (any, error) { return Args{"day": 3}.Integer("day"), nil })
	if failure == nil || failure.Code != "usage" || failure.Message != "argument day is not in the manifest (declared: days)" {
		t.Error(failure)
	}
}

func TestAnEmptyListIsNeverNull(t *testing.T) {
	defer func() { exported.manifest, exported.arguments, exported.propose = nil, nil, nil }()
	Strategy(StrategyManifest{Name: "a"}, func(View, Args) ([]Group, error) { return []Group{{}, {MaxOut: Limit(0)}}, nil })
	text, failure := answer(func() (any, error) { return exported.propose(`{"nodes":[],"new":1}`) })
	if text != `{"groups":[{"nodes":[]},{"nodes":[],"max-out":0}]}` {
		t.Error(text, failure)
	}
	for _, manifest := range []any{Manifest{Arguments: []Argument{{}}}, StrategyManifest{Arguments: []Argument{{}}}} {
		if text, err := json.Marshal(manifest); err != nil || strings.Contains(string(text), "null") {
			t.Error(string(text), err)
		}
	}
}

func TestOptionsHoldOnlyWhatWasSaid(t *testing.T) {
	for expected, options := range map[string]Options{
		`{}`:               {Stdin: []byte("x")},
		`{"timeout-ms":0}`: {TimeoutMS: Limit(0)},
		`{"env":{"A":"1"},"timeout-ms":5,"on-lost":"again"}`: {Env: map[string]string{"A": "1"}, TimeoutMS: Limit(5), OnLost: "again"},
	} {
		if text, err := options.document(); err != nil || text != expected {
			t.Errorf("%s %v, expected %s", text, err, expected)
		}
	}
}

func TestTheLastLineComesFromTheTailWhereThereIsOne(t *testing.T) {
	output := Output{[]byte("first\n"), []byte("ne\n\x1b[31mboom\x1b[0m \n\n"), 1000}
	if output.LastLine() != "[31mboom[0m" || lastLine(" \n") != "" || len(lastLine(strings.Repeat("x", 300))) != 200 {
		t.Errorf("%q", output.LastLine())
	}
	if _, err := output.Text(); !strings.HasPrefix(fmt.Sprint(err), "output is too long to read in full (1000 bytes)") {
		t.Error(err)
	}
	halves := Output{[]byte("one\nzw\xe2"), []byte("\x82\xaci"), 10}
	if text, err := halves.Text(); err != nil || text != "one\nzw€i" || halves.LastLine() != "zw€i" {
		t.Errorf("%q %v", text, err)
	}
	if end := (Finished{Signal: 9}).String(); end != "signal 9" {
		t.Error(end)
	}
}

func TestManifestNamesVariablesAndProgramArguments(t *testing.T) {
	described, _ := json.Marshal(Manifest{Variables: []string{"V"}, Arguments: []Argument{{Program: true}}})
	if !strings.Contains(string(described), `"variables":["V"]`) || !strings.Contains(string(described), `"program":true`) {
		t.Error(string(described))
	}
}

func TestReportKeysAreTheContracts(t *testing.T) {
	arguments := []Argument{{Name: "a", Positional: true}}
	described, _ := json.Marshal(Manifest{Arguments: arguments, OptionalCQL: true, OptionalRing: true, Report: true})
	for _, key := range []string{"positional", "optional-cql", "optional-ring", "report"} {
		if !strings.Contains(string(described), `"`+key+`":true`) {
			t.Error(key, string(described))
		}
	}
	var context Context
	err := json.Unmarshal([]byte(`{"target-index":1,"target-count":2,"created-ms":3}`), &context)
	if err != nil || context.TargetIndex != 1 || context.TargetCount != 2 || context.CreatedMS != 3 {
		t.Error(err, context)
	}
}

func TestAPlanGivesStages(t *testing.T) {
	defer func() { exported.manifest, exported.plan, exported.run = nil, nil, nil }()
	plan := func(_ Args, given PlanContext) ([]Stage, error) { return []Stage{{"name": given.Cluster}}, nil }
	Command(Manifest{Name: "a", Impact: "down", LighterStages: []string{"c"}, Plan: plan}, nil)
	planned, _ := answer(func() (any, error) { return exported.plan(`{"cluster":"c"}`) })
	described, _ := json.Marshal(exported.manifest)
	if planned != `{"stages":[{"name":"c"}]}` || !strings.Contains(string(described), `"lighter-stages":["c"]`) {
		t.Error(planned, string(described))
	}
}

// impatient fails each wait, with the condition as the message.
type impatient struct{ Host }

func (impatient) Wait(condition string, _ *int64) (string, error) {
	return "", &Failure{Message: condition}
}

func TestAnyConditionIsWaitedFor(t *testing.T) {
	_, err := NewNode(impatient{}, NodeFacts{}, Context{}).Wait(Condition{Name: "mode", Is: "NORMAL"}, nil)
	if err.Error() != `waiting until mode: {"condition":"mode","is":"NORMAL"}` {
		t.Error(err)
	}
}
