// Code generated from contract.schema.json. DO NOT EDIT.

// The JSON documents of the plugin contract. The constants are untyped, so they also fit a string.
package contract

// The `options` document of `nodetool`, `shell` and `script`.
type ActionOptions struct {
	// Variables that are added to the action's environment.
	Env map[string]string `json:"env,omitzero"`

	// Hides the output from the operator, and leaves it out of the job's outputs. The journal
	// keeps the part that the component receives.
	Internal bool `json:"internal,omitzero"`

	// The program that runs a script, overriding its first line. Only scripts take one.
	Interpreter string `json:"interpreter,omitzero"`

	// The policy for an action whose result is lost.
	OnLost OnLost `json:"on-lost,omitzero"`

	// Variables that get the value of a secret argument, each given as the argument's handle.
	SecretEnv map[string]string `json:"secret-env,omitzero"`

	// The handle of a secret argument whose value becomes the first line of standard input.
	SecretStdin string `json:"secret-stdin,omitzero"`

	// The action's time limit in milliseconds.
	TimeoutMS *int64 `json:"timeout-ms,omitzero"`
}

// The policy after a node has failed in a stage.
type AfterFailure string

// No later stage begins until the node has run again or the operator has skipped it.
const AfterFailureStop = "stop"

// The job continues without the node, and ends as failed. If the stage has an impact,
// `--max-failures` still applies.
const AfterFailureGoOn = "go-on"

// One argument of a command.
type Argument struct {
	// The argument's name: `--NAME` on the command line, and the key in `RunContext.arguments`.
	Name string `json:"name"`

	// The type of the value.
	Kind ArgumentKind `json:"kind"`

	// One line for `--help`.
	Help string `json:"help"`

	// The only values that a text takes; empty for any. On a server they need no
	// `--allow-shell`.
	Choices []string `json:"choices,omitzero"`

	// The names of arguments that cannot be combined with this one.
	Conflicts []string `json:"conflicts,omitzero"`

	// The value that applies if the argument is not given.
	Default string `json:"default,omitzero"`

	// The values of a single text with which the command has the role `drill`.
	DrillValues []string `json:"drill-values,omitzero"`

	// A heading below which `--help` only names the flag, to keep the page short.
	Heading string `json:"heading,omitzero"`

	// Help, completion and forms leave the argument out. It still works.
	Hidden bool `json:"hidden,omitzero"`

	// The values of a single text with which the command has the role `irreversible`.
	IrreversibleValues []string `json:"irreversible-values,omitzero"`

	// Giving it overrides a safety check. On a server, that needs an admin or a second operator.
	NeedsApproval bool `json:"needs-approval,omitzero"`

	// The value, a `file` or a `text`, lists hosts that are to join the cluster, one on each
	// line: `ADDRESS [dc=NAME] [rack=NAME] [ssh=DESTINATION]`. The host makes them targets of
	// the job.
	NewHosts bool `json:"new-hosts,omitzero"`

	// A single text that is typed without `--NAME`. A command has at most one.
	Positional bool `json:"positional,omitzero"`

	// The value is a command line, whose first word `shell` may run besides the manifest's
	// `programs`. A default has to begin with one of those.
	Program bool `json:"program,omitzero"`

	// The values of a single text with which the command changes nothing, such as `list`. Needs
	// the grant `skip-confirmation`.
	ReadingValues []string `json:"reading-values,omitzero"`

	// The argument may be given more than once, and its value is a list.
	Repeated bool `json:"repeated,omitzero"`

	// The argument must be given.
	Required bool `json:"required,omitzero"`

	// The argument's meanings to the host.
	Roles []ArgumentRole `json:"roles,omitzero"`

	// The default in the jobs of a server's schedule; `true` for a flag.
	ScheduledDefault string `json:"scheduled-default,omitzero"`

	// The value never appears in a log, a journal, an event or an error.
	Secret bool `json:"secret,omitzero"`

	// The flag that help and printed command lines show instead of the name, without dashes.
	// `--NAME` still works, and the name stays the key of the value.
	ShownAs string `json:"shown-as,omitzero"`

	// The argument has no `--NAME`, and takes all words after `--`.
	Trailing bool `json:"trailing,omitzero"`

	// `quorate set JOB NAME=VALUE` may change the value. The host calls `plan` to validate it.
	Tunable bool `json:"tunable,omitzero"`

	// The placeholder for the value in `--help`, such as `DIR`.
	ValueName string `json:"value-name,omitzero"`
}

// The type of an argument.
type ArgumentKind string

// Any text.
const ArgumentKindText = "text"

// A whole number.
const ArgumentKindInteger = "integer"

// A switch. The value is `true` if it is given.
const ArgumentKindFlag = "flag"

// A duration such as `90s` or `10m`. The value is in milliseconds.
const ArgumentKindDuration = "duration"

// A file on the operator's machine. The host reads it, and the value is its text.
const ArgumentKindFile = "file"

// A file on the operator's machine that `files.put` may send to nodes; the value is an
// `Upload`.
const ArgumentKindUpload = "upload"

// The meaning of an argument to the host.
type ArgumentRole string

// The command line that stops and starts Cassandra. It gets the cluster's saved `service`.
const ArgumentRoleService = "service"

// The directory of `cassandra.yaml`. It gets the cluster's saved `conf-dir`.
const ArgumentRoleConfDir = "conf-dir"

// The place of backups. It gets the cluster's saved `store`.
const ArgumentRoleStore = "store"

// A name, and never a program or a path. On a server, a plain word or an address then needs
// no `--allow-shell`. Needs the grant `operator-arguments`.
const ArgumentRoleIdentifier = "identifier"

// `KEYSPACE=NUMBER`, treated like an identifier.
const ArgumentRoleReplicationFactor = "replication-factor"

// `COUNT [dc=NAME] [zones=A,B]` for the provider, treated like an identifier.
const ArgumentRoleNewMachines = "new-machines"

// The keyspaces to work on. This also narrows the scope.
const ArgumentRoleKeyspaces = "keyspaces"

// With it, the command leaves out some data, so a backup is not complete.
const ArgumentRoleNarrowsScope = "narrows-scope"

// Its values are tables that a repair leaves out, each as `TABLE` or `KEYSPACE.TABLE`.
const ArgumentRoleExcludedTables = "excluded-tables"

// With it, the command changes nothing. Needs the grant `skip-confirmation`.
const ArgumentRoleOnlyReads = "only-reads"

// A cluster cannot save a value for it.
const ArgumentRoleNeverSaved = "never-saved"

// The flag that `--output json` sets in a command with `report`.
const ArgumentRoleJSONOutput = "json-output"

// The keyspaces that the plan may list in `accept-loss`. Like the next four, it needs the
// grant `exception-flags`, and an approval on a server.
const ArgumentRoleAcceptLoss = "accept-loss"

// The keyspaces that the plan may list in `accept-fewer-replicas`.
const ArgumentRoleAcceptFewerReplicas = "accept-fewer-replicas"

// The node that the plan may assassinate.
const ArgumentRoleAcceptDataLoss = "accept-data-loss"

// The nodes that the plan may list in `also-dead`.
const ArgumentRoleAlsoDead = "also-dead"

