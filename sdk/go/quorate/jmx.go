package quorate

import (
	"encoding/json"
	"fmt"
	"math"
	"reflect"
	"strings"

	"component/quorate/contract"
)

// JMXUnavailable is the code of a Failure after which nodetool may still be able to read the node.
const JMXUnavailable = "jmx-unavailable"

// JMXOptions are the node and the time limit of a call over JMX.
type JMXOptions struct {
	Node      string `json:"node,omitempty"`       // any member or target; empty: this node
	TimeoutMS *int64 `json:"timeout-ms,omitempty"` // made by Limit; nil: one minute for a read
}

// BeanAttribute is one attribute of one bean.
type BeanAttribute struct{ Bean, Attribute string }

// AttributeValue is the result for one attribute.
type AttributeValue struct {
	JSON string // NaN and the infinities are `null`
	Err  error  // a Failure: `no-bean`, `no-attribute`, `jmx-denied`, `withheld` or `jmx`
}

// DecodeAttribute returns the value, or the attribute's error. A null becomes nil, so that NaN
// cannot pass for 0.
func DecodeAttribute[T any](value AttributeValue) (*T, error) {
	return decoded[*T](value.JSON, value.Err)
}

// JMXHost is the contract's interface `jmx`. Options are JSON.
type JMXHost interface {
	ReadAttributes(attributes []BeanAttribute, options string) ([]AttributeValue, error)
	BeanNames(pattern, options string) ([]string, error)
}

// ReadAttributes returns one result for each attribute, in order. The journal keeps them. The
// manifest must list the beans, and wit/world.wit must import `jmx`.
func ReadAttributes(node *Node, attributes []BeanAttribute, options JMXOptions) ([]AttributeValue, error) {
	var names []string
	for _, asked := range attributes {
		names = append(names, asked.Bean, asked.Attribute)
	}
	encoded, err := options.encodeChecked(names...)
	if err != nil {
		return nil, err
	}
	return jmxHost(node.host).ReadAttributes(attributes, encoded)
}

// ReadAttribute reads one attribute on the current node, and decodes it like DecodeAttribute.
func ReadAttribute[T any](node *Node, bean, attribute string) (*T, error) {
	values, err := ReadAttributes(node, []BeanAttribute{{bean, attribute}}, JMXOptions{})
	if err != nil {
		return nil, err
	}
	return DecodeAttribute[T](values[0])
}

// BeanNames returns the sorted names of the listed beans that match a pattern.
func BeanNames(node *Node, pattern string, options JMXOptions) ([]string, error) {
	encoded, err := options.encodeChecked(pattern)
	if err != nil {
		return nil, err
	}
	return jmxHost(node.host).BeanNames(pattern, encoded)
}

// JMXOperation is an operation of one of Cassandra's MBeans, with the members that it takes.
type JMXOperation struct {
	Operation    string `json:"operation"` // its name in the manifest
	Keyspace     string `json:"keyspace,omitempty"`
	Table        string `json:"table,omitempty"`
	Directory    string `json:"directory,omitempty"`
	VerifyTokens *bool  `json:"verify-tokens,omitempty"`
}

// JMXChangeHost is the contract's interface `jmx-change`. Its arguments and its result are JSON.
type JMXChangeHost interface {
	InvokeJMX(operation, options string) (string, error)
}

// InvokeJMX invokes an operation at most once, and decodes its result. After the Failure `lost`, it
// may still be running. The manifest must list it, and wit/world.wit must import `jmx-change`.
func InvokeJMX[T any](node *Node, operation JMXOperation, options JMXOptions) (result T, err error) {
	encoded, err := options.encodeChecked(operation.Keyspace, operation.Table, operation.Directory)
	if err != nil {
		return result, err
	}
	asked, err := json.Marshal(operation)
	if err != nil {
		return result, err
	}
	return decoded[T](jmxChangeHost(node.host).InvokeJMX(string(asked), encoded))
}

// WritableAttribute is a bean's name or pattern, and an attribute that the command may set.
type WritableAttribute = contract.WritableAttribute

// AttributeChange has the values of an attribute that was set. Each is a string, a bool, an int64
// or a float64.
type AttributeChange struct {
	Before any `json:"before"`
	After  any `json:"after"` // Cassandra may spell a text in its own way
}

// JMXWriteHost is the contract's interface `jmx-write`. Its values are those of AttributeChange.
type JMXWriteHost interface {
	SetAttribute(bean, attribute string, value any) (AttributeChange, error)
}

// SetAttribute sets an attribute on the current node at most once, to a string, a bool, an integer
// or a float. The manifest's WritableAttributes must list it, and wit/world.wit must import
// `jmx-write`.
func SetAttribute(node *Node, bean, attribute string, value any) (AttributeChange, error) {
	text, _ := value.(string)
	if err := checkWords([]string{bean, attribute, text}); err != nil {
		return AttributeChange{}, err
	}
	widened, fits := widen(value)
	if !fits {
		const expected = "a string, a bool, an integer that fits an int64, or a finite float"
		message := fmt.Sprintf("cannot set %s: expected %s, got %T(%v)", attribute, expected, value, value)
		return AttributeChange{}, &Failure{Code: "invalid", Message: message}
	}
	return jmxWriteHost(node.host).SetAttribute(bean, attribute, widened)
}

// widen converts a number to an int64 or a float64. It returns false if the value cannot be sent.
func widen(value any) (any, bool) {
	switch value.(type) {
	case string, bool:
		return value, true
	case int, int8, int16, int32, int64:
		return reflect.ValueOf(value).Int(), true
	case uint, uint8, uint16, uint32, uint64:
		number := reflect.ValueOf(value).Uint()
		return int64(number), number <= math.MaxInt64
	case float32, float64:
		number := reflect.ValueOf(value).Float()
		return number, !math.IsNaN(number) && !math.IsInf(number, 0)
	}
	return nil, false
}

// BeanProperty returns the value of a key in a bean's name, or an empty text. As in Java, a quoted
// value keeps its quotes.
func BeanProperty(name, key string) string {
	_, properties, _ := strings.Cut(name, ":")
	start, isQuoted, isEscaped := 0, false, false
	for index, sign := range properties + "," {
		isQuoted = isQuoted != (sign == '"' && !isEscaped)
		isEscaped = isQuoted && sign == '\\' && !isEscaped
		if sign == ',' && !isQuoted {
			if value, found := strings.CutPrefix(properties[start:index], key+"="); found {
				return value
			}
			start = index + 1
		}
	}
	return ""
}

// encodeChecked returns the options as JSON, if they and the call's names can be sent.
func (o JMXOptions) encodeChecked(names ...string) (string, error) {
	if err := checkWords(append(names, o.Node)); err != nil {
		return "", err
	}
	if err := checkMS(o.TimeoutMS); err != nil {
		return "", err
	}
	encoded, err := json.Marshal(o)
	return string(encoded), err
}
