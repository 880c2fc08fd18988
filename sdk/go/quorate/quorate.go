// Package quorate writes commands and strategies for quorate in Go.
//
// A command is a function that gets a node, asks for one action after another, looks at what came
// back and decides. A strategy is a function from the targets of a job to groups of them. Neither
// reaches anything that the host doesn't hand it: no files, no network, no clock but the job's.
//
// All times are whole milliseconds. Limit makes a limit, and nil is none: one of 0 is over at once
// for a wait, and `invalid` for an action. An error of another type than *Failure and a panic end a
// run as well, with the code `exception`.
//
// Whatever people are told (summaries, messages, lines) is shown as text, which is UTF-8. The words
// of an action have to be UTF-8 themselves: others are a *Failure with the code `invalid`, and
// nothing runs.
package quorate

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"component/quorate/contract"
)

// Outcome is how a run ended well: made by Done and Skipped.
type Outcome struct {
	Status  string `json:"status"`
	Summary string `json:"summary"`
}

// Done says that the command did its work; what it did, in a few words.
func Done(summary string) (Outcome, error) { return Outcome{"done", told(summary)}, nil }

// Skipped says that there was nothing to do on this node; the reason.
func Skipped(reason string) (Outcome, error) { return Outcome{"skipped", told(reason)}, nil }

// Failure is a run that failed, or an action that didn't come about.
type Failure struct {
	Code    string // a short word for programs: `exit`, `usage`, …
	Message string // for people
	Extra   Extra
}

// StaysOut is the code of a Failure that leaves the node without some of its data. The node then
// counts as unavailable until its command has run again.
const StaysOut = "stays-out"

// NotInRing is the State of a new host that has not begun to join, and of a node that has left.
const NotInRing = "--"

// NodetoolCall expands to the job's nodetool command, as the last argument of a script.
const NodetoolCall = "{quorate:nodetool}"

// Extra is what belongs to a failure that the host tells: the end of what an action had printed,
// and after how long the host gave up, where it did.
type Extra struct {
	TimeoutMS *int64 `json:"timeout-ms,omitempty"`
	Stdout    string `json:"stdout,omitempty"`
	Stderr    string `json:"stderr,omitempty"`
	Gate      string `json:"gate,omitempty"` // the failing health check, if a wait timed out

	// In a command's own failure: the step that helps, such as contract.RemedyNewJob.
	Remedy string `json:"remedy,omitempty"`
	// The name of the argument at fault and, if it is repeated, the value.
	Argument string `json:"argument,omitempty"`
	Value    string `json:"value,omitempty"`
}

func (f *Failure) Error() string { return f.Message }

// NodeFacts are a node as the cluster shows it.
type NodeFacts struct {
	Key        string `json:"key"`
	HostID     string `json:"host-id"`
	Address    string `json:"address"`
	DataCenter string `json:"data-center"`
	Rack       string `json:"rack"`
	State      string `json:"state"`   // as `nodetool status` prints it: `UN`, `DN`, …
	Version    string `json:"version"` // Cassandra's release; empty where it isn't known

	Live *LiveFacts `json:"live,omitempty"` // set only by Node.Refresh
}

// LiveFacts are the node's own report. A zero value means that the node did not report it.
type LiveFacts struct {
	Generation uint64 `json:"generation"` // about when Cassandra started, in seconds since 1970
	Serving    *bool  `json:"serving"`    // whether the node accepts CQL clients
	Mode       string `json:"mode"`       // from `nodetool netstats`: `NORMAL`
	Boot       string `json:"boot"`       // identifies the current boot of the machine
}

// IsUp tells whether gossip shows the node up, whatever it does in the ring.
func (f NodeFacts) IsUp() bool { return strings.HasPrefix(f.State, "U") }

