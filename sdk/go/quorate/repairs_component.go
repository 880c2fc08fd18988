//go:build wasip1

package quorate

// The canonical ABI of the interface `repairs`. It has a type of its own, for the reason given in
// interfaces_component.go.

import "unsafe"

//go:wasmimport quorate:plugin/repairs@0.1.0 add
func repairsAdd(repaired string, result unsafe.Pointer)

//go:wasmimport quorate:plugin/repairs@0.1.0 remaining
func repairsRemaining(query string, result unsafe.Pointer)

//go:wasmimport quorate:plugin/repairs@0.1.0 ring
func repairsRing(refresh bool, result unsafe.Pointer)

func repairsHost(Host) RepairsHost { return componentRepairs{} }

type componentRepairs struct{}

func (componentRepairs) AddRepaired(repaired string) error {
	repairsAdd(repaired, beginCall())
	return emptyResult()
}

func (componentRepairs) Remaining(query string) (string, error) {
	repairsRemaining(query, beginCall())
	return document()
}

func (componentRepairs) Ring(refresh bool) (string, error) {
	repairsRing(refresh, beginCall())
	return document()
}
