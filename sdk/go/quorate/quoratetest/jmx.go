package quoratetest

import (
	"encoding/json"
	"strings"

	"component/quorate"
)

// Scripted answers these calls with the Value of their Reply, or with its Err:
//
//	jmx read BEAN ATTRIBUTE BEAN ATTRIBUTE  []any, with a value or an error for each attribute
//	jmx names PATTERN                       []string
//	jmx invoke NAME KEYSPACE TABLE PATH     the result; absent members are left out
//	jmx set BEAN ATTRIBUTE VALUE            quorate.AttributeChange; a text has no quotes in the call
//
// All end in ` on KEY` if the options name a node. Unless a `jmx` call is next in the script, they
// fail with `jmx-unavailable`.

func (s *Scripted) nextJMX(call, options string) Reply {
	s.test.Helper()
	if len(s.script) == 0 || !strings.HasPrefix(s.script[0].Call, "jmx ") {
		return Reply{Err: &quorate.Failure{Code: quorate.JMXUnavailable, Message: "`" + call + "` is not scripted"}}
	}
	var read quorate.JMXOptions
	s.decode(options, &read)
	if read.Node != "" {
		call += " on " + read.Node
	}
	return s.next(call)
}

// ReadAttributes is a call of [quorate.JMXHost], as is BeanNames.
func (s *Scripted) ReadAttributes(attributes []quorate.BeanAttribute, options string) ([]quorate.AttributeValue, error) {
	call := "jmx read"
	for _, asked := range attributes {
		call += " " + asked.Bean + " " + asked.Attribute
	}
	reply := s.nextJMX(call, options)
	if reply.Err != nil {
		return nil, reply.Err
	}
	values, _ := reply.Value.([]any)
	if len(values) != len(attributes) {
		s.test.Fatalf("`%s` needs a []any with a value for each attribute", call)
	}
	results := make([]quorate.AttributeValue, len(values))
	for index, value := range values {
		if err, isError := value.(error); isError {
			results[index].Err = err
		} else {
			results[index].JSON = s.encode(value)
		}
	}
	return results, nil
}

func (s *Scripted) BeanNames(pattern, options string) (names []string, err error) {
	reply := s.nextJMX("jmx names "+pattern, options)
	s.decode(s.encode(reply.Value), &names)
	return names, reply.Err
}

// InvokeJMX implements [quorate.JMXChangeHost].
func (s *Scripted) InvokeJMX(operation, options string) (string, error) {
	var asked quorate.JMXOperation
	s.decode(operation, &asked)
	call := "jmx invoke"
	for _, word := range []string{asked.Operation, asked.Keyspace, asked.Table, asked.Directory} {
		if word != "" {
			call += " " + word
		}
	}
	reply := s.nextJMX(call, options)
	return s.encode(reply.Value), reply.Err
}

// SetAttribute implements [quorate.JMXWriteHost].
func (s *Scripted) SetAttribute(bean, attribute string, value any) (quorate.AttributeChange, error) {
	shown, isText := value.(string)
	if !isText {
		shown = s.encode(value)
	}
	reply := s.nextJMX("jmx set "+bean+" "+attribute+" "+shown, "{}")
	if reply.Err != nil {
		return quorate.AttributeChange{}, reply.Err
	}
	change, isTyped := reply.Value.(quorate.AttributeChange)
	if !isTyped {
		change, _ = quorate.Convert[quorate.AttributeChange](reply.Value)
	}
	return quorate.AttributeChange{Before: s.writableValue(change.Before), After: s.writableValue(change.After)}, nil
}

// writableValue gives a value of a reply the type that the real host returns.
func (s *Scripted) writableValue(value any) any {
	switch value.(type) {
	case string, bool, float64:
		return value
	}
	number := json.Number(s.encode(value))
	if whole, err := number.Int64(); err == nil {
		return whole
	}
	fraction, err := number.Float64()
	if err != nil {
		s.test.Fatalf("`jmx set` needs a quorate.AttributeChange of strings, bools or numbers, got %s", number)
	}
	return fraction
}
