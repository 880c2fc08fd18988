// Tests of the command's logic, without a cluster: `go test ./...`.
package main

import (
	"testing"

	"component/quorate"
	"component/quorate/quoratetest"
)

func on(host quorate.Host) *quorate.Node {
	return quorate.NewNode(host, quoratetest.Facts("5.0.4"), quorate.Context{})
}

func TestFlushesRestartsAndWaits(t *testing.T) {
	host := quoratetest.Script(t,
		quoratetest.Reply{Call: "nodetool flush"},
		quoratetest.Reply{Call: "service stop"},
		quoratetest.Reply{Call: "service start"},
		quoratetest.Reply{Call: "wait healthy"},
	)
	if outcome, err := run(on(host), nil); err != nil || outcome.Summary != "restarted" {
		t.Error(outcome, err)
	}
}

func TestFailedStepStopsNothing(t *testing.T) {
	refused := quoratetest.Exited(1, "Connection refused\n")
	host := quoratetest.Script(t, quoratetest.Reply{Call: "nodetool flush", Finished: refused})
	if _, err := run(on(host), nil); err == nil || err.Error() != "nodetool flush: exit status 1: Connection refused" {
		t.Error(err)
	}
}
