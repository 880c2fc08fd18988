package quoratetest

import (
	"encoding/json"
	"math"
	"testing"

	"component/quorate"
)

func TestAttributeIsValueNullOrError(t *testing.T) {
	var missing error = &quorate.Failure{Code: "no-bean"}
	reply := func(value any) Reply { return Reply{Call: "jmx read d:k=a V", Value: []any{value}} }
	names := Reply{Call: "jmx names d:* on n2", Value: []string{"d:k=a"}}
	node := nodeOn(Script(t, names, reply(int64(1<<63-1)), reply(nil), reply(missing)))
	bean := must(quorate.BeanNames(node, "d:*", quorate.JMXOptions{Node: "n2"}))[0]
	assertEqual(t, *must(quorate.ReadAttribute[int64](node, bean, "V")), int64(1<<63-1))
	assertEqual(t, must(quorate.ReadAttribute[float64](node, bean, "V")) == nil, true)
	_, err := quorate.ReadAttribute[int64](node, bean, "V")
	assertEqual(t, err, missing)
}

func TestUnscriptedReadIsUnavailable(t *testing.T) {
	_, err := quorate.ReadAttribute[int64](nodeOn(Script(t)), "d:k=a", "V")
	assertEqual(t, err.(*quorate.Failure).Code, quorate.JMXUnavailable)
}

func TestFindsPropertiesBesideQuotedCommas(t *testing.T) {
	name := `d:name="a\",scope=b\\",key=c`
	assertEqual(t, quorate.BeanProperty(name, "key"), "c")
	assertEqual(t, quorate.BeanProperty(name, "scope"), "")
}

func TestOperationReturnsItsResult(t *testing.T) {
	node := nodeOn(Script(t, Reply{Call: "jmx invoke bulk-load /k/t on n2"}))
	load := quorate.JMXOperation{Operation: "bulk-load", Directory: "/k/t"}
	assertEqual(t, must(quorate.InvokeJMX[any](node, load, quorate.JMXOptions{Node: "n2"})) == nil, true)
}

func TestSetReturnsBothValues(t *testing.T) {
	for shown, value := range map[string]any{"a b": "a b", "true": true, "-5": int8(-5), "5": uint(5), "0.5": float32(0.5)} {
		for _, reply := range []any{quorate.AttributeChange{Before: 1, After: 2.0}, json.RawMessage(`{"before":1,"after":2.0}`)} {
			node := nodeOn(Script(t, Reply{Call: "jmx set d:k=a V " + shown, Value: reply}))
			change := must(quorate.SetAttribute(node, "d:k=a", "V", value))
			assertEqual(t, change, quorate.AttributeChange{Before: int64(1), After: 2.0})
		}
	}
}

func TestSetChecksItsValueBeforeTheCall(t *testing.T) {
	code := func(value any) string {
		_, err := quorate.SetAttribute(nodeOn(Script(t)), "d:k=a", "V", value)
		return err.(*quorate.Failure).Code
	}
	assertEqual(t, code(1), quorate.JMXUnavailable)
	for _, value := range []any{nil, []int{1}, "\xff", uint64(1 << 63), math.NaN(), math.Inf(1)} {
		assertEqual(t, code(value), "invalid")
	}
}