// The flag with which the plan may set `allow-rack-change`.
const ArgumentRoleAllowRackChange = "allow-rack-change"

// The node to replace. Self-healing fills it in.
const ArgumentRoleDeadNode = "dead-node"

// One line of `new-hosts`. Self-healing and a cluster's description fill it in.
const ArgumentRoleNewHost = "new-host"

// It chooses the seeds. If a cluster saves it, self-healing wants no seed in every rack.
const ArgumentRoleChoosesSeeds = "chooses-seeds"

// The name under which a new cluster is saved.
const ArgumentRoleSavedName = "saved-name"

// Cassandra's `cluster_name`, for a job that has no ring to read it from.
const ArgumentRoleClusterName = "cluster-name"

// `KEY=VALUE` for the `cassandra.yaml` of a new cluster. Its description fills it in.
const ArgumentRoleSettings = "settings"

// The superuser of a new cluster, which becomes its saved CQL login.
const ArgumentRoleAdmin = "admin"

// The password of that superuser. The host makes one if none is given.
const ArgumentRoleAdminPassword = "admin-password"

// The flag with which a new cluster has no logins, so the host makes no password.
const ArgumentRoleNoAuth = "no-auth"

// The name of the cluster to delete, as the operator typed it. It is never saved.
const ArgumentRoleConfirmation = "confirmation"

// The flag with which a deletion removes the data for good.
const ArgumentRolePurgesData = "purges-data"

// With this flag, a terminal asks before an irreversible stage, and then continues the job.
const ArgumentRoleAsksToContinue = "asks-to-continue"

// The flag with which the command deletes machines.
const ArgumentRoleDeletesMachines = "deletes-machines"

// The reason in a maintenance mark, and never a program or a path. On a server, any text
// then needs no `--allow-shell`. Needs the grant `operator-arguments`.
const ArgumentRoleMaintenanceReason = "maintenance-reason"

// The duration after which a maintenance is overdue. Needs the grant `begin-maintenance`.
const ArgumentRoleMaintenanceTime = "maintenance-time"

// The secret key of the store. With the cluster's saved `store`, it gets the saved
// `encrypt-key-from`. Needs the permission `remote-secrets`.
const ArgumentRoleStoreKey = "store-key"

// A text that names a new place for the command's result. With it, the command's role
// `irreversible` does not apply, and the stages alone decide the job's effect.
const ArgumentRoleMakesCopy = "makes-copy"

// The `cluster_name` of the cluster whose backup a new cluster gets. On a server, a request
// names a cluster in its token's scope, and the server fills in its `cluster_name`.
const ArgumentRoleSourceCluster = "source-cluster"

// The value that the command gives its attributes through `jmx-write`. The same command with
// their old value undoes the job, so `show` prints that line.
const ArgumentRoleAttributeValue = "attribute-value"

// The new state of a backup.
type BackupChange string

// A file is missing or damaged.
const BackupChangeDamaged = "damaged"

// The damage that was known before this job is gone.
const BackupChangeIntact = "intact"

// The backup was deleted.
const BackupChangeRemoved = "removed"

// This job reads all of the backup. That counts once its last stage is done on all its
// nodes.
const BackupChangeVerified = "verified"

// The answer of `backups.context`.
type BackupContext struct {
	// The last drills of the job's store that have passed or found damage, oldest first. The
	// store may not know of that damage yet.
	Drills []DrillResult `json:"drills,omitzero"`

	// A server runs the job. The command should then remove a ring's last complete backup only
	// if an argument with `needs-approval` allows that.
	HasApprovals bool `json:"has-approvals,omitzero"`

	// The `node` of the last drill that passed, so that the next can take another.
	LastDrilled string `json:"last-drilled,omitzero"`

	// The `replication` map of each keyspace that is not local to a node, as in CQL.
	Replication map[string]map[string]string `json:"replication,omitzero"`

	// The job's ring, without an id.
	Ring RingRecord `json:"ring,omitzero"`
}

// A fact for the history of a cluster.
type BackupReport struct {
	// One of `made`, `restored`, `drill`, `changed`, `listed`.
	Event string `json:"event"`

	// Only for `made`.
	Complete *bool `json:"complete,omitzero"`

	// Only for `restored`.
	Tables []string `json:"tables,omitzero"`

	// Only for `drill`.
	Tag string `json:"tag,omitzero"`

	// Only for `drill`.
	Node string `json:"node,omitzero"`

	// Only for `drill`.
	Backup *int64 `json:"backup,omitzero"`

	// Only for `changed`, `listed`.
	Backups []ListedBackup `json:"backups,omitzero"`

	// Only for `changed`.
	To BackupChange `json:"to,omitzero"`

	// Only for `changed`.
	Ring *RingRecord `json:"ring,omitzero"`
}

// The kinds of `RingChange`.
type ChangeKind string

// The run's node, a new host, bootstraps.
const ChangeKindJoin = "join"

// The run's node takes the tokens of `dead`. It is a new host, or `dead` itself for the same
// address. Without `dead`, the run stops its own node and streams all of its data again.
const ChangeKindReplace = "replace"

// The run's node is decommissioned.
const ChangeKindLeave = "leave"

// The run's node coordinates the removal of `dead`, whose ranges other replicas stream.
const ChangeKindRemove = "remove"

// The run's node removes an endpoint from gossip, and nothing is streamed. `dead` is absent
// if the endpoint is not in the ring.
const ChangeKindAssassinate = "assassinate"

// The run stops its node for good, and the next change replaces it. The quorum check
// applies. The run is done when all observers show the node as down.
const ChangeKindStop = "stop"

// A request for the exclusive use of nodes. A run gets all of them or none.
type Claim struct {
	// The keys of the nodes.
	Nodes []string `json:"nodes"`

	// The limits of gauges that each node should meet, in the syntax of `--gate`: `no-repair`,
	// `pending-compactions<21`.
	Gates []string `json:"gates,omitzero"`

	// The maximum wait for the gates after the run has got the nodes, in milliseconds.
	PatienceMS int64 `json:"patience-ms,omitzero"`
}

// A granted claim. The run holds the nodes even if some are down or miss a gate, and the
// command decides how to proceed.
type Claimed struct {
	// The keys of the claimed nodes that the current node does not show as `UN`. If there are
	// any, the host has not waited for the gates.
	Down []string `json:"down,omitzero"`

	// The gates that still did not hold after `patience_ms`. The host does not wait for such a
	// gate again until its value rises or it has held once. The host always waits for a running
	// repair.
	Unmet []Unmet `json:"unmet,omitzero"`
}

// A change of a whole cluster, before or after which there is no ring.
type ClusterChange string

// The job begins with new hosts alone. The argument with the role `saved-name` names it.
const ClusterChangeCreate = "create"

// The job stops every node. The operator has to give the cluster's name.
const ClusterChangeDelete = "delete"

