// The strategy `biggest-rack-first`.
package main

import (
	"cmp"
	"slices"

	"component/quorate"
)

var manifest = quorate.StrategyManifest{
	Name:    "biggest-rack-first",
	Version: "0.1.0",
	Summary: "One rack at a time, largest rack first",
	Arguments: []quorate.Argument{
		{Name: "at-most", Kind: "integer", Help: "Maximum nodes per rack that are unavailable at once", Default: "1"},
	},
}

type rack struct {
	dataCenter, name string
	begun            int // 0 where a node of it isn't waiting any more, else 1
	waiting          []uint32
}

func propose(view quorate.View, args quorate.Args) ([]quorate.Group, error) {
	atMost := args.Integer("at-most")
	if atMost < 1 {
		return nil, &quorate.Failure{Code: "usage", Message: "--at-most must be at least 1"}
	}
	var racks []*rack
	for _, node := range view.Nodes {
		is := func(r *rack) bool { return r.dataCenter == node.DataCenter && r.name == node.Rack }
		place := slices.IndexFunc(racks, is)
		if place < 0 {
			place = len(racks)
			racks = append(racks, &rack{dataCenter: node.DataCenter, name: node.Rack, begun: 1})
		}
		if node.IsWaiting() {
			racks[place].waiting = append(racks[place].waiting, node.ID)
		} else {
			racks[place].begun = 0
		}
	}
	slices.SortFunc(racks, func(a, b *rack) int {
		return cmp.Or(
			// The topology can change during a job: finish the current rack first.
			cmp.Compare(a.begun, b.begun),
			cmp.Compare(len(b.waiting), len(a.waiting)),
			cmp.Compare(a.dataCenter, b.dataCenter),
			cmp.Compare(a.name, b.name),
		)
	})
	var groups []quorate.Group
	for _, rack := range racks {
		if len(rack.waiting) > 0 {
			groups = append(groups, quorate.Group{Nodes: rack.waiting, MaxOut: quorate.Limit(atMost)})
		}
	}
	return groups, nil
}

func init() { quorate.Strategy(manifest, propose) }

func main() {}
