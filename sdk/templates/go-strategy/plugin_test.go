// Tests of the strategy's logic, without a cluster: `go test ./...`.
package main

import (
	"reflect"
	"testing"

	"component/quorate"
)

func TestTheRackWithTheMostWaitingNodesIsFirst(t *testing.T) {
	var view quorate.View
	for id, rack := range []string{"r1", "r2", "r2"} {
		view.Nodes = append(view.Nodes, quorate.StrategyNode{ID: uint32(id), Rack: rack, Phase: "waiting"})
	}
	groups, err := propose(view, quorate.Args{"at-most": 2})
	two := quorate.Limit(2)
	expected := []quorate.Group{{Nodes: []uint32{1, 2}, MaxOut: two}, {Nodes: []uint32{0}, MaxOut: two}}
	if err != nil || !reflect.DeepEqual(groups, expected) {
		t.Error(groups, err)
	}
}

func TestNoneAtATimeIsRefused(t *testing.T) {
	if _, err := propose(quorate.View{}, quorate.Args{"at-most": 0}); err == nil {
		t.Error("expected an error")
	}
}