// A command's part of the help pages and of usage errors.
type CommandHelp struct {
	// Example calls, each without `quorate` and the command's name: `-c prod --canary`.
	Examples []string `json:"examples,omitzero"`

	// The fields of the dashboard's form, in order. If there are any, the other optional
	// arguments are folded away.
	Form []FormField `json:"form,omitzero"`

	// The group in `quorate --help`. Without one, the command is listed with the user's own.
	Group HelpGroup `json:"group,omitzero"`

	// Hints for common mistakes in the command line.
	Hints []UsageHint `json:"hints,omitzero"`

	// The buttons and lists of the dashboard that this command serves.
	Offers []Offer `json:"offers,omitzero"`

	// The place in the group, lowest first. Commands without one come last.
	Position *int64 `json:"position,omitzero"`

	// The help shows `--impact`, because only the operator knows the command's effect.
	ShowsImpact bool `json:"shows-impact,omitzero"`

	// Unknown command names for which the host suggests this command.
	SuggestFor []string `json:"suggest-for,omitzero"`
}

// A fact about a whole command.
type CommandRole string

// It reboots its nodes' machines, so the host refuses the machine that it runs on.
const CommandRoleRebootsMachine = "reboots-machine"

// It leaves its nodes down. The host marks each as in maintenance before its run, and
// verifies that the other nodes see it down. Needs the grant `begin-maintenance`.
const CommandRoleBeginsMaintenance = "begins-maintenance"

// It may start a node that is in maintenance. The host removes the mark after a run
// succeeds. Needs the grant `end-maintenance`.
const CommandRoleEndsMaintenance = "ends-maintenance"

// It backs up its targets, so its schedules set the deadline of the backup alarm. Needs the
// grant `report-backups`.
const CommandRoleBackup = "backup"

// It changes nothing, so the shell asks no question. Needs the grant `skip-confirmation`.
const CommandRoleOnlyReads = "only-reads"

// Its work cannot be undone, unless an argument says that it only reads. A protected cluster
// asks for consent. Unlike a stage's `no-way-back`, this does not stop the job.
const CommandRoleIrreversible = "irreversible"

// It tests a restore on its new hosts, which are its only targets and never join the ring.
// Its schedules set the deadline of the drill alarm. Needs the grant `report-backups`.
const CommandRoleDrill = "drill"

// It repairs tables, so a server warns if its schedules are too far apart for their
// `gc_grace_seconds`.
const CommandRoleRepair = "repair"

// It judges the health of its nodes and changes nothing, so `--gate` can name it.
const CommandRoleHealthCheck = "health-check"

// A stage with `risks-data` gives its only node other data, so the host starts that node
// although a data directory is empty.
const CommandRoleReplacesData = "replaces-data"

// It writes the files for the next start and judges them itself, so the host does not refuse
// a stop for a fault in the present ones.
const CommandRoleChangesConfiguration = "changes-configuration"

// A condition of the current node that `cluster.wait` can wait for.
type Condition struct {
	// One of `healthy`, `state`, `left`, `mode`, `version`, `schema-agreed`, `no-streams`,
	// `no-repair`, `pending-compactions`, `stopped`, `service-controllable`, `reachable`,
	// `boot-changed`.
	Condition string `json:"condition"`

	// Only for `state`, `mode`, `version`.
	Is string `json:"is,omitzero"`

	// Only for `pending-compactions`.
	Below *int64 `json:"below,omitzero"`

	// Only for `boot-changed`.
	From string `json:"from,omitzero"`
}

// A role to log in as.
type CqlLogin struct {
	// The role's name.
	User string `json:"user"`

	// The handle of its password.
	Password string `json:"password"`
}

// Where and how a statement runs.
type CqlOptions struct {
	// The consistency level. If absent, `LOCAL_QUORUM`.
	Consistency string `json:"consistency,omitzero"`

	// Replaces the job's CQL login.
	Login *CqlLogin `json:"login,omitzero"`

	// Connects to 127.0.0.1 on the node, through an SSH tunnel.
	Loopback bool `json:"loopback,omitzero"`

	// The key of the coordinator; for a change, that of a target. If absent, the current node.
	Node string `json:"node,omitzero"`

	// The time limit in milliseconds. If absent, one minute.
	TimeoutMS *int64 `json:"timeout-ms,omitzero"`
}

// The result of a statement.
type CqlRows struct {
	// The names of the columns.
	Columns []string `json:"columns,omitzero"`

	// Each row's values, in the order of the columns.
	Rows [][]any `json:"rows,omitzero"`

	// Cassandra's warnings.
	Warnings []string `json:"warnings,omitzero"`
}

// The data that each run of a stage sends or fetches. A plan shows its size and the expected
// time.
type DataTransfer struct {
	// The limit that the command keeps on each node, if it has one.
	BytesPerSecond *int64 `json:"bytes-per-second,omitzero"`
}

// A drill that has passed, or has found damage.
type DrillResult struct {
	// The time of the result, in milliseconds since 1970.
	At int64 `json:"at,omitzero"`

	// The `created-ms` of the backups that it has reported as damaged. Empty if it has passed.
	Damaged []int64 `json:"damaged,omitzero"`

	// The `node` of its report, if it has made one.
	Node string `json:"node,omitzero"`

	// The `tag` of its report, if it has made one.
	Tag string `json:"tag,omitzero"`
}

// The member `extra` of an error.
type ErrorExtra struct {
	// The name of the command's argument that is at fault.
	Argument string `json:"argument,omitzero"`

	// The gate at which a `wait` timed out, such as `hints`; or `starting`, with `nodetool`.
	Gate string `json:"gate,omitzero"`

	// The step that helps after a command's failure.
	Remedy Remedy `json:"remedy,omitzero"`

	// The end of the action's standard error at the time of the error.
	Stderr string `json:"stderr,omitzero"`

	// The end of the action's standard output at the time of the error.
	Stdout string `json:"stdout,omitzero"`

	// The time in milliseconds after which the host gave up. Set with the code `timed-out`.
	TimeoutMS *int64 `json:"timeout-ms,omitzero"`

	// The value at fault, if that argument is repeated. Of `KEY=VALUE`, the key is enough.
	Value string `json:"value,omitzero"`
}

// The kind of the values of a field.
type FieldContent string

// The address of a node.
const FieldContentNode = "node"

// The name of a data center.
const FieldContentDataCenter = "data-center"

// The name of a rack.
const FieldContentRack = "rack"

// The name of a keyspace.
const FieldContentKeyspace = "keyspace"

// `KEYSPACE.TABLE`, or also a keyspace if the value name is `KS[.TABLE]`.
const FieldContentTable = "table"

// The tag of a backup in the cluster's store.
const FieldContentBackup = "backup"

// The share of the time in which a repair works, up to 1.
const FieldContentIntensity = "intensity"

// The metadata of a file or directory.
type FileFacts struct {
	// The path with symbolic links resolved.
	Path string `json:"path"`

	// The size in bytes.
	Size int64 `json:"size"`

	// Permission bits in octal: `644`.
	Mode string `json:"mode"`

	// The last change, in milliseconds since 1970 by the node's clock.
	ModifiedMS int64 `json:"modified-ms"`

	// Whether the account that actions run as could replace the file and keep its owner.
	Replaceable bool `json:"replaceable"`

	// SHA-256 of a regular file, in lower-case hexadecimal; a directory has none.
	SHA256 string `json:"sha256,omitzero"`
}

// The `extra` member of a finished action. It has no members yet.
type FinishedExtra struct{}

