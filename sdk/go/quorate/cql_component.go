//go:build wasip1

package quorate

// The canonical ABI of the interfaces `cql` and `cql-change`. Each has a type of its own, for the
// reason given in interfaces_component.go.

import "unsafe"

//go:wasmimport quorate:plugin/cql@0.1.0 query
func cqlQuery(statement, options string, result unsafe.Pointer)

//go:wasmimport quorate:plugin/cql-change@0.1.0 execute
func cqlChangeExecute(statement, options string, result unsafe.Pointer)

func cqlHost(Host) CQLHost             { return componentCQL{} }
func cqlChangeHost(Host) CQLChangeHost { return componentCQLChange{} }

type componentCQL struct{}

func (componentCQL) QueryCQL(statement, options string) (string, error) {
	cqlQuery(statement, options, beginCall())
	return document()
}

type componentCQLChange struct{}

func (componentCQLChange) ExecuteCQL(statement, options string) (string, error) {
	cqlChangeExecute(statement, options, beginCall())
	return document()
}
