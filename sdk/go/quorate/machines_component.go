//go:build wasip1

package quorate

// The canonical ABI of the interface `machines`. It has a type of its own, for the reason given in
// interfaces_component.go.

import "unsafe"

//go:wasmimport quorate:plugin/machines@0.1.0 create
func machinesCreate(result unsafe.Pointer)

//go:wasmimport quorate:plugin/machines@0.1.0 find
func machinesFind(key string, result unsafe.Pointer)

//go:wasmimport quorate:plugin/machines@0.1.0 stop
func machinesStop(key string, result unsafe.Pointer)

//go:wasmimport quorate:plugin/machines@0.1.0 delete
func machinesDelete(key string, result unsafe.Pointer)

func machinesHost(Host) MachinesHost { return componentMachines{} }

type componentMachines struct{}

func (componentMachines) CreateMachine() (string, error) {
	machinesCreate(beginCall())
	return document()
}

func (componentMachines) FindMachine(key string) (string, error) {
	machinesFind(key, beginCall())
	return document()
}

func (componentMachines) StopMachine(key string) error {
	machinesStop(key, beginCall())
	return emptyResult()
}

func (componentMachines) DeleteMachine(key string) error {
	machinesDelete(key, beginCall())
	return emptyResult()
}