// The field of one argument in a command's form.
type FormField struct {
	// The name of the argument.
	Argument string `json:"argument"`

	// A few words that name the field.
	Label string `json:"label"`

	// The kind of its values. If absent, the argument's roles and its value name decide.
	Content FieldContent `json:"content,omitzero"`

	// The values of its menu. Unlike `choices`, they do not limit the argument.
	Menu []string `json:"menu,omitzero"`

	// The field is folded away, like the arguments without a field.
	Rare bool `json:"rare,omitzero"`

	// The field is shown only if one of these holds. Each is `ARGUMENT=VALUE`.
	When []string `json:"when,omitzero"`
}

// Nodes that the strategy allows to be out together.
type Group struct {
	// The ids of waiting nodes, in order of preference.
	Nodes []int64 `json:"nodes"`

	// The maximum number of this group's nodes that are out at the same time; at least 1. If
	// absent, as many as the guard admits.
	MaxOut *int64 `json:"max-out,omitzero"`

	// The job stops after this group, and `continue` resumes with the next.
	PauseAfter bool `json:"pause-after,omitzero"`
}

// The context of a command that runs as a health check of another job.
type HealthCheckContext struct {
	// The value that this node's run set in the first stage, before that job began its work.
	// Absent in that first check, and for a node that it did not cover.
	Baseline any `json:"baseline,omitzero"`

	// The baseline of another node, for one that the first check did not cover, such as a new
	// one.
	PeerBaseline any `json:"peer-baseline,omitzero"`
}

// A group of commands in `quorate --help`.
type HelpGroup string

// Set up and check.
const HelpGroupCheck = "check"

// Change nodes.
const HelpGroupNodes = "nodes"

// Repair, back up and maintain data.
const HelpGroupData = "data"

// Maintain SSTables and snapshots.
const HelpGroupSstables = "sstables"

// Create, change and delete clusters.
const HelpGroupClusters = "clusters"

// Find faults, and measure.
const HelpGroupMeasure = "measure"

// A command's effect on its node, which decides how the node is guarded. The variants are
// ordered from the least effect to the greatest.
type Impact string

// The node serves as before. The strategy alone decides when it runs.
const ImpactNone = "none"

// The node serves more slowly. It is guarded as for `down`.
const ImpactLoad = "load"

// The node stops serving for a while.
const ImpactDown = "down"

// An operation of one of Cassandra's MBeans.
type JmxOperation struct {
	// One of `terminate-repairs`, `count-repairs`, `import-sstables`, `load-new-sstables`,
	// `bulk-load`.
	Operation string `json:"operation"`

	// Only for `import-sstables`, `load-new-sstables`.
	Keyspace string `json:"keyspace,omitzero"`

	// Only for `import-sstables`, `load-new-sstables`.
	Table string `json:"table,omitzero"`

	// Only for `import-sstables`, `bulk-load`.
	Directory string `json:"directory,omitzero"`

	// Only for `import-sstables`.
	VerifyTokens *bool `json:"verify-tokens,omitzero"`
}

// The node and the time limit of a call over JMX.
type JmxOptions struct {
	// The key of the node. If absent, the current node.
	Node string `json:"node,omitzero"`

	// The time limit in milliseconds. If absent, a read has one minute, and a change 30 days.
	TimeoutMS *int64 `json:"timeout-ms,omitzero"`
}

// The state of another job, which shows whether that job may still need its snapshots.
type JobState string

// The job runs, or can be continued.
const JobStateOpen = "open"

// The job is done or cancelled. If it was interrupted, its last commands may still run.
const JobStateClosed = "closed"

// quorate has no such job on this cluster.
const JobStateUnknown = "unknown"

// A keyspace whose replicas can be computed from the ring.
type Keyspace struct {
	// The name, without quotes.
	Name string `json:"name"`

	// The number of replicas of each range, over all data centers.
	Replicas int64 `json:"replicas"`
}

// A backup in a store.
type ListedBackup struct {
	// Its size on all nodes, if that is known.
	Bytes *int64 `json:"bytes,omitzero"`

	// The `created-ms` of the job that made it; 0 if that is unknown.
	CreatedMS int64 `json:"created-ms,omitzero"`

	// It is not of the job's ring.
	OtherRing bool `json:"other-ring,omitzero"`

	// No purge removes it.
	Pinned bool `json:"pinned,omitzero"`

	// Its state.
	State ListedState `json:"state,omitzero"`

	// Its content, each as `KEYSPACE` or `KEYSPACE.TABLE`. Empty for all tables.
	Tables []string `json:"tables,omitzero"`

	// Its name.
	Tag string `json:"tag,omitzero"`
}

// The state of a `ListedBackup`.
type ListedState string

// It has every node of its ring.
const ListedStateComplete = "complete"

// It is finished, but lacks nodes.
const ListedStatePartial = "partial"

// Its job still runs, or has failed.
const ListedStateIncomplete = "incomplete"

// A file is missing or damaged.
const ListedStateDamaged = "damaged"

// Its records cannot be read.
const ListedStateUnreadable = "unreadable"

// Facts that were just read from the node itself. A fact that the node did not report is
// absent.
type LiveFacts struct {
	// An identifier of the machine's current boot.
	Boot string `json:"boot,omitzero"`

	// The gossip generation: roughly the start of the process, in seconds since 1970.
	Generation *int64 `json:"generation,omitzero"`

	// The mode of `nodetool netstats`: `NORMAL`.
	Mode string `json:"mode,omitzero"`

	// Whether the node accepts CQL clients.
	Serving *bool `json:"serving,omitzero"`
}

// A machine that the cluster owns.
type Machine struct {
	// Its name, unique among the cluster's machines.
	Name string `json:"name"`

	// The provider's id of the machine.
	ID string `json:"id"`

	// The IP address of its node.
	Address string `json:"address"`
}

