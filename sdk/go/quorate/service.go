package quorate

import (
	"errors"
	"strings"
	"unicode"
)

const (
	defaultService = "service cassandra {verb}"
	serviceVerb    = "{verb}"
	serviceStopMS  = 120_000
)

// ServiceCommand is the value of `--service`: the command line that stops and starts Cassandra. A
// cluster's saved `service` fills it in.
type ServiceCommand struct{ words []string }

// ServiceArgument describes `--service`. A manifest with Programs must list `service`.
func ServiceArgument() Argument {
	help := "Command to control Cassandra; {verb} becomes stop or start"
	return Argument{Name: "service", Kind: "text", Help: help, Default: defaultService, Program: true, Roles: []string{"service"}}
}

// ServiceOf reads `--service`. It fails with the code `usage` if that is no command line with `{verb}`.
func ServiceOf(args Args) (ServiceCommand, error) {
	line := args.Text("service")
	if args["service"] == nil {
		line = defaultService
	}
	words, isComplete := splitWords(line)
	problem := "has an open quote or backslash"
	if isComplete {
		if strings.Contains(strings.Join(words, " "), serviceVerb) {
			return ServiceCommand{words}, nil
		}
		problem = "must contain {verb}, which is replaced by stop or start"
	}
	return ServiceCommand{}, &Failure{Code: "usage", Message: "--service '" + line + "' " + problem}
}

// Argv returns the program and its arguments for a verb.
func (s ServiceCommand) Argv(verb string) []string {
	argv := make([]string, len(s.words))
	for index, word := range s.words {
		argv[index] = strings.ReplaceAll(word, serviceVerb, verb)
	}
	return argv
}

// Check checks that the login can stop and start the service. Call it before a drain.
func (s ServiceCommand) Check(node *Node) error {
	_, err := node.Wait(Condition{Name: "service-controllable"}, nil)
	return err
}

// Stop stops the service, and waits up to two minutes for Cassandra to end. A nodetool inside
// Cassandra's container cannot confirm that, so a timeout is only a warning: give the command the
// gate `new-process`.
func (s ServiceCommand) Stop(node *Node) error {
	if err := s.send(node, "stop"); err != nil {
		return err
	}
	_, err := node.Wait(Condition{Name: "stopped"}, Limit(serviceStopMS))
	var failure *Failure
	if errors.As(err, &failure) && failure.Code == "timed-out" {
		node.Log("warn", "cannot confirm that Cassandra has stopped")
		return nil
	}
	return err
}

// Start starts the service.
func (s ServiceCommand) Start(node *Node) error { return s.send(node, "start") }

func (s ServiceCommand) send(node *Node, verb string) error {
	_, err := node.Shell(s.Argv(verb)...).With(Options{OnLost: "again"}).Check()
	return err
}

// splitWords splits a command line as a shell does, without expanding anything.
func splitWords(line string) (words []string, isComplete bool) {
	var quote rune
	var isInWord, isEscaped bool
	for _, char := range line {
		if quote == 0 && !isEscaped && unicode.IsSpace(char) {
			isInWord = false
			continue
		}
		if !isInWord {
			words, isInWord = append(words, ""), true
		}
		word := &words[len(words)-1]
		switch {
		case isEscaped:
			if quote == '"' && char != '"' && char != '\\' {
				*word += `\`
			}
			*word += string(char)
			isEscaped = false
		case char == '\\' && quote != '\'':
			isEscaped = true
		case quote == 0 && (char == '\'' || char == '"'):
			quote = char
		case quote != 0 && char == quote:
			quote = 0
		default:
			*word += string(char)
		}
	}
	return words, quote == 0 && !isEscaped
}
