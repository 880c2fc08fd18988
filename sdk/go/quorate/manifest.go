package quorate

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"component/quorate/contract"
)

// Argument is one argument of a command or a strategy, given as `--NAME`.
type Argument struct {
	Name      string   `json:"name"` // letters, digits, dashes and underscores
	Kind      string   `json:"kind"` // `text`, `integer`, `flag`, `duration` (milliseconds), `file` (its text), `upload`
	Help      string   `json:"help"` // one line for `--help`
	Required  bool     `json:"required,omitempty"`
	Default   string   `json:"default,omitempty"`   // as it would be typed
	Repeated  bool     `json:"repeated,omitempty"`  // may be given more than once
	Trailing  bool     `json:"trailing,omitempty"`  // taken without `--NAME`, with all that follows `--`
	Secret    bool     `json:"secret,omitempty"`    // its text is the handle of a password for CQL
	Conflicts []string `json:"conflicts,omitempty"` // arguments that can't be given beside it
	Program   bool     `json:"program,omitempty"`   // a command line, whose first word Shell may run
	Tunable   bool     `json:"tunable,omitempty"`   // `quorate set` can change it while the job runs: see Tuned
	NewHosts  bool     `json:"new-hosts,omitempty"` // lists hosts that are to join; they become targets

	// A single text that is typed without `--NAME`. A command has at most one.
	Positional bool `json:"positional,omitempty"`

	// Giving it overrides a safety check. On a server, that needs an admin or a second operator.
	NeedsApproval bool `json:"needs-approval,omitempty"`
	// Its meanings to the host, such as contract.ArgumentRoleIdentifier.
	Roles []string `json:"roles,omitempty"`
	// The only values that a text takes.
	Choices []string `json:"choices,omitempty"`
	// The default in the jobs of a server's schedule; `true` for a flag.
	ScheduledDefault string `json:"scheduled-default,omitempty"`
	// ReadingValues are the values with which the command changes nothing.
	ReadingValues []string `json:"reading-values,omitempty"`
	// IrreversibleValues are the values with which the command cannot be undone.
	IrreversibleValues []string `json:"irreversible-values,omitempty"`
	// DrillValues are the values with which the command has the role `drill`.
	DrillValues []string `json:"drill-values,omitempty"`
	// The flag that help shows instead of the name. The name still works, and stays the key.
	ShownAs string `json:"shown-as,omitempty"`
	// Help, completion and forms leave it out. It still works.
	Hidden bool `json:"hidden,omitempty"`
	// A heading below which `--help` only names the flag.
	Heading string `json:"heading,omitempty"`
	// The placeholder for the value in `--help`, such as `DIR`.
	ValueName string `json:"value-name,omitempty"`
}

// Manifest is what a command says of itself.
type Manifest struct {
	Name      string     `json:"name"` // as typed: letters, digits, dashes and underscores
	Version   string     `json:"version"`
	Summary   string     `json:"summary"` // one line for `--help`
	Impact    string     `json:"impact"`  // what it does to its node: `none`, `load` (slower), `down`
	Arguments []Argument `json:"arguments,omitempty"`
	Strategy  string     `json:"strategy,omitempty"` // used where none is given
	// Clusters, and data centers, run at the same time where nothing is said.
	ClusterParallel bool     `json:"cluster-parallel,omitempty"`
	DCParallel      bool     `json:"dc-parallel,omitempty"`
	Gates           []string `json:"gates,omitempty"`    // conditions beyond the host's own before a node counts as back
	Programs        []string `json:"programs,omitempty"` // what Shell may run; none: any
	MinimumHost     string   `json:"minimum-host,omitempty"`
	// Names of the stages that may have less than the impact.
	LighterStages []string `json:"lighter-stages,omitempty"`
	// DryRunStages names the stages that change nothing, so that a dry run may run them.
	DryRunStages []string `json:"dry-run-stages,omitempty"`
	// Environment variables that it sets for its Programs.
	Variables []string `json:"variables,omitempty"`
	// `create` or `delete`, if the command creates or deletes a whole cluster.
	ClusterChange string `json:"cluster-change,omitempty"`
	// The command imports CQL, but can work without it.
	OptionalCQL bool `json:"optional-cql,omitempty"`
	// If new hosts are listed, the job runs on them alone and reads no ring.
	OptionalRing bool `json:"optional-ring,omitempty"`
	// Standard output has only the answer: the output of remote commands, then the report.
	Report bool `json:"report,omitempty"`
	// The permissions that it needs besides its imports, such as `report-repairs`.
	Permissions []string `json:"permissions,omitempty"`
	// The only commands that it gives to nodetool. Empty: any command.
	NodetoolCommands []string `json:"nodetool-commands,omitempty"`
	// The only tables that it reads, and changes: `KEYSPACE` or `KEYSPACE.TABLE`. Both empty: any.
	Tables         []string `json:"tables,omitempty"`
	WritableTables []string `json:"writable-tables,omitempty"`
	// The only directories in which it reads, and writes, files. Both empty: any.
	Directories         []string `json:"directories,omitempty"`
	WritableDirectories []string `json:"writable-directories,omitempty"`
	// The names and patterns of the MBeans that it reads. Empty: metrics, memory and collectors.
	Beans []string `json:"beans,omitempty"`
	// The names of the operations that it gives to InvokeJMX.
	JMXOperations []string `json:"jmx-operations,omitempty"`
	// The attributes that SetAttribute may set.
	WritableAttributes []WritableAttribute `json:"writable-attributes,omitempty"`
	// The keys of cassandra.yaml that EditSettings may change.
	Settings []string `json:"settings,omitempty"`
	// The keys of cassandra.yaml that SaveSettings may save.
	SavedSettings []string `json:"saved-settings,omitempty"`
	// The command's roles. Give an empty list for none: with nil, the host infers roles from names.
	Roles []string `json:"roles,omitzero"`
	// The stage that self-healing passes to `--yes-through`.
	HealThrough string `json:"heal-through,omitempty"`
	// The group, examples and hints of the command in the host's help.
	Help contract.CommandHelp `json:"help,omitzero"`
	// The reason why `--canary` does not fit the command.
	NoCanary string `json:"no-canary,omitempty"`
	// Plan gives the stages; nil is one stage over all targets.
	Plan func(Args, PlanContext) ([]Stage, error) `json:"-"`
}

