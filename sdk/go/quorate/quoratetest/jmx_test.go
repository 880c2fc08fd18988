package quoratetest

import (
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
