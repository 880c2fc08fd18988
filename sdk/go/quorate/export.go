package quorate

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
)

// The exports of the component, as the contract has them: JSON in, JSON or a *Failure out.
var exported struct {
	manifest  any
	arguments []Argument
	plan      func(context string) (any, error)
	run       func(host Host, node, context string) (any, error)
	propose   func(view string) (any, error)
}

// Command makes a function the command of this component; to be called in `init`. A check, if any,
// refuses arguments while nothing is touched yet.
func Command(manifest Manifest, run func(*Node, Args) (Outcome, error), check ...func(Args) error) {
	checkWord("Impact", manifest.Impact, "none", "load", "down")
	if manifest.ClusterChange != "" {
		checkWord("ClusterChange", manifest.ClusterChange, "create", "delete")
	}
	export(manifest, manifest.Name, manifest.Arguments)
	exported.plan = func(context string) (any, error) {
		args, err := arguments(context)
		for _, one := range check {
			err = errors.Join(err, one(args))
		}
		var given PlanContext
		if err = parse(context, err, &given); err != nil || manifest.Plan == nil {
			return struct{}{}, err
		}
		stages, err := manifest.Plan(args, given)
		return map[string][]Stage{"stages": append([]Stage{}, stages...)}, err
	}
	exported.run = func(host Host, node, context string) (any, error) {
		var facts NodeFacts
		var given Context
		args, err := arguments(context)
		err = errors.Join(err, json.Unmarshal([]byte(node), &facts), json.Unmarshal([]byte(context), &given))
		if err != nil {
			return nil, err
		}
		current := NewNode(host, facts, given)
		outcome, err := run(current, args)
		if err == nil && outcome.Status == "" {
			err = errors.New("the command returned neither Done(…) nor Skipped(…)" + definitionPlace(run))
		}
		if err == nil {
			err = current.checkCalls()
		}
		return outcome.withNotes(current.notes), err
	}
}

// Strategy makes a function the strategy of this component; to be called in `init`.
func Strategy(manifest StrategyManifest, propose func(View, Args) ([]Group, error)) {
	export(manifest, manifest.Name, manifest.Arguments)
	exported.propose = func(view string) (any, error) {
		var given View
		args, err := arguments(view)
		if err = errors.Join(err, json.Unmarshal([]byte(view), &given)); err != nil {
			return nil, err
		}
		groups, err := propose(given, args)
		groups = append([]Group{}, groups...)
		for place := range groups {
			// A list that is nil would be null, which isn't an empty one.
			groups[place].Nodes = append([]uint32{}, groups[place].Nodes...)
		}
		return map[string][]Group{"groups": groups}, err
	}
}

func export(manifest any, name string, arguments []Argument) {
	if exported.manifest != nil {
		panic("a plugin can define only one command or strategy" + callerPlace())
	}
	checkName("plugin", name)
	for _, one := range arguments {
		checkName("argument", one.Name)
		checkWord("the Kind of the argument "+one.Name, one.Kind, "text", "integer", "flag", "duration", "file", "upload")
	}
	exported.manifest, exported.arguments = manifest, arguments
}

func arguments(document string) (Args, error) {
	var read struct {
		Arguments Args `json:"arguments"`
	}
	decoder := json.NewDecoder(strings.NewReader(document))
	decoder.UseNumber()
	err := decoder.Decode(&read)
	return read.Arguments, err
}

// answer gives what a function gives as JSON, or how it failed.
func answer(act func() (any, error)) (text string, failure *Failure) {
	defer func() {
		if cause := recover(); cause != nil {
			text, failure = "", failed(cause)
			if failure.Code == "exception" {
				failure.Message += callerPlace()
			}
		}
	}()
	value, err := act()
	if err != nil {
		return "", failed(err)
	}
	document, err := json.Marshal(value)
	if err != nil {
		return "", failed(err)
	}
	return string(document), nil
}

func failed(cause any) *Failure {
	var known *Failure
	if err, ok := cause.(error); ok && errors.As(err, &known) {
		return &Failure{known.Code, err.Error(), known.Extra}
	}
	return &Failure{Code: "exception", Message: fmt.Sprint(cause)}
}

// texts are the contract's error: code, message and extra.
func (f *Failure) texts() [3]string {
	extra := ""
	if f.Extra != (Extra{}) {
		document, _ := json.Marshal(f.Extra) // texts and a number, which JSON always has
		extra = string(document)
	}
	return [3]string{told(f.Code), told(f.Message), extra}
}