// A command's description of itself, returned by `describe`.
type Manifest struct {
	// The command's name, as typed: letters, digits, dashes and underscores.
	Name string `json:"name"`

	// The component's own version.
	Version string `json:"version"`

	// One line for `--help`.
	Summary string `json:"summary"`

	// The command's effect on the node that it runs on.
	Impact Impact `json:"impact"`

	// Arguments that the command takes, in the order in which `--help` shows them.
	Arguments []Argument `json:"arguments,omitzero"`

	// The MBeans that it reads through `jmx`, each as a name or a pattern. Empty: Cassandra's
	// metrics, and the JVM's memory and garbage collectors.
	Beans []string `json:"beans,omitzero"`

	// The command creates or deletes a whole cluster.
	ClusterChange ClusterChange `json:"cluster-change,omitzero"`

	// Whether clusters run at the same time by default.
	ClusterParallel bool `json:"cluster-parallel,omitzero"`

	// Whether data centers run at the same time by default.
	DCParallel bool `json:"dc-parallel,omitzero"`

	// The directories that it reads through `files` and `peer-files`. If this list and
	// `writable_directories` are both empty, no file is excluded.
	Directories []string `json:"directories,omitzero"`

	// The names of the stages that change nothing, anywhere. A dry run runs those with which its
	// plan begins. Each needs the impact `none`.
	DryRunStages []string `json:"dry-run-stages,omitzero"`

	// Conditions that must hold, besides the host's own, before a node counts as healthy again.
	// Each has the syntax of `--gate`: `new-process`. The host refuses to run a command with an
	// unknown gate.
	Gates []string `json:"gates,omitzero"`

	// The stage that self-healing passes to `--yes-through`, since nobody is there to resume.
	HealThrough string `json:"heal-through,omitzero"`

	// The group, examples and hints of the command in the host's help.
	Help CommandHelp `json:"help,omitzero"`

	// The names of the operations that it invokes through `jmx-change`. Others are denied.
	JmxOperations []string `json:"jmx-operations,omitzero"`

	// The names of the stages that may have less impact. They are shown at installation, because
	// the guard does not check a stage with the impact `none`.
	LighterStages []string `json:"lighter-stages,omitzero"`

	// The oldest host version that the component runs on.
	MinimumHost string `json:"minimum-host,omitzero"`

	// The reason why `--canary` does not fit the command. The host hides and refuses that flag.
	NoCanary string `json:"no-canary,omitzero"`

	// The only commands that it gives to `nodetool`. Empty: any command.
	NodetoolCommands []string `json:"nodetool-commands,omitzero"`

	// The command imports `cql` or `cql-change`, but can work without them. It is then accepted
	// with `--via nodetool`, where its statements fail with the code `cql-login`.
	OptionalCQL bool `json:"optional-cql,omitzero"`

	// If new hosts are listed, the job runs on them alone and reads no ring. The argument with
	// the role `cluster-name` then names the cluster. Every stage must have the impact `none`.
	OptionalRing bool `json:"optional-ring,omitzero"`

	// The permissions that the command needs besides its imports. They must be granted at
	// installation.
	Permissions []Permission `json:"permissions,omitzero"`

	// The programs that the command runs through `shell`, each as the first word of a command
	// line. They are shown at installation, and others are denied. An empty list allows any
	// program.
	Programs []string `json:"programs,omitzero"`

	// Standard output has only the command's answer: the output of its remote commands, and the
	// report of `results`. Progress goes to standard error.
	Report bool `json:"report,omitzero"`

	// The roles of the command; the list may be empty. If it is absent, the host ignores the
	// roles of the arguments, and infers all roles from names.
	Roles []CommandRole `json:"roles,omitzero"`

	// The keys of cassandra.yaml whose running values `settings-save` may save. A key also
	// covers its older and newer names.
	SavedSettings []string `json:"saved-settings,omitzero"`

	// The keys of cassandra.yaml that `settings-change` may edit. A key also covers its
	// children, and its older and newer names.
	Settings []string `json:"settings,omitzero"`

	// The command's default strategy. If absent, the host's default applies: `topology`.
	Strategy string `json:"strategy,omitzero"`

	// The tables that it reads, each as `KEYSPACE` or `KEYSPACE.TABLE`. If this list and
	// `writable_tables` are both empty, no table is excluded.
	Tables []string `json:"tables,omitzero"`

	// The environment variables that the command sets for `programs`, and that are shown with
	// them. Others are denied, because a variable can make a program run another one. Ignored if
	// `programs` is empty.
	Variables []string `json:"variables,omitzero"`

	// The attributes that it sets through `jmx-write`. Others are denied.
	WritableAttributes []WritableAttribute `json:"writable-attributes,omitzero"`

	// The directories in which it reads, writes and removes files.
	WritableDirectories []string `json:"writable-directories,omitzero"`

	// The tables that it reads and changes.
	WritableTables []string `json:"writable-tables,omitzero"`
}

// A machine that a plan needs.
type NewMachine struct {
	// The data center of its node.
	DataCenter string `json:"data-center"`

	// The rack of its node, which is the provider's availability zone.
	Rack string `json:"rack"`
}

// A node as the cluster shows it.
type NodeFacts struct {
	// The node's identifier within the job. It never changes during the job.
	Key string `json:"key"`

	// The address that gossip shows.
	Address string `json:"address"`

	// The node's data center.
	DataCenter string `json:"data-center"`

	// The node's rack.
	Rack string `json:"rack"`

	// The node's state when these facts were read.
	State NodeState `json:"state"`

	// Cassandra's host id, if the cluster knows one.
	HostID string `json:"host-id,omitzero"`

	// Facts that only `refresh` returns.
	Live *LiveFacts `json:"live,omitzero"`

	// Cassandra's release version, if it is known: `5.0.4`.
	Version string `json:"version,omitzero"`
}

// Status and state as `nodetool status` prints them.
type NodeState string

// A use of a command for which the dashboard has a button or a list.
type Offer struct {
	// The use.
	Purpose Purpose `json:"purpose"`

	// The arguments that choose it, each as `ARGUMENT=VALUE`. A flag has the value `true`.
	Arguments []string `json:"arguments,omitzero"`
}

// The policy for an action of which the host cannot find out whether it ended.
type OnLost string

// The node fails.
const OnLostFail = "fail"

// The action runs again as a new attempt. Use this only if it is safe to run twice.
const OnLostAgain = "again"

// The action is expected to kill its own shell, as a reboot does, and ends when the node has
// booted again. The error is `no-reboot` if the node keeps running for the action's time
// limit, or for five minutes if there is no limit.
const OnLostExpected = "expected"

// The JSON document that a successful run returns.
type Outcome struct {
	Status OutcomeStatus `json:"status"`

	Notes []ResultNote `json:"notes,omitzero"`

	Summary string `json:"summary,omitzero"`
}

type OutcomeStatus string

const OutcomeStatusDone = "done"

const OutcomeStatusSkipped = "skipped"

// A permission that the host checks at the call or in the plan. A manifest asks for it, or
// the operator grants it to an installed plugin.
type Permission string

// Plan stages with a `RingChange`.
const PermissionChangeRing = "change-ring"

// Plan `accept-loss`, `also-dead` or `allow-rack-change` without the operator's flag.
const PermissionOverrideRingChecks = "override-ring-checks"

// Log in with `DEFAULT_PASSWORD`.
const PermissionDefaultLogin = "default-login"

// Make nodetool calls that read, move or delete files in a directory of the plugin's choice.
const PermissionNodetoolFiles = "nodetool-files"

// Give the values of secret arguments to programs and scripts on nodes.
const PermissionRemoteSecrets = "remote-secrets"

// Add repairs to the cluster's history.
const PermissionReportRepairs = "report-repairs"

// Add backups, purges and damage to the cluster's history.
const PermissionReportBackups = "report-backups"

// Take plain words from a server's operators who have no `--allow-shell`.
const PermissionOperatorArguments = "operator-arguments"

// Count as a command that only reads.
const PermissionSkipConfirmation = "skip-confirmation"

// Name the flags by which the operator allows an exception from the topology check.
const PermissionExceptionFlags = "exception-flags"

// Mark nodes as in maintenance.
const PermissionBeginMaintenance = "begin-maintenance"

// Work on nodes that are in maintenance, and remove their marks.
const PermissionEndMaintenance = "end-maintenance"

