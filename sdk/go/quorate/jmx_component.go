//go:build wasip1

package quorate

// The canonical ABI of the interfaces `jmx`, `jmx-change` and `jmx-write`. Each has a type of its
// own, for the reason given in interfaces_component.go.

import (
	"math"
	"unsafe"
)

//go:wasmimport quorate:plugin/jmx@0.1.0 read
func jmxRead(attributes, count uint32, options string, result unsafe.Pointer)

//go:wasmimport quorate:plugin/jmx@0.1.0 names
func jmxNames(pattern, options string, result unsafe.Pointer)

func jmxHost(Host) JMXHost { return componentJMX{} }

type componentJMX struct{}

func (componentJMX) ReadAttributes(attributes []BeanAttribute, options string) ([]AttributeValue, error) {
	list := passList(attributes, func(asked BeanAttribute) []uint32 {
		return append(passText(asked.Bean), passText(asked.Attribute)...)
	})
	jmxRead(list[0], list[1], options, beginCall())
	return recordResult(func(values fields) []AttributeValue { return elements(values, 7, attributeValue) })
}

func attributeValue(variant fields) AttributeValue {
	if variant.tag() != 0 {
		return AttributeValue{Err: &Failure{Code: variant[1:].text(), Message: variant[3:].text()}}
	}
	return AttributeValue{JSON: variant[1:].text()}
}

func (componentJMX) BeanNames(pattern, options string) ([]string, error) {
	jmxNames(pattern, options, beginCall())
	return recordResult(fields.texts)
}

//go:wasmimport quorate:plugin/jmx-change@0.1.0 invoke
func jmxChangeInvoke(operation, options string, result unsafe.Pointer)

func jmxChangeHost(Host) JMXChangeHost { return componentJMXChange{} }

type componentJMXChange struct{}

func (componentJMXChange) InvokeJMX(operation, options string) (string, error) {
	jmxChangeInvoke(operation, options, beginCall())
	return document()
}

// The cases of the variant `attribute-value`.
const (
	attributeText = iota
	attributeBoolean
	attributeInteger
	attributeNumber
)

// All cases share the parameter payload. Only a text has a length.
//
//go:wasmimport quorate:plugin/jmx-write@0.1.0 set
func jmxWriteSet(bean, attribute string, tag uint32, payload uint64, length uint32, result unsafe.Pointer)

func jmxWriteHost(Host) JMXWriteHost { return componentJMXWrite{} }

type componentJMXWrite struct{}

func (componentJMXWrite) SetAttribute(bean, attribute string, value any) (AttributeChange, error) {
	tag, payload, length := passWritable(value)
	jmxWriteSet(bean, attribute, tag, payload, length, beginCall())
	defer endCall()
	passed = nil
	// The numbers align the result's value and each variant's payload to two words.
	words := resultFields()
	if words.tag() != 0 {
		return AttributeChange{}, failureAt(2)
	}
	return AttributeChange{Before: writableValue(words[2:]), After: writableValue(words[6:])}, nil
}

func passWritable(value any) (tag uint32, payload uint64, length uint32) {
	switch value := value.(type) {
	case string:
		text := passText(value)
		return attributeText, uint64(text[0]), text[1]
	case bool:
		if value {
			payload = 1
		}
		return attributeBoolean, payload, 0
	case int64:
		return attributeInteger, uint64(value), 0
	}
	return attributeNumber, math.Float64bits(value.(float64)), 0
}

func writableValue(variant fields) any {
	payload := variant[2:]
	bits := uint64(payload[0]) | uint64(payload[1])<<32
	switch variant.tag() {
	case attributeText:
		return payload.text()
	case attributeBoolean:
		return payload.tag() != 0
	case attributeInteger:
		return int64(bits)
	}
	return math.Float64frombits(bits)
}
