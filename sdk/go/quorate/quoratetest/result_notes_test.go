package quoratetest

import (
	"testing"

	"component/quorate"
)

func TestShareIsRoundedUp(t *testing.T) {
	node := nodeOn(Script(t))
	node.Note(quorate.CoveredShare("the ring", 1.0/3))
	assertEqual(t, node.Notes(), []quorate.ResultNote{{"kind": "share", "of": "the ring", "billionths": int64(333333334)}})
}