// Stage is one pass over nodes, as the contract writes it: Stage{"name": "fetch", "impact": "none"}.
// With the function Stages, the compiler checks the members.
type Stage map[string]any

// RingChange is the value of a Stage's member "change". The host starts one run at a time, and only
// while the change is safe.
type RingChange struct {
	Kind            string   `json:"kind"`                        // `join`, `replace`, `leave`, `remove`, `assassinate`, `stop`
	Dead            string   `json:"dead,omitempty"`              // the key of the replaced or removed node
	AlsoDead        []string `json:"also-dead,omitempty"`         // other dead nodes, which do not hold it
	AcceptLoss      []string `json:"accept-loss,omitempty"`       // keyspaces that may lose ranges
	AllowRackChange bool     `json:"allow-rack-change,omitempty"` // it may add or remove a rack
	WholeDataCenter bool     `json:"whole-data-center,omitempty"` // it adds or removes data centers
	StallMS         *int64   `json:"stall-ms,omitempty"`          // a stall is this long without a streamed byte
}

// PlanContext is what a plan knows. It is empty in the first call, which checks the arguments.
type PlanContext struct {
	Cluster string      `json:"cluster"`
	Nodes   []NodeFacts `json:"nodes"`
	Targets []string    `json:"targets"` // keys

	// The keys of the new hosts that were not in the ring when the job was created.
	NewHosts []string `json:"new-hosts"`
	// The `replication` map of each keyspace that has replicas.
	Replication map[string]map[string]string `json:"replication"`
	// The plan is for the checks of a dry run. Only a command with DryRunStages gets this call.
	DryRun bool `json:"dry-run"`
}

// StrategyManifest is what a strategy says of itself.
type StrategyManifest struct {
	Name        string     `json:"name"`
	Version     string     `json:"version"`
	Summary     string     `json:"summary"`
	Arguments   []Argument `json:"arguments,omitempty"`
	Dynamic     bool       `json:"dynamic,omitempty"` // asked again whenever a node is confirmed
	MinimumHost string     `json:"minimum-host,omitempty"`
	Needs       []string   `json:"needs,omitempty"` // the facts to read: `seeds`, `load`
}

// Args are arguments by name. One that wasn't given and has no default is the zero value, and
// `args[name] == nil` tells it from one that was.
//
// The host has checked the values against the manifest: a name that it doesn't have and another type
// mean that manifest and code disagree, and end the run with the code `usage`.
type Args map[string]any

// Text gives a text, or a file's text.
func (a Args) Text(name string) string { return read(a, name, "text", as[string]) }

// Texts gives every text of a repeated argument.
func (a Args) Texts(name string) []string { return readAll(a, name, "a list of strings", as[string]) }

// Flag tells whether a flag was given.
func (a Args) Flag(name string) bool { return read(a, name, "a flag", as[bool]) }

// Integer gives a whole number.
func (a Args) Integer(name string) int64 { return read(a, name, "an integer", integer) }

// Integers gives every whole number of a repeated argument.
func (a Args) Integers(name string) []int64 {
	return readAll(a, name, "a list of integers", integer)
}