// Context is what a run is told beside its node.
type Context struct {
	Job       string `json:"job"`
	Stage     string `json:"stage"`
	Attempt   int    `json:"attempt"` // 1 for the first on this node
	Cluster   string `json:"cluster"`
	TimeoutMS *int64 `json:"timeout-ms"` // the node's time limit, where there is one
	LeftOut   int    `json:"left-out"`   // the number of targets that take no part in this stage

	// The keys of the new hosts that were not in the ring when the job was created.
	NewHosts []string `json:"new-hosts"`
	// The node's position among the stage's targets, from 0, and their number.
	TargetIndex int `json:"target-index"`
	TargetCount int `json:"target-count"`
	// When the job was created, in milliseconds since 1970.
	CreatedMS int64 `json:"created-ms"`
	// The keys of all targets of the job, in a stage with `once`. Other runs call Results.Targets.
	Targets []string `json:"targets"`
	// Set if the command runs as a health check of another job.
	HealthCheck *contract.HealthCheckContext `json:"health-check"`
}

// Options are what belongs to an action beside its program.
type Options struct {
	Env         map[string]string `json:"env,omitempty"`         // added to its environment
	TimeoutMS   *int64            `json:"timeout-ms,omitempty"`  // made by Limit; nil is no limit of its own
	OnLost      string            `json:"on-lost,omitempty"`     // `fail` where nothing is said; `again`, `expected`
	Interpreter string            `json:"interpreter,omitempty"` // runs a script in place of what its first line says
	Internal    bool              `json:"internal,omitempty"`    // its output is for the command, and shown to nobody
	Stdin       []byte            `json:"-"`

	// Handles of secret arguments, whose values become variables or the first line of standard
	// input. They need the permission `remote-secrets`.
	SecretEnv   map[string]string `json:"secret-env,omitempty"`
	SecretStdin string            `json:"secret-stdin,omitempty"`
}

// Output is what is kept of a stream. The whole of it is on the operator's disk.
type Output struct {
	Head       []byte
	Tail       []byte // the last bytes, where the stream was longer than the head
	TotalBytes uint64
}

// IsTruncated tells whether bytes between head and tail are left out.
func (o Output) IsTruncated() bool { return o.TotalBytes > uint64(len(o.Head)+len(o.Tail)) }

// Text is all of it as text. Where its middle is left out that is a *Failure with the code
// `truncated`: half a list mustn't pass for a whole one. Head and Tail are there all the same.
func (o Output) Text() (string, error) {
	if o.IsTruncated() {
		message := fmt.Sprintf("output is too long to read in full (%d bytes)", o.TotalBytes)
		return "", &Failure{Code: "truncated", Message: message}
	}
	return told(string(o.Head) + string(o.Tail)), nil
}

// LastLine is what was written last, in one line.
func (o Output) LastLine() string {
	if o.IsTruncated() && len(o.Tail) > 0 {
		return lastLine(string(o.Tail))
	}
	return lastLine(string(o.Head) + string(o.Tail))
}

func isStackFrame(line string) bool {
	line = strings.TrimSpace(line)
	return strings.HasPrefix(line, "at ") && strings.HasSuffix(line, ")") ||
		strings.HasPrefix(line, "... ") && strings.HasSuffix(line, " more")
}

// lastLine is the last line that isn't blank, without control characters, of 200 characters at most.
// systemd's closing "See … for details." is ignored if another line comes before it, and so are the
// frames of a Java stack trace.
func lastLine(text string) string {
	lines := slices.DeleteFunc(strings.Split(told(text), "\n"), func(line string) bool {
		return strings.TrimSpace(line) == ""
	})
	if len(lines) == 0 {
		return ""
	}
	if others := slices.DeleteFunc(slices.Clone(lines), isStackFrame); len(others) > 0 {
		lines = others
	}
	last := strings.TrimSpace(lines[len(lines)-1])
	if len(lines) > 1 && strings.HasPrefix(last, "See ") && strings.HasSuffix(last, " for details.") {
		lines = lines[:len(lines)-1]
	}
	line := []rune(strings.Map(func(r rune) rune {
		if r < ' ' || 0x7f <= r && r <= 0x9f {
			return -1
		}
		return r
	}, strings.TrimSpace(lines[len(lines)-1])))
	return string(line[:min(len(line), 200)])
}

