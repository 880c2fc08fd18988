package quoratetest

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"component/quorate"
	"component/quorate/contract"
)

func TestEachBlockIsOneCall(t *testing.T) {
	node := quorate.NewNode(Script(t,
		Reply{Call: "settings paths", Value: quorate.CassandraPaths{YAML: "/c/y"}},
		Reply{Call: "settings edit a=1 b", Value: true},
		Reply{Call: "service check-may-start"},
		Reply{Call: "service stop no-drain"},
		Reply{Call: "service start", Finished: Exited(1, "no unit")},
	), Facts("5.0.4"), quorate.Context{})
	if paths, err := quorate.FindPaths(node); paths.YAML != "/c/y" {
		t.Error(paths, err)
	}
	if _, err := quorate.EditSettings(node, quorate.SettingEdit{Key: "a"}); err == nil {
		t.Error("an edit without a value was accepted")
	}
	edits := []quorate.SettingEdit{{Key: "a", Value: "1"}, {Key: "b", Remove: true}}
	if hasChanged, err := quorate.EditSettings(node, edits...); !hasChanged {
		t.Error(err)
	}
	err := errors.Join(quorate.CheckMayStart(node), quorate.StopCassandraWithoutDrain(node), quorate.StartCassandra(node))
	if fmt.Sprint(err) != "service start: exit status 1: no unit" {
		t.Error(err)
	}
}

func TestEditHasItsInterfaceNameOrTheReleasedOne(t *testing.T) {
	for _, call := range []string{"settings-change edit a=1", "settings edit a=1"} {
		node := nodeOn(Script(t, Reply{Call: call, Value: true}))
		assertEqual(t, must(quorate.EditSettings(node, quorate.SettingEdit{Key: "a", Value: "1"})), true)
	}
}

func TestRunningSettingsAreSaved(t *testing.T) {
	node := nodeOn(Script(t, Reply{Call: "settings-save save a=64MiB/s b.c=true", Value: true}))
	settings := []quorate.RunningSetting{{Key: "a", Value: "64MiB/s"}, {Key: "b.c", Value: "true"}}
	assertEqual(t, must(quorate.SaveSettings(node, settings...)), true)
}

func TestLaterStageReadsAllValues(t *testing.T) {
	items := []quorate.SettingValue{{Kind: "items", Items: []string{"x", "y"}}}
	cluster := Cluster(t,
		Target{Member(1, "dc1", "r1"), Script(t, Reply{Call: "settings read a", Value: items})},
		Target{Member(2, "dc1", "r1"), Script(t, Reply{Call: "settings read a", Err: invalid("no")})},
	)
	cluster.RunStage("read", func(node *quorate.Node) (quorate.Outcome, error) {
		values, err := quorate.ReadSettings(node, "a")
		return quorate.Outcome{Status: "done"}, errors.Join(err, quorate.ResultsOf(node).SetValue(fmt.Sprint(values)))
	})
	node := cluster.OnlyNodeIn("compare", "n1")
	values, err := quorate.ResultsOf(node).Values("read")
	if got := fmt.Sprint(node.Context.Targets, values); got != `[n1 n2] [{n1 done "[[x, y]]"} {n2 failed }]` {
		t.Error(got, err)
	}
	var text string
	if first, err := quorate.ResultsOf(node).ValueOf("read", "n1"); first.Decode(&text) != nil || text != "[[x, y]]" {
		t.Error(first, err)
	}
}

func TestRefusedResultsChangeNothing(t *testing.T) {
	host := Script(t)
	results := quorate.ResultsOf(quorate.NewNode(host, Facts("5.0.4"), quorate.Context{}))
	for expected, err := range map[string]error{
		"cannot encode":    results.SetValue(func() {}),
		"limit is 8192":    results.SetValue(strings.Repeat("ä", 4096)),
		"limit is 4194304": results.Print(strings.Repeat("x", 4<<20)),
		"one cell":         results.PrintTable([]string{"A"}, [][]string{{}}),
		"needs a text":     results.AddFinding(" "),
	} {
		if !strings.Contains(fmt.Sprint(err), expected) {
			t.Error(expected, err)
		}
	}
	if err := results.AddFinding("late"); err != nil || host.Value != "" || len(host.Report) != 1 {
		t.Error(err, host.RunResult)
	}
}

func TestTargetsShareTheBudgetForValues(t *testing.T) {
	for targets, limit := range map[int]int{1: 4 << 20, 64: 1 << 20, 10_000: 8 << 10} {
		run := RunResult{targetCount: targets}
		assertEqual(t, run.SetValue(strings.Repeat("1", limit)) == nil, true)
		assertEqual(t, run.SetValue(strings.Repeat("1", limit+1)).(*quorate.Failure).Code, "too-large")
	}
}

func TestTypedStageKeepsAnEmptySelection(t *testing.T) {
	stages, err := quorate.Stages(contract.Stage{Name: "a", Select: contract.Select{Keys: []string{}}})
	if got := Script(t).encode(stages); got != `[{"name":"a","select":{"keys":[]}}]` {
		t.Error(got, err)
	}
}

func jsonKeys(document any) (keys []string) {
	for _, field := range reflect.VisibleFields(reflect.TypeOf(document)) {
		keys = append(keys, strings.Split(field.Tag.Get("json"), ",")[0])
	}
	return keys
}

func TestSDKHasEveryMemberOfTheContract(t *testing.T) {
	for _, pair := range [][2]any{
		{contract.Manifest{}, quorate.Manifest{}},
		{contract.StrategyManifest{}, quorate.StrategyManifest{}},
		{contract.Argument{}, quorate.Argument{}},
		{contract.ActionOptions{}, quorate.Options{}},
		{contract.ErrorExtra{}, quorate.Extra{}},
		{contract.PlanContext{}, quorate.PlanContext{}},
		{contract.RunContext{}, quorate.Context{}},
		{contract.NodeFacts{}, quorate.NodeFacts{}},
		{contract.StrategyNode{}, quorate.StrategyNode{}},
	} {
		for _, key := range jsonKeys(pair[0]) {
			// The arguments of a context are passed beside it.
			if key != "arguments" && !slices.Contains(jsonKeys(pair[1]), key) {
				t.Errorf("%T lacks %s", pair[1], key)
			}
		}
	}
}
