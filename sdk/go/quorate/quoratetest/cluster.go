package quoratetest

import (
	"encoding/json"
	"fmt"
	"testing"

	"component/quorate"
)

// Member returns the facts of a node that is up, with the key `nNUMBER` and an address of its own.
func Member(number int, dataCenter, rack string) quorate.NodeFacts {
	facts := Facts("5.0.4")
	facts.Key, facts.Address = fmt.Sprintf("n%d", number), fmt.Sprintf("192.0.2.%d", number)
	facts.DataCenter, facts.Rack = dataCenter, rack
	return facts
}

// Target is a node with the script of its own runs.
type Target struct {
	Facts quorate.NodeFacts
	Host  *Scripted
}

// ScriptedCluster is the targets of a job. Every host answers `topology` with all of them, unless
// that call is next in its script.
type ScriptedCluster struct {
	targets []Target
	test    testing.TB
}

// Cluster creates a cluster of these nodes, in ring order.
func Cluster(test testing.TB, targets ...Target) *ScriptedCluster {
	members := make([]quorate.NodeFacts, len(targets))
	for index, target := range targets {
		members[index] = target.Facts
		target.Host.members = members
		target.Host.stages = map[string][]quorate.NodeValue{}
	}
	return &ScriptedCluster{targets: targets, test: test}
}

// Node returns the node with this key, in the stage `main`.
func (c *ScriptedCluster) Node(key string) *quorate.Node { return c.NodeIn("main", key) }

// NodeIn returns the node with this key, in this stage.
func (c *ScriptedCluster) NodeIn(stage, key string) *quorate.Node {
	c.test.Helper()
	for index, target := range c.targets {
		if target.Facts.Key == key {
			context := quorate.Context{Job: "job", Stage: stage, Attempt: 1, Cluster: "test"}
			context.TargetIndex, context.TargetCount = index, len(c.targets)
			return quorate.NewNode(target.Host, target.Facts, context)
		}
	}
	c.test.Fatalf("the cluster has no node `%s`", key)
	return nil
}

// OnlyNodeIn returns the node with this key, as the only one of a stage with `once`.
func (c *ScriptedCluster) OnlyNodeIn(stage, key string) *quorate.Node {
	node := c.NodeIn(stage, key)
	host := c.targets[node.Context.TargetIndex].Host
	host.RunResult = RunResult{}
	node.Context.TargetIndex, node.Context.TargetCount = 0, 1
	node.Context.LeftOut, node.Context.Targets = len(c.targets)-1, host.JobTargets()
	return node
}

// RunStage runs a stage on every node, and returns each node's outcome and error. Later stages can
// read its values.
func (c *ScriptedCluster) RunStage(
	stage string, run func(*quorate.Node) (quorate.Outcome, error),
) (outcomes []quorate.Outcome, errs []error) {
	var values []quorate.NodeValue
	for _, target := range c.targets {
		target.Host.RunResult = RunResult{targetCount: len(c.targets)}
		outcome, err := run(c.NodeIn(stage, target.Facts.Key))
		value := quorate.NodeValue{Node: target.Facts.Key, Status: "failed"}
		if err == nil {
			value.Status, value.JSON = outcome.Status, target.Host.Value
		}
		outcomes, errs, values = append(outcomes, outcome), append(errs, err), append(values, value)
	}
	for _, target := range c.targets {
		target.Host.stages[stage] = values
	}
	return outcomes, errs
}

// Topology is a call of [quorate.Host]. A reply has the nodes in Value, or a single one in Facts.
func (s *Scripted) Topology() (string, error) {
	s.test.Helper()
	var nodes any = s.members
	if len(s.members) == 0 || len(s.script) > 0 && s.script[0].Call == "topology" {
		reply := s.next("topology")
		if reply.Err != nil {
			return "", reply.Err
		}
		if nodes = reply.Value; nodes == nil {
			nodes = []quorate.NodeFacts{reply.Facts}
		}
	}
	text, err := json.Marshal(map[string]any{"cluster": "test", "nodes": nodes})
	return string(text), err
}