// The context that `plan` receives.
type PlanContext struct {
	// The cluster's name. It is empty in the first call of `plan`, which checks the arguments
	// before the ring is read. A failure of that call is reported as a usage error.
	Cluster string `json:"cluster"`

	// The command's arguments by name.
	Arguments map[string]any `json:"arguments"`

	// The plan is for the checks of a dry run, so it may begin with stages that a job lacks.
	// Only a command with `dry-run-stages` gets this further call.
	DryRun bool `json:"dry-run,omitzero"`

	// The keys of the new hosts that were not in the ring when the job was created.
	NewHosts []string `json:"new-hosts,omitzero"`

	// Every node of the cluster, followed by the new hosts. Empty before the ring is read.
	Nodes []NodeFacts `json:"nodes,omitzero"`

	// The `replication` map of each keyspace that has replicas, with the short name of its
	// class.
	Replication map[string]map[string]string `json:"replication,omitzero"`

	// The keys of the job's targets.
	Targets []string `json:"targets,omitzero"`
}

// The result of `plan`.
type PlanDocument struct {
	// The stages in order. An empty list means one stage named `main` over all targets.
	Stages []Stage `json:"stages,omitzero"`
}

// The result of `propose`. Nodes that are in no group are not started.
type Proposal struct {
	// The groups in order. A group starts when the previous one is confirmed.
	Groups []Group `json:"groups"`
}

// The uses that a command can offer.
type Purpose string

// It lists the backups in the cluster's store.
const PurposeListBackups = "list-backups"

// It shows the contents of a backup.
const PurposeShowBackup = "show-backup"

// It protects a backup from purges.
const PurposePinBackup = "pin-backup"

// It ends that protection.
const PurposeUnpinBackup = "unpin-backup"

// It checks the files of a backup.
const PurposeVerifyBackup = "verify-backup"

// It restores tables from a backup.
const PurposeRestoreBackup = "restore-backup"

// It restarts Cassandra on a node.
const PurposeRestartNode = "restart-node"

// Its dry run reports the nodes' certificates that expire soon as findings.
const PurposeCheckCertificates = "check-certificates"

// It replaces the live rows with those of a backup. Its one argument is a flag.
const PurposeRollBack = "roll-back"

// The tokens after `start`, up to and including `end`. The range wraps around the ring if
// its end is not greater than its start.
type Range struct {
	// The start token, exclusive, in nodetool's format.
	Start string `json:"start"`

	// The end token, inclusive, in nodetool's format.
	End string `json:"end"`

	// Keys of the replicas in all data centers.
	Replicas []string `json:"replicas"`
}

// The ranges that are not repaired yet. None crosses a token of the current ring, and each
// has at least two replicas.
type RemainingRanges struct {
	// The node's work: its primary ranges at the start of the stage, as far as it still holds
	// them, and ranges that it has taken over from other nodes of the stage.
	Ranges []Range `json:"ranges,omitzero"`

	// Keys of the nodes of the stage that would repair stranded ranges if they ran again.
	Retry []string `json:"retry,omitzero"`

	// The work of other unfinished nodes, as far as its replicas are those of one of `ranges`.
	Shared []Range `json:"shared,omitzero"`

	// Ranges that have moved, and that no unfinished node of the stage holds.
	Stranded []Range `json:"stranded,omitzero"`
}

// The step that helps after a failed run. It selects the advice at the end of a job, and
// changes no decision of the scheduler.
type Remedy string

// Fix the cause on the node, and run the node again.
const RemedyRetry = "retry"

// Start a new job, because no retry can succeed.
const RemedyNewJob = "new-job"

// Correct an argument, and start a new job.
const RemedyCorrectArgument = "correct-argument"

// Correct the change, and start a new job. The run has undone it and seen the node healthy.
const RemedyCorrectChange = "correct-change"

// Follow the steps in the failure's message.
const RemedyManual = "manual"

// The repair that a run wants. A journalled repair counts if it did at least as much.
type RepairQuery struct {
	// The keyspace.
	Keyspace string `json:"keyspace"`

	// Only the replicas in this data center matter, and they divide the ring among themselves.
	DataCenter string `json:"data-center,omitzero"`

	// Incremental repairs count too.
	Incremental bool `json:"incremental,omitzero"`

	// Asks for `RemainingRanges.shared` too.
	Shared bool `json:"shared,omitzero"`

	// A repair counts only if it began at this time or later, in milliseconds since 1970.
	SinceMS int64 `json:"since-ms,omitzero"`

	// A repair counts only if it included all of these tables; without any, every table.
	Tables []string `json:"tables,omitzero"`
}

// One repair for which Cassandra has reported success.
type RepairedRanges struct {
	// The keyspace.
	Keyspace string `json:"keyspace"`

	// The start of the repair, in milliseconds since 1970.
	BeganMS int64 `json:"began-ms"`

	// The tokens.
	Ranges []TokenSpan `json:"ranges"`

	// The only data center whose replicas took part; `None` if all replicas did.
	DataCenter string `json:"data-center,omitzero"`

	// The tables that were left out on purpose.
	ExcludedTables []string `json:"excluded-tables,omitzero"`

	// Only data that was not marked as repaired took part.
	Incremental bool `json:"incremental,omitzero"`

	// The tables; empty for every table that existed at `began_ms`.
	Tables []string `json:"tables,omitzero"`
}

// A statement for the last line of a completed job, from a stage of the plan or from a run.
// Texts are short clauses in lower case. Equal texts are shown once.
type ResultNote struct {
	// One of `partial`, `share`, `product`, `next-step`, `undo`.
	Kind string `json:"kind"`

	// Only for `partial`, `product`, `next-step`, `undo`.
	Text string `json:"text,omitzero"`

	// Only for `share`.
	Of string `json:"of,omitzero"`

	// Only for `share`.
	Billionths *int64 `json:"billionths,omitzero"`

	// Only for `undo`.
	Arguments map[string][]string `json:"arguments,omitzero"`

	// Only for `undo`.
	Keep []string `json:"keep,omitzero"`

	// Only for `undo`.
	Planned *bool `json:"planned,omitzero"`
}

// The change of the ring that each run of a stage makes. The host starts one run at a time,
// in the order of `select.keys`, and only while its rule for topology changes holds.
type RingChange struct {
	// The kind of change.
	Kind ChangeKind `json:"kind"`

	// Keyspaces that may lose the ranges of which no live replica is left.
	AcceptLoss []string `json:"accept-loss,omitzero"`

	// The change may add or remove a rack, although that moves a replica of every range.
	AllowRackChange bool `json:"allow-rack-change,omitzero"`

	// The keys of other dead nodes, which do not block the change. Not for `join` and `leave`.
	AlsoDead []string `json:"also-dead,omitzero"`

	// The key of the dead node that is replaced or removed.
	Dead string `json:"dead,omitzero"`

	// The host reports a stall after this many milliseconds without a streamed byte. If absent,
	// after 30 minutes.
	StallMS *int64 `json:"stall-ms,omitzero"`

	// The stage's joins add whole data centers, or its leaves remove them. Only system keyspaces
	// may have replicas in a data center that is removed.
	WholeDataCenter bool `json:"whole-data-center,omitzero"`
}

// The facts by which the ring of a backup is recognised. A command stores them with the
// backup.
type RingRecord struct {
	// Cassandra's `cluster_name`.
	Cluster string `json:"cluster,omitzero"`

	// A name that the command has given the ring. Records with the same id are of one ring, even
	// if they share no node.
	ID string `json:"id,omitzero"`

	// Some of the ring's nodes. Empty for a job that has read no ring.
	Members []RingRecordMember `json:"members,omitzero"`
}