// Finished is an action that ran to its end, well or not.
type Finished struct {
	Code   int // its exit status
	Signal int // what ended it, else 0
	Stdout Output
	Stderr Output
}

// Succeeded tells whether it ended with status 0.
func (f Finished) Succeeded() bool { return f.Code == 0 && f.Signal == 0 }

func (f Finished) String() string {
	end := fmt.Sprintf("exit status %d", f.Code)
	if f.Signal != 0 {
		end = fmt.Sprintf("signal %d", f.Signal)
	}
	if line := f.Stderr.LastLine(); line != "" {
		end += ": " + line
	}
	return end
}

// Host is what a component can ask for. Options, facts and conditions are the contract's JSON;
// errors are a *Failure.
type Host interface {
	Line(level, text string)
	Progress(text string, done, total uint64)
	Sleep(durationMS int64)
	Now() int64
	Random() uint64
	Topology() (string, error)
	Refresh(key string) (string, error)
	Wait(condition string, timeoutMS *int64) (string, error)
	Nodetool(args []string, options string) (Finished, error)
	Shell(argv []string, stdin []byte, options string) (Finished, error)
	Script(text []byte, args []string, stdin []byte, options string) (Finished, error)
}

// Call is an action. Nothing runs before Check or Finish, and a run that never asks for one of them
// fails at its end.
type Call struct {
	title   string
	options Options
	act     func(options string, stdin []byte) (Finished, error)
	node    *Node
	id      int // the same for what With makes of it
}

// With replaces the action's options.
func (c Call) With(options Options) Call {
	c.options = options
	return c
}

// Titled sets the name that errors use instead of the command line.
func (c Call) Titled(title string) Call {
	c.title = title
	return c
}

// Finish runs it to its end, whatever its exit. An error: it can't be known how it ended.
func (c Call) Finish() (Finished, error) {
	c.node.waiting = slices.DeleteFunc(c.node.waiting, func(one Call) bool { return one.id == c.id })
	options, err := c.options.document()
	if err != nil {
		return Finished{}, because(c.title, err)
	}
	finished, err := c.act(options, c.options.Stdin)
	return finished, because(c.title, err)
}

// Check runs it to its end, which must be exit status 0: else an error with the code `exit`.
func (c Call) Check() (Finished, error) {
	finished, err := c.Finish()
	if err == nil && !finished.Succeeded() {
		err = &Failure{Code: "exit", Message: fmt.Sprintf("%s: %s", c.title, finished)}
	}
	return finished, err
}

// Node is the node that a command runs on, and through it everything that the host does for it.
type Node struct {
	NodeFacts // as they were when the run began
	Context   Context
	host      Host
	waiting   []Call // made and not run
	made      int
	notes     []ResultNote
}

// NewNode makes a node; commands get theirs ready-made.
func NewNode(host Host, facts NodeFacts, context Context) *Node {
	return &Node{NodeFacts: facts, Context: context, host: host}
}

// checkCalls fails where an action was made and never run: a run mustn't tell that it did its work.
func (n *Node) checkCalls() error {
	for _, call := range n.waiting {
		return &Failure{Code: "exception", Message: call.title + " was never run: add .Check()"}
	}
	return nil
}

func (n *Node) call(title string, act func(options string, stdin []byte) (Finished, error)) Call {
	n.made++
	call := Call{title: title, act: act, node: n, id: n.made}
	n.waiting = append(n.waiting, call)
	return call
}

// Log writes a line for the person who watches: `debug`, `info`, `warn` or `error`. `warning` is
// `warn`, and another level `info`.
func (n *Node) Log(level, text string) { n.host.Line(knownLevel(level), told(text)) }

// Progress says what this node does now, in a short phrase.
func (n *Node) Progress(text string) { n.ProgressOf(text, 0, 0) }

// ProgressOf says besides how far it is, in whatever unit. A total of 0: that isn't known.
func (n *Node) ProgressOf(text string, done, total int) {
	if done < 0 || total < 0 {
		done, total = 0, 0
	}
	n.host.Progress(told(text), uint64(done), uint64(total))
}

