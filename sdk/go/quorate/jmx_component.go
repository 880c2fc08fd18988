//go:build wasip1

package quorate

// The canonical ABI of the interfaces `jmx` and `jmx-change`. Each has a type of its own, for the
// reason given in interfaces_component.go.

import "unsafe"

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