// A node of a `RingRecord`.
type RingRecordMember struct {
	// The node's host id.
	HostID string `json:"host-id"`

	// The node's address in gossip.
	Address string `json:"address"`

	// One of the node's tokens, preferably the lowest.
	Token string `json:"token,omitzero"`
}

// The ring as the job knows it.
type RingState struct {
	// Changes when tokens, members or keyspaces change.
	ID string `json:"id"`

	// The current node is no longer in the ring.
	HasLeft bool `json:"has-left,omitzero"`
}

// The context that `run` receives with the node.
type RunContext struct {
	// The job's id.
	Job string `json:"job"`

	// The stage's name.
	Stage string `json:"stage"`

	// 1 for the first attempt on this node.
	Attempt int64 `json:"attempt"`

	// The cluster's name.
	Cluster string `json:"cluster"`

	// The command's arguments by name. An argument with neither a value nor a default is absent.
	Arguments map[string]any `json:"arguments"`

	// When the job was created, in milliseconds since 1970.
	CreatedMS int64 `json:"created-ms,omitzero"`

	// Present if the command runs as a health check of another job.
	HealthCheck *HealthCheckContext `json:"health-check,omitzero"`

	// The number of the job's targets that take no part in this stage, because `select` excludes
	// them, the operator has skipped them earlier, or they have left the ring.
	LeftOut int64 `json:"left-out,omitzero"`

	// The keys of the new hosts that were not in the ring when the job was created.
	NewHosts []string `json:"new-hosts,omitzero"`

	// The number of the targets in this stage.
	TargetCount int64 `json:"target-count,omitzero"`

	// The node's position among the targets in this stage, from 0. Runs can divide work by it.
	TargetIndex int64 `json:"target-index,omitzero"`

	// The keys of all targets of the job, in a stage with `once`. In other stages each node
	// would hold a copy, so their runs call `results.targets` if they need one.
	Targets []string `json:"targets,omitzero"`

	// The time limit for one node in milliseconds, if the operator set one.
	TimeoutMS *int64 `json:"timeout-ms,omitzero"`
}

// A filter that selects the targets that meet all given criteria when the stage begins. Only
// `failed-of` selects a target that failed in an earlier stage. A target that the operator
// has skipped is never selected.
type Select struct {
	// The nodes of this data center.
	DataCenter string `json:"data-center,omitzero"`

	// The nodes that were done in this earlier stage, and not skipped.
	DoneOf string `json:"done-of,omitzero"`

	// The nodes that failed in this earlier stage.
	FailedOf string `json:"failed-of,omitzero"`

	// The maximum number of nodes to select. Nodes that are up come first.
	First *int64 `json:"first,omitzero"`

	// The nodes with these keys.
	Keys []string `json:"keys,omitzero"`

	// The nodes of this rack.
	Rack string `json:"rack,omitzero"`

	// The nodes that this earlier stage didn't select.
	RestOf string `json:"rest-of,omitzero"`

	// The nodes in this state: `UN`.
	State string `json:"state,omitzero"`

	// The nodes of this release (`4.1.9`) or line (`4.1`).
	Version string `json:"version,omitzero"`
}

// One pass over nodes. A stage begins when the one before it has ended on all its nodes.
type Stage struct {
	// The stage's name. It is passed to `run`, and is part of every action's id.
	Name string `json:"name"`

	// With a `change` that removes a dead node: keyspaces that may be left with fewer nodes than
	// their replication factor. The operator must name each with `--accept-fewer-replicas`.
	AcceptFewerReplicas []string `json:"accept-fewer-replicas,omitzero"`

	// The policy after a node has failed.
	AfterFailure AfterFailure `json:"after-failure,omitzero"`

	// With `once` and the impact `none`: if the chosen node fails, up to two others are tried.
	AgainElsewhere bool `json:"again-elsewhere,omitzero"`

	// In `repairs.remaining`, a node's work is every range that it holds, not only its primary
	// ranges.
	AllRanges bool `json:"all-ranges,omitzero"`

	// With the impact `load` or `down`: each run changes the ring in this way.
	Change *RingChange `json:"change,omitzero"`

	// With the impact `none`: runs take turns by `replicas.claim`, and the job needs the lease.
	Claims bool `json:"claims,omitzero"`

	// With the impact `none` and the same value in the manifest: the stage starts the first node
	// of a cluster, or stops all nodes for good.
	ClusterChange ClusterChange `json:"cluster-change,omitzero"`

	// Gates in addition to the manifest's. A stage with the impact `none` has no gates of either
	// kind.
	Gates []string `json:"gates,omitzero"`

	// The state that a job leaves if it ends in or right after this stage, and how to undo that.
	IfStopped string `json:"if-stopped,omitzero"`

	// Overrides the manifest's impact. It may be lower only if `lighter-stages` names this
	// stage.
	Impact Impact `json:"impact,omitzero"`

	// With the impact `load`: the node serves throughout, so the guard does not count it as out.
	// The strategy and the gates still apply. The manifest's `lighter-stages` must name the
	// stage.
	KeepsServing bool `json:"keeps-serving,omitzero"`

	// The maximum number of nodes at a time, even if the operator allows more.
	MaxConcurrency *int64 `json:"max-concurrency,omitzero"`

	// The job cannot succeed without a node of this stage, so the host does not advise to go on
	// without one. The operator can still skip it.
	NeedsAllNodes bool `json:"needs-all-nodes,omitzero"`

	// The stage calls `machines`, so a job without a provider is refused.
	NeedsProvider bool `json:"needs-provider,omitzero"`

	// With the impact `load` or `down`: no run starts while a node joins, leaves or moves.
	NeedsStableRing bool `json:"needs-stable-ring,omitzero"`

	// Machines that the job needs. The host adds a new host without an address for each, in this
	// order, and calls `plan` again. That second plan asks for none.
	NewMachines []NewMachine `json:"new-machines,omitzero"`

	// A description of the stage's irreversible effect. The job stops before the stage until the
	// operator passes `--yes-through`.
	NoWayBack string `json:"no-way-back,omitzero"`

	// Notes on the job's result that the plan already knows, such as that it is partial.
	Notes []ResultNote `json:"notes,omitzero"`

	// Only one of the selected nodes takes part: one that is up, if any is.
	Once bool `json:"once,omitzero"`

	// The job stops before the stage with this text, until `quorate continue`.
	Pause string `json:"pause,omitzero"`

	// With `keeps_serving`: the stage only reads the node's data, so it needs no lease. Nodes
	// are observed only if there is a gate, and a failure stops the stage only with
	// `--max-failures`.
	ReadOnly bool `json:"read-only,omitzero"`

	// Leaves out the racks that cannot get a range of the nodes that later stages take out of
	// the ring. In doubt, no node is left out.
	ReceiversOnly bool `json:"receivers-only,omitzero"`

	// The topology is read again before the nodes are selected.
	Refresh bool `json:"refresh,omitzero"`

	// The stage removes old backups, so the job cannot be undone. The job's own backup counts as
	// soon as only such stages are left, even if they fail.
	RemovesBackups bool `json:"removes-backups,omitzero"`

	// A run may leave its node without a part of its data. If the host ends such a run, the node
	// stays out as after the code `STAYS_OUT`.
	RisksData bool `json:"risks-data,omitzero"`

	// The targets that take part.
	Select Select `json:"select,omitzero"`

	// The minimum time between the end of the previous stage and this one, in milliseconds.
	SoakMS int64 `json:"soak-ms,omitzero"`

	// `one`, `topology`, `quorum` or `all`. The default is the operator's strategy, then the
	// manifest's.
	Strategy string `json:"strategy,omitzero"`

	// Without `change`: each run starts these streams, and the host monitors them.
	Streams *Streams `json:"streams,omitzero"`

	// A one-line description for `quorate plan`.
	Summary string `json:"summary,omitzero"`

	// Each run sends or fetches its node's data.
	Transfer *DataTransfer `json:"transfer,omitzero"`

	// Nodes may have closed CQL ports in this stage, and count as healthy without them.
	WithoutClients bool `json:"without-clients,omitzero"`
}