// Sleep costs nothing and survives a crash of the host; time.Sleep ends the run, and so does a
// negative time.
func (n *Node) Sleep(durationMS int64) {
	if err := checkMS(&durationMS); err != nil {
		panic(err)
	}
	n.host.Sleep(durationMS)
}

// Now gives milliseconds since 1970, the same when a run is repeated; time.Now stands still.
func (n *Node) Now() int64 { return n.host.Now() }

// Random gives any number, the same when a run is repeated.
func (n *Node) Random() uint64 { return n.host.Random() }

// Topology gives every node of the cluster, in ring order.
func (n *Node) Topology() ([]NodeFacts, error) {
	var read struct {
		Nodes []NodeFacts `json:"nodes"`
	}
	text, err := n.host.Topology()
	return read.Nodes, because("topology", parse(text, err, &read))
}

// Refresh gives this node's facts, read anew.
func (n *Node) Refresh() (facts NodeFacts, err error) {
	text, err := n.host.Refresh(n.Key)
	return facts, because("refresh", parse(text, err, &facts))
}

// WaitHealthy waits until every gate of the node holds, and gives the node as it is then; an error
// with the code `timed-out` where the limit passes: Limit(600_000), or that of an argument as
// Args.DurationMS gives it. nil is no limit.
func (n *Node) WaitHealthy(timeoutMS *int64) (NodeFacts, error) {
	return n.Wait(Condition{Name: "healthy"}, timeoutMS)
}

// Condition is one of the contract's conditions: Condition{Name: "mode", Is: "NORMAL"}.
type Condition struct {
	Name  string `json:"condition"`
	Is    string `json:"is,omitempty"`    // of `state`, `mode` and `version`
	Below uint64 `json:"below,omitempty"` // of `pending-compactions`
	From  string `json:"from,omitempty"`  // of `boot-changed`
}

// Wait is WaitHealthy for any condition.
func (n *Node) Wait(condition Condition, timeoutMS *int64) (NodeFacts, error) {
	var read struct {
		Node NodeFacts `json:"node"`
	}
	if err := checkMS(timeoutMS); err != nil {
		return read.Node, err
	}
	document, _ := json.Marshal(condition) // texts and a number, which JSON always has
	text, err := n.host.Wait(string(document), timeoutMS)
	err = because("waiting until "+condition.Name, parse(text, err, &read))
	return read.Node, err
}

// Nodetool is nodetool with these arguments; the host adds path, host, port and credentials.
func (n *Node) Nodetool(args ...string) Call {
	return n.call("nodetool "+strings.Join(args, " "), func(options string, stdin []byte) (Finished, error) {
		if len(stdin) > 0 {
			return Finished{}, &Failure{Code: "invalid", Message: "nodetool does not accept standard input"}
		}
		if err := checkWords(args); err != nil {
			return Finished{}, err
		}
		return n.host.Nodetool(args, options)
	})
}

// Shell is a program with its arguments; no shell splits or expands them.
func (n *Node) Shell(argv ...string) Call {
	return n.call(strings.Join(argv, " "), func(options string, stdin []byte) (Finished, error) {
		if err := checkWords(argv); err != nil {
			return Finished{}, err
		}
		return n.host.Shell(argv, stdin, options)
	})
}

// Script is a script of the command's own text; its first line says what runs it, else `sh`.
func (n *Node) Script(text string, args ...string) Call {
	return n.call("script", func(options string, stdin []byte) (Finished, error) {
		if err := checkWords(args); err != nil {
			return Finished{}, err
		}
		return n.host.Script([]byte(text), args, stdin, options)
	})
}

func parse(text string, err error, into any) error {
	if err != nil {
		return err
	}
	return json.Unmarshal([]byte(text), into)
}

func because(what string, err error) error {
	var failure *Failure
	if errors.As(err, &failure) {
		return &Failure{failure.Code, what + ": " + failure.Message, failure.Extra}
	}
	return err
}
