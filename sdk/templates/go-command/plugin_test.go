// Tests of the command's logic, without a cluster: `go test ./...`.
package main

import (
	"testing"

	"component/quorate"
	"component/quorate/quoratetest"
)

func on(host quorate.Host, version string) *quorate.Node {
	return quorate.NewNode(host, quoratetest.Facts(version), quorate.Context{})
}

func TestANodeIsDrainedRestartedAndWaitedFor(t *testing.T) {
	host := quoratetest.Script(t,
		quoratetest.Reply{Call: "wait service-controllable"},
		quoratetest.Reply{Call: "nodetool drain"},
		quoratetest.Reply{Call: "shell systemctl stop cassandra"},
		quoratetest.Reply{Call: "wait stopped"},
		quoratetest.Reply{Call: "shell systemctl start cassandra"},
		quoratetest.Reply{Call: "wait healthy", Facts: quoratetest.Facts("5.0.4")},
	)
	outcome, err := run(on(host, "5.0.3"), quorate.Args{"unless-version": "5.0.4", "service": "systemctl {verb} cassandra"})
	if err != nil || outcome.Summary != "restarted, it runs 5.0.4 now" {
		t.Error(outcome, err)
	}
}

func TestANodeOfThatVersionIsLeftAlone(t *testing.T) {
	outcome, err := run(on(quoratetest.Script(t), "5.0.4"), quorate.Args{"unless-version": "5.0.4"})
	if err != nil || outcome.Status != "skipped" {
		t.Error(outcome, err)
	}
}

func TestANodeThatDoesNotDrainIsNotRestarted(t *testing.T) {
	refused := quoratetest.Exited(1, "Connection refused\n")
	host := quoratetest.Script(t,
		quoratetest.Reply{Call: "wait service-controllable"},
		quoratetest.Reply{Call: "nodetool drain", Finished: refused},
	)
	_, err := run(on(host, "5.0.3"), quorate.Args{})
	if err == nil || err.Error() != "nodetool drain: exit status 1: Connection refused" {
		t.Error(err)
	}
}