// A fact about the nodes that costs a query, and is therefore read only on request.
type StrategyFact string

// Fills `StrategyNode.seed`.
const StrategyFactSeeds = "seeds"

// Fills `StrategyNode.load_bytes`.
const StrategyFactLoad = "load"

// A strategy's description of itself, returned by `describe`.
type StrategyManifest struct {
	// The strategy's name, as typed: letters, digits, dashes and underscores.
	Name string `json:"name"`

	// The component's own version.
	Version string `json:"version"`

	// One line for `--help`.
	Summary string `json:"summary"`

	// Arguments that the strategy takes, in the order in which `--help` shows them.
	Arguments []Argument `json:"arguments,omitzero"`

	// If `true`, `propose` is called again whenever a node is confirmed. Otherwise it is called
	// again only when the topology changes.
	Dynamic bool `json:"dynamic,omitzero"`

	// The oldest host version that the component runs on.
	MinimumHost string `json:"minimum-host,omitzero"`

	// The facts that the host has to read for this strategy, once, when a job is created.
	Needs []StrategyFact `json:"needs,omitzero"`
}

// A target of the job.
type StrategyNode struct {
	// The number that identifies the node in a proposal.
	ID int64 `json:"id"`

	// The node's identifier within the job. It never changes during the job.
	Key string `json:"key"`

	// The node's data center.
	DataCenter string `json:"data-center"`

	// The node's rack. Racks of two data centers may have the same name.
	Rack string `json:"rack"`

	// The node's last observed state.
	State NodeState `json:"state"`

	// The node's phase in the job: `waiting`, `running`, `confirming`, `done`, `skipped` or
	// `failed`. A newer host may add phases.
	Phase string `json:"phase"`

	// The size of the node's data when the job was created, if `nodetool status` showed it.
	// Needs `StrategyFact.Load`.
	LoadBytes *int64 `json:"load-bytes,omitzero"`

	// The duration of the command's last run on this node in milliseconds, if it is known.
	PastDurationMS *int64 `json:"past-duration-ms,omitzero"`

	// `true` if the node was a seed when the job was created. Needs `StrategyFact.Seeds`.
	Seed *bool `json:"seed,omitzero"`

	// The number of additional nodes that may go out in this node's tightest replica set. Absent
	// if no replica set imposes a limit.
	Slack *int64 `json:"slack,omitzero"`

	// Cassandra's release when the topology was last read, if it is known: `5.0.4`.
	Version string `json:"version,omitzero"`
}

// The input of `propose`. A strategy has no other information.
type StrategyView struct {
	// The cluster's name.
	Cluster string `json:"cluster"`

	// The strategy's arguments by name. An argument with neither a value nor a default is
	// absent.
	Arguments map[string]any `json:"arguments"`

	// The targets of the job and no other nodes, in the same order at every call.
	Nodes []StrategyNode `json:"nodes"`
}

// The kinds of `Streams`.
type StreamKind string

// The run's node fetches its ranges with `nodetool rebuild`.
const StreamKindRebuild = "rebuild"

// The run's node sends SSTables, with `sstableloader` or the JMX operation `bulkLoad`.
const StreamKindBulkLoad = "bulk-load"

// The streams that each run of a stage starts. The host shows their bytes, and reports a
// stall.
type Streams struct {
	// The kind of streams.
	Kind StreamKind `json:"kind"`

	// The host reports a stall after this many milliseconds without a streamed byte. If absent,
	// after 30 minutes.
	StallMS *int64 `json:"stall-ms,omitzero"`
}

// The tokens after `start`, up to and including `end`. It may wrap around the ring.
type TokenSpan struct {
	// The start token, exclusive, in nodetool's format.
	Start string `json:"start"`

	// The end token, inclusive, in nodetool's format.
	End string `json:"end"`
}

// Every node of the cluster.
type Topology struct {
	// The cluster's name.
	Cluster string `json:"cluster"`

	// Its nodes, in ring order.
	Nodes []NodeFacts `json:"nodes"`
}

// A gate that doesn't hold on a claimed node.
type Unmet struct {
	// The node's key.
	Node string `json:"node"`

	// The gate, as the claim spelled it.
	Gate string `json:"gate"`

	// A description for the operator.
	Text string `json:"text"`

	// The gauge's value. Absent if the node did not report it.
	Value *int64 `json:"value,omitzero"`
}

// The value of an argument of the kind `upload`, which is typed as `LOCAL` or `LOCAL:REST`.
type Upload struct {
	// The local file's name, without its directory.
	Name string `json:"name"`

	// SHA-256 of the file when the job was created. `put` identifies the file by this digest.
	SHA256 string `json:"sha256"`

	// The size in bytes.
	Size int64 `json:"size"`

	// The text after the first colon. The command defines its meaning.
	Rest string `json:"rest,omitzero"`
}

// The hint for a mistake in a command line.
type UsageHint struct {
	// The mistakes: unknown flags, stray words after the command's name, or flags of the command
	// whose value is followed by a stray word.
	Words []string `json:"words"`

	// The hint.
	Text string `json:"text"`
}

// The result of a successful wait.
type WaitResult struct {
	// The duration of the wait in milliseconds.
	WaitedMS int64 `json:"waited-ms"`

	// The node as it is now.
	Node NodeFacts `json:"node"`
}

// An attribute that a command may set through `jmx-write`.
type WritableAttribute struct {
	// The name or pattern of beans in one of Cassandra's own domains.
	Bean string `json:"bean"`

	// The attribute's name, without wildcards.
	Attribute string `json:"attribute"`
}

// The options for writing a file. A replaced file keeps its owner and its group.
type WriteOptions struct {
	// The path at which the old file is saved first, with its owner and mode.
	Backup string `json:"backup,omitzero"`

	// Writes nothing. The call returns the facts that the file would have, or the reason why it
	// cannot be written.
	DryRun bool `json:"dry-run,omitzero"`

	// Permission bits in octal. The default is the mode of the replaced file, then that of a
	// copy's source, then `600`.
	Mode string `json:"mode,omitzero"`

	// For `put`: each `{{NAME}}` becomes the node's value of `--hosts-variables`.
	Render bool `json:"render,omitzero"`

	// SHA-256 of the file to replace. If absent, the file must not exist. A mismatch is the
	// error `changed`, unless the file already has the new content.
	Replaces string `json:"replaces,omitzero"`
}
