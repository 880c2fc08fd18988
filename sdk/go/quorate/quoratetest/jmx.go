package quoratetest

import (
	"strings"

	"component/quorate"
)

// Scripted answers these calls with the Value of their Reply, or with its Err:
//
//	jmx read BEAN ATTRIBUTE BEAN ATTRIBUTE  []any, with a value or an error for each attribute
//	jmx names PATTERN                       []string
//	jmx invoke NAME KEYSPACE TABLE PATH     the result; absent members are left out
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