// DurationMS gives a duration in milliseconds, and nil where none was given: so it can be passed on
// as a limit. `*args.DurationMS("pause")` is the number, where the argument is required or has a
// default.
func (a Args) DurationMS(name string) *int64 {
	return read(a, name, "a duration", func(value any) (*int64, bool) {
		time, ok := duration(value)
		return &time, ok
	})
}

// DurationsMS gives every duration of a repeated argument, in milliseconds.
func (a Args) DurationsMS(name string) []int64 {
	return readAll(a, name, "a list of durations", duration)
}

func as[T any](value any) (T, bool) {
	one, ok := value.(T)
	return one, ok
}

// integer reads what the host gives, and what a test's author writes.
func integer(value any) (int64, bool) {
	switch value := value.(type) {
	case json.Number:
		whole, err := value.Int64()
		return whole, err == nil
	case int:
		return int64(value), true
	case int64:
		return value, true
	}
	return 0, false
}

func duration(value any) (int64, bool) {
	time, ok := integer(value)
	return time, ok && time >= 0
}

func read[T any](a Args, name, what string, one func(any) (T, bool)) (value T) {
	checkDeclared(name)
	if a[name] == nil {
		return value
	}
	value, ok := one(a[name])
	if !ok {
		panic(misread(name, what))
	}
	return value
}

func readAll[T any](a Args, name, what string, one func(any) (T, bool)) []T {
	return read(a, name, what, func(value any) ([]T, bool) {
		if all, ok := value.([]T); ok {
			return all, true
		}
		values, ok := value.([]any)
		var all []T
		for _, value := range values {
			read, fits := one(value)
			all, ok = append(all, read), ok && fits
		}
		return all, ok
	})
}

// checkDeclared ends the run where the manifest has no such argument. Tests of logic may have no
// manifest: then any name will do.
func checkDeclared(name string) {
	if exported.manifest == nil {
		return
	}
	names := []string{}
	for _, one := range exported.arguments {
		names = append(names, one.Name)
	}
	if !slices.Contains(names, name) {
		has := cmp.Or(strings.Join(names, ", "), "none")
		panic(&Failure{Code: "usage", Message: fmt.Sprintf("argument %s is not in the manifest (declared: %s)", name, has)})
	}
}

// checkName refuses what the host would.
func checkName(what, name string) {
	odd := func(r rune) bool {
		return !('a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9' || r == '-' || r == '_')
	}
	if name == "" || strings.ContainsFunc(name, odd) || strings.ContainsRune("-_", rune(name[0])) || strings.HasSuffix(name, "-") {
		panic(fmt.Sprintf("invalid %s name %q: use letters, digits, - and _; begin with a letter or digit, and do not end with -", what, name) + callerPlace())
	}
}

func checkWord(what, word string, known ...string) {
	if !slices.Contains(known, word) {
		panic(fmt.Sprintf("%s must be one of %s, got %q", what, strings.Join(known, ", "), word) + callerPlace())
	}
}

func misread(name, what string) *Failure {
	return &Failure{Code: "usage", Message: fmt.Sprintf("argument %s is not %s", name, what)}
}

// StrategyNode is a target of the job.
type StrategyNode struct {
	ID             uint32  `json:"id"`
	Key            string  `json:"key"`
	DataCenter     string  `json:"data-center"`
	Rack           string  `json:"rack"` // racks of two data centers may have the same name
	State          string  `json:"state"`
	Phase          string  `json:"phase"`            // `waiting`, `running`, `confirming`, `done`, `skipped`, `failed`, …
	PastDurationMS *int64  `json:"past-duration-ms"` // what the command took the last time, where that is known
	Slack          *uint32 `json:"slack"`            // the least number of further nodes that may go out beside it

	// Cassandra's release, or empty if it is unknown.
	Version string `json:"version"`
	// True if the node was a seed when the job was created. Needs must list `seeds`.
	Seed bool `json:"seed"`
	// The size of its data when the job was created, if known. Needs must list `load`.
	LoadBytes *uint64 `json:"load-bytes"`
}

// IsWaiting tells whether it hasn't been started: nothing else may be proposed.
func (n StrategyNode) IsWaiting() bool { return n.Phase == "waiting" }

// View is the whole of what a strategy knows: the targets, in the same order at every call.
type View struct {
	Cluster string         `json:"cluster"`
	Nodes   []StrategyNode `json:"nodes"`
}

// Group are nodes that may be out together. One starts when the one before it is confirmed.
type Group struct {
	Nodes      []uint32 `json:"nodes"`             // ids, the preferred ones first
	MaxOut     *int64   `json:"max-out,omitempty"` // made by Limit, 1 at least; nil: as many as the guard admits
	PauseAfter bool     `json:"pause-after,omitempty"`
}
