package quoratetest

import (
	"testing"

	"component/quorate"
)

func TestNodesShareTheTopologyAndAnswerSeparately(t *testing.T) {
	grown := []quorate.NodeFacts{Member(1, "dc1", "r1"), Member(2, "dc2", "r1"), Member(3, "dc1", "r1")}
	cluster := Cluster(t,
		Target{grown[0], Script(t, Reply{Call: "nodetool flush"}, Reply{Call: "topology", Value: grown})},
		Target{grown[1], Script(t, Reply{Call: "nodetool flush", Finished: Exited(1, "disk full")})},
	)
	first, second := cluster.Node("n1"), cluster.Node("n2")
	if second.Context.TargetIndex != 1 || second.Context.TargetCount != 2 {
		t.Error(second.Context)
	}
	if nodes, err := first.Topology(); err != nil || len(nodes) != 2 || nodes[1].DataCenter != "dc2" {
		t.Error(nodes, err)
	}
	if _, err := second.Nodetool("flush").Check(); err == nil {
		t.Error("the second node has flushed")
	}
	if _, err := first.Nodetool("flush").Check(); err != nil {
		t.Error(err)
	}
	if nodes, err := first.Topology(); err != nil || len(nodes) != 3 {
		t.Error(nodes, err)
	}
}
