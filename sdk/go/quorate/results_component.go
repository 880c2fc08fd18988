//go:build wasip1

package quorate

// The canonical ABI of the interface `results`. It has a type of its own, for the reason given in
// interfaces_component.go.

import "unsafe"

//go:wasmimport quorate:plugin/results@0.1.0 targets
func resultsTargets(result unsafe.Pointer)

//go:wasmimport quorate:plugin/results@0.1.0 set-value
func resultsSetValue(text string, result unsafe.Pointer)

//go:wasmimport quorate:plugin/results@0.1.0 values
func resultsValues(stage string, result unsafe.Pointer)

//go:wasmimport quorate:plugin/results@0.1.0 value-of
func resultsValueOf(stage, key string, result unsafe.Pointer)

//go:wasmimport quorate:plugin/results@0.1.0 print
func resultsPrint(text string, result unsafe.Pointer)

//go:wasmimport quorate:plugin/results@0.1.0 print-table
func resultsPrintTable(columns, columnCount, rows, rowCount uint32, result unsafe.Pointer)

//go:wasmimport quorate:plugin/results@0.1.0 add-finding
func resultsAddFinding(text string, result unsafe.Pointer)

func resultsHost(Host) ResultsHost { return componentResults{} }

type componentResults struct{}

func (componentResults) JobTargets() []string {
	resultsTargets(beginCall())
	defer endCall()
	return resultFields().texts()
}

func (componentResults) SetValue(text string) error {
	resultsSetValue(text, beginCall())
	return recordError()
}

func (componentResults) StageValues(stage string) ([]NodeValue, error) {
	resultsValues(stage, beginCall())
	return recordResult(func(values fields) []NodeValue { return elements(values, 6, nodeValue) })
}

func (componentResults) ValueOf(stage, key string) (NodeValue, error) {
	resultsValueOf(stage, key, beginCall())
	return recordResult(nodeValue)
}

func nodeValue(record fields) NodeValue {
	status := [...]string{"done", "skipped", "failed", "not-selected"}[record[2:].tag()]
	return NodeValue{Node: record.text(), Status: status, JSON: optional(record[3:], fields.text)}
}

func (componentResults) PrintText(text string) error {
	resultsPrint(text, beginCall())
	return recordError()
}

func (componentResults) PrintTable(columns []string, rows [][]string) error {
	head, body := passTexts(columns), passList(rows, passTexts)
	resultsPrintTable(head[0], head[1], body[0], body[1], beginCall())
	return recordError()
}

func (componentResults) AddFinding(text string) error {
	resultsAddFinding(text, beginCall())
	return recordError()
}
