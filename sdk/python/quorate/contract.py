# Code generated from contract.schema.json. DO NOT EDIT.
"""The JSON documents of the plugin contract, as typed dicts."""

from typing import Any, Literal, NotRequired, TypedDict

# The policy for an action of which the host cannot find out whether it ended.
OnLost = Literal[
    # The node fails.
    "fail",
    # The action runs again as a new attempt. Use this only if it is safe to run twice.
    "again",
    # The action is expected to kill its own shell, as a reboot does, and ends when the node has
    # booted again. The error is `no-reboot` if the node keeps running for the action's time
    # limit, or for five minutes if there is no limit.
    "expected",
]

# The `options` document of `nodetool`, `shell` and `script`.
ActionOptions = TypedDict("ActionOptions", {
    # Variables that are added to the action's environment.
    "env": NotRequired[dict[str, str]],
    # Hides the output from the operator, and leaves it out of the job's outputs. The journal
    # keeps the part that the component receives.
    "internal": NotRequired[bool],
    # The program that runs a script, overriding its first line. Only scripts take one.
    "interpreter": NotRequired[str | None],
    # The policy for an action whose result is lost.
    "on-lost": NotRequired[OnLost],
    # Variables that get the value of a secret argument, each given as the argument's handle.
    "secret-env": NotRequired[dict[str, str]],
    # The handle of a secret argument whose value becomes the first line of standard input.
    "secret-stdin": NotRequired[str | None],
    # The action's time limit in milliseconds.
    "timeout-ms": NotRequired[int | None],
})

# The policy after a node has failed in a stage.
AfterFailure = Literal[
    # No later stage begins until the node has run again or the operator has skipped it.
    "stop",
    # The job continues without the node, and ends as failed. If the stage has an impact,
    # `--max-failures` still applies.
    "go-on",
]

# The type of an argument.
ArgumentKind = Literal[
    # Any text.
    "text",
    # A whole number.
    "integer",
    # A switch. The value is `true` if it is given.
    "flag",
    # A duration such as `90s` or `10m`. The value is in milliseconds.
    "duration",
    # A file on the operator's machine. The host reads it, and the value is its text.
    "file",
    # A file on the operator's machine that `files.put` may send to nodes; the value is an
    # `Upload`.
    "upload",
]

# The meaning of an argument to the host.
ArgumentRole = Literal[
    # The command line that stops and starts Cassandra. It gets the cluster's saved `service`.
    "service",
    # The directory of `cassandra.yaml`. It gets the cluster's saved `conf-dir`.
    "conf-dir",
    # The place of backups. It gets the cluster's saved `store`.
    "store",
    # A name, and never a program or a path. On a server, a plain word or an address then needs
    # no `--allow-shell`. Needs the grant `operator-arguments`.
    "identifier",
    # `KEYSPACE=NUMBER`, treated like an identifier.
    "replication-factor",
    # `COUNT [dc=NAME] [zones=A,B]` for the provider, treated like an identifier.
    "new-machines",
    # The keyspaces to work on. This also narrows the scope.
    "keyspaces",
    # With it, the command leaves out some data, so a backup is not complete.
    "narrows-scope",
    # Its values are tables that a repair leaves out, each as `TABLE` or `KEYSPACE.TABLE`.
    "excluded-tables",
    # With it, the command changes nothing. Needs the grant `skip-confirmation`.
    "only-reads",
    # A cluster cannot save a value for it.
    "never-saved",
    # The flag that `--output json` sets in a command with `report`.
    "json-output",
    # The keyspaces that the plan may list in `accept-loss`. Like the next four, it needs the
    # grant `exception-flags`, and an approval on a server.
    "accept-loss",
    # The keyspaces that the plan may list in `accept-fewer-replicas`.
    "accept-fewer-replicas",
    # The node that the plan may assassinate.
    "accept-data-loss",
    # The nodes that the plan may list in `also-dead`.
    "also-dead",
    # The flag with which the plan may set `allow-rack-change`.
    "allow-rack-change",
    # The node to replace. Self-healing fills it in.
    "dead-node",
    # One line of `new-hosts`. Self-healing and a cluster's description fill it in.
    "new-host",
    # It chooses the seeds. If a cluster saves it, self-healing wants no seed in every rack.
    "chooses-seeds",
    # The name under which a new cluster is saved.
    "saved-name",
    # Cassandra's `cluster_name`, for a job that has no ring to read it from.
    "cluster-name",
    # `KEY=VALUE` for the `cassandra.yaml` of a new cluster. Its description fills it in.
    "settings",
    # The superuser of a new cluster, which becomes its saved CQL login.
    "admin",
    # The password of that superuser. The host makes one if none is given.
    "admin-password",
    # The flag with which a new cluster has no logins, so the host makes no password.
    "no-auth",
    # The name of the cluster to delete, as the operator typed it. It is never saved.
    "confirmation",
    # The flag with which a deletion removes the data for good.
    "purges-data",
    # With this flag, a terminal asks before an irreversible stage, and then continues the job.
    "asks-to-continue",
    # The flag with which the command deletes machines.
    "deletes-machines",
    # The reason in a maintenance mark, and never a program or a path. On a server, any text
    # then needs no `--allow-shell`. Needs the grant `operator-arguments`.
    "maintenance-reason",
    # The duration after which a maintenance is overdue. Needs the grant `begin-maintenance`.
    "maintenance-time",
    # The secret key of the store. With the cluster's saved `store`, it gets the saved
    # `encrypt-key-from`. Needs the permission `remote-secrets`.
    "store-key",
    # A text that names a new place for the command's result. With it, the command's role
    # `irreversible` does not apply, and the stages alone decide the job's effect.
    "makes-copy",
    # The `cluster_name` of the cluster whose backup a new cluster gets. On a server, a request
    # names a cluster in its token's scope, and the server fills in its `cluster_name`.
    "source-cluster",
    # The value that the command gives its attributes through `jmx-write`. The same command with
    # their old value undoes the job, so `show` prints that line.
    "attribute-value",
]

# One argument of a command.
Argument = TypedDict("Argument", {
    # The argument's name: `--NAME` on the command line, and the key in `RunContext.arguments`.
    "name": str,
    # The type of the value.
    "kind": ArgumentKind,
    # One line for `--help`.
    "help": str,
    # The only values that a text takes; empty for any. On a server they need no
    # `--allow-shell`.
    "choices": NotRequired[list[str]],
    # The names of arguments that cannot be combined with this one.
    "conflicts": NotRequired[list[str]],
    # The value that applies if the argument is not given.
    "default": NotRequired[str | None],
    # The values of a single text with which the command has the role `drill`.
    "drill-values": NotRequired[list[str]],
    # A heading below which `--help` only names the flag, to keep the page short.
    "heading": NotRequired[str | None],
    # Help, completion and forms leave the argument out. It still works.
    "hidden": NotRequired[bool],
    # The values of a single text with which the command has the role `irreversible`.
    "irreversible-values": NotRequired[list[str]],
    # Giving it overrides a safety check. On a server, that needs an admin or a second operator.
    "needs-approval": NotRequired[bool],
    # The value, a `file` or a `text`, lists hosts that are to join the cluster, one on each
    # line: `ADDRESS [dc=NAME] [rack=NAME] [ssh=DESTINATION]`. The host makes them targets of
    # the job.
    "new-hosts": NotRequired[bool],
    # A single text that is typed without `--NAME`. A command has at most one.
    "positional": NotRequired[bool],
    # The value is a command line, whose first word `shell` may run besides the manifest's
    # `programs`. A default has to begin with one of those.
    "program": NotRequired[bool],
    # The values of a single text with which the command changes nothing, such as `list`. Needs
    # the grant `skip-confirmation`.
    "reading-values": NotRequired[list[str]],
    # The argument may be given more than once, and its value is a list.
    "repeated": NotRequired[bool],
    # The argument must be given.
    "required": NotRequired[bool],
    # The argument's meanings to the host.
    "roles": NotRequired[list[ArgumentRole]],
    # The default in the jobs of a server's schedule; `true` for a flag.
    "scheduled-default": NotRequired[str | None],
    # The value never appears in a log, a journal, an event or an error.
    "secret": NotRequired[bool],
    # The flag that help and printed command lines show instead of the name, without dashes.
    # `--NAME` still works, and the name stays the key of the value.
    "shown-as": NotRequired[str | None],
    # The argument has no `--NAME`, and takes all words after `--`.
    "trailing": NotRequired[bool],
    # `quorate set JOB NAME=VALUE` may change the value. The host calls `plan` to validate it.
    "tunable": NotRequired[bool],
    # The placeholder for the value in `--help`, such as `DIR`.
    "value-name": NotRequired[str | None],
})

# The new state of a backup.
BackupChange = Literal[
    # A file is missing or damaged.
    "damaged",
    # The damage that was known before this job is gone.
    "intact",
    # The backup was deleted.
    "removed",
    # This job reads all of the backup. That counts once its last stage is done on all its
    # nodes.
    "verified",
]

# A drill that has passed, or has found damage.
DrillResult = TypedDict("DrillResult", {
    # The time of the result, in milliseconds since 1970.
    "at": NotRequired[int],
    # The `created-ms` of the backups that it has reported as damaged. Empty if it has passed.
    "damaged": NotRequired[list[int]],
    # The `node` of its report, if it has made one.
    "node": NotRequired[str | None],
    # The `tag` of its report, if it has made one.
    "tag": NotRequired[str | None],
})

# A node of a `RingRecord`.
RingRecordMember = TypedDict("RingRecordMember", {
    # The node's host id.
    "host-id": str,
    # The node's address in gossip.
    "address": str,
    # One of the node's tokens, preferably the lowest.
    "token": NotRequired[str | None],
})

# The facts by which the ring of a backup is recognised. A command stores them with the
# backup.
RingRecord = TypedDict("RingRecord", {
    # Cassandra's `cluster_name`.
    "cluster": NotRequired[str],
    # A name that the command has given the ring. Records with the same id are of one ring, even
    # if they share no node.
    "id": NotRequired[str | None],
    # Some of the ring's nodes. Empty for a job that has read no ring.
    "members": NotRequired[list[RingRecordMember]],
})

# The answer of `backups.context`.
BackupContext = TypedDict("BackupContext", {
    # The last drills of the job's store that have passed or found damage, oldest first. The
    # store may not know of that damage yet.
    "drills": NotRequired[list[DrillResult]],
    # A server runs the job. The command should then remove a ring's last complete backup only
    # if an argument with `needs-approval` allows that.
    "has-approvals": NotRequired[bool],
    # The `node` of the last drill that passed, so that the next can take another.
    "last-drilled": NotRequired[str | None],
    # The `replication` map of each keyspace that is not local to a node, as in CQL.
    "replication": NotRequired[dict[str, dict[str, str]]],
    # The job's ring, without an id.
    "ring": NotRequired[RingRecord],
})

# The state of a `ListedBackup`.
ListedState = Literal[
    # It has every node of its ring.
    "complete",
    # It is finished, but lacks nodes.
    "partial",
    # Its job still runs, or has failed.
    "incomplete",
    # A file is missing or damaged.
    "damaged",
    # Its records cannot be read.
    "unreadable",
]

# A backup in a store.
ListedBackup = TypedDict("ListedBackup", {
    # Its size on all nodes, if that is known.
    "bytes": NotRequired[int | None],
    # The `created-ms` of the job that made it; 0 if that is unknown.
    "created-ms": NotRequired[int],
    # It is not of the job's ring.
    "other-ring": NotRequired[bool],
    # No purge removes it.
    "pinned": NotRequired[bool],
    # Its state.
    "state": NotRequired[ListedState],
    # Its content, each as `KEYSPACE` or `KEYSPACE.TABLE`. Empty for all tables.
    "tables": NotRequired[list[str]],
    # Its name.
    "tag": NotRequired[str],
})

# A fact for the history of a cluster.

# This job makes a backup. It counts once the job is done on all nodes of the ring.
BackupReportMade = TypedDict("BackupReportMade", {
    "event": Literal["made"],
    # `false` if the backup lacks keyspaces, tables or nodes, and so never counts.
    "complete": bool,
})

# Tables get old data, so the repairs that began before this report no longer count.
BackupReportRestored = TypedDict("BackupReportRestored", {
    "event": Literal["restored"],
    # Each is `KEYSPACE` or `KEYSPACE.TABLE`. Empty for all tables.
    "tables": NotRequired[list[str]],
})

# This job, which has the role `drill`, begins to restore a node's part of a backup. The
# drill has passed once the job is done.
BackupReportDrill = TypedDict("BackupReportDrill", {
    "event": Literal["drill"],
    # The name of the backup.
    "tag": str,
    # The address of the node whose part it is.
    "node": str,
    # The `created-ms` of the job that made the backup. With it, a pass does not end the alarm
    # for a newer backup.
    "backup": NotRequired[int | None],
})

# The state of earlier backups has changed.
BackupReportChanged = TypedDict("BackupReportChanged", {
    "event": Literal["changed"],
    # The `created-ms` of the jobs that made the backups.
    "backups": list[int],
    # The new state.
    "to": BackupChange,
    # The ring of the backups; `None` for the job's ring.
    "ring": NotRequired[RingRecord | None],
})

# The job's store has these backups now. The dashboard reads this report from a dry run, and
# the history ignores it.
BackupReportListed = TypedDict("BackupReportListed", {
    "event": Literal["listed"],
    # The backups, in any order. Several reports add up.
    "backups": list[ListedBackup],
})

BackupReport = (
    BackupReportMade
    | BackupReportRestored
    | BackupReportDrill
    | BackupReportChanged
    | BackupReportListed
)

# The kinds of `RingChange`.
ChangeKind = Literal[
    # The run's node, a new host, bootstraps.
    "join",
    # The run's node takes the tokens of `dead`. It is a new host, or `dead` itself for the same
    # address. Without `dead`, the run stops its own node and streams all of its data again.
    "replace",
    # The run's node is decommissioned.
    "leave",
    # The run's node coordinates the removal of `dead`, whose ranges other replicas stream.
    "remove",
    # The run's node removes an endpoint from gossip, and nothing is streamed. `dead` is absent
    # if the endpoint is not in the ring.
    "assassinate",
    # The run stops its node for good, and the next change replaces it. The quorum check
    # applies. The run is done when all observers show the node as down.
    "stop",
]

# A request for the exclusive use of nodes. A run gets all of them or none.
Claim = TypedDict("Claim", {
    # The keys of the nodes.
    "nodes": list[str],
    # The limits of gauges that each node should meet, in the syntax of `--gate`: `no-repair`,
    # `pending-compactions<21`.
    "gates": NotRequired[list[str]],
    # The maximum wait for the gates after the run has got the nodes, in milliseconds.
    "patience-ms": NotRequired[int],
})

# A gate that doesn't hold on a claimed node.
Unmet = TypedDict("Unmet", {
    # The node's key.
    "node": str,
    # The gate, as the claim spelled it.
    "gate": str,
    # A description for the operator.
    "text": str,
    # The gauge's value. Absent if the node did not report it.
    "value": NotRequired[int | None],
})

# A granted claim. The run holds the nodes even if some are down or miss a gate, and the
# command decides how to proceed.
Claimed = TypedDict("Claimed", {
    # The keys of the claimed nodes that the current node does not show as `UN`. If there are
    # any, the host has not waited for the gates.
    "down": NotRequired[list[str]],
    # The gates that still did not hold after `patience_ms`. The host does not wait for such a
    # gate again until its value rises or it has held once. The host always waits for a running
    # repair.
    "unmet": NotRequired[list[Unmet]],
})

# A change of a whole cluster, before or after which there is no ring.
ClusterChange = Literal[
    # The job begins with new hosts alone. The argument with the role `saved-name` names it.
    "create",
    # The job stops every node. The operator has to give the cluster's name.
    "delete",
]

# The kind of the values of a field.
FieldContent = Literal[
    # The address of a node.
    "node",
    # The name of a data center.
    "data-center",
    # The name of a rack.
    "rack",
    # The name of a keyspace.
    "keyspace",
    # `KEYSPACE.TABLE`, or also a keyspace if the value name is `KS[.TABLE]`.
    "table",
    # The tag of a backup in the cluster's store.
    "backup",
    # The share of the time in which a repair works, up to 1.
    "intensity",
]

# The field of one argument in a command's form.
FormField = TypedDict("FormField", {
    # The name of the argument.
    "argument": str,
    # A few words that name the field.
    "label": str,
    # The kind of its values. If absent, the argument's roles and its value name decide.
    "content": NotRequired[FieldContent | None],
    # The values of its menu. Unlike `choices`, they do not limit the argument.
    "menu": NotRequired[list[str]],
    # The field is folded away, like the arguments without a field.
    "rare": NotRequired[bool],
    # The field is shown only if one of these holds. Each is `ARGUMENT=VALUE`.
    "when": NotRequired[list[str]],
})

# A group of commands in `quorate --help`.
HelpGroup = Literal[
    # Set up and check.
    "check",
    # Change nodes.
    "nodes",
    # Repair, back up and maintain data.
    "data",
    # Maintain SSTables and snapshots.
    "sstables",
    # Create, change and delete clusters.
    "clusters",
    # Find faults, and measure.
    "measure",
]

# The hint for a mistake in a command line.
UsageHint = TypedDict("UsageHint", {
    # The mistakes: unknown flags, stray words after the command's name, or flags of the command
    # whose value is followed by a stray word.
    "words": list[str],
    # The hint.
    "text": str,
})

# The uses that a command can offer.
Purpose = Literal[
    # It lists the backups in the cluster's store.
    "list-backups",
    # It shows the contents of a backup.
    "show-backup",
    # It protects a backup from purges.
    "pin-backup",
    # It ends that protection.
    "unpin-backup",
    # It checks the files of a backup.
    "verify-backup",
    # It restores tables from a backup.
    "restore-backup",
    # It restarts Cassandra on a node.
    "restart-node",
    # Its dry run reports the nodes' certificates that expire soon as findings.
    "check-certificates",
    # It replaces the live rows with those of a backup. Its one argument is a flag.
    "roll-back",
]

# A use of a command for which the dashboard has a button or a list.
Offer = TypedDict("Offer", {
    # The use.
    "purpose": Purpose,
    # The arguments that choose it, each as `ARGUMENT=VALUE`. A flag has the value `true`.
    "arguments": NotRequired[list[str]],
})

# A command's part of the help pages and of usage errors.
CommandHelp = TypedDict("CommandHelp", {
    # Example calls, each without `quorate` and the command's name: `-c prod --canary`.
    "examples": NotRequired[list[str]],
    # The fields of the dashboard's form, in order. If there are any, the other optional
    # arguments are folded away.
    "form": NotRequired[list[FormField]],
    # The group in `quorate --help`. Without one, the command is listed with the user's own.
    "group": NotRequired[HelpGroup | None],
    # Hints for common mistakes in the command line.
    "hints": NotRequired[list[UsageHint]],
    # The buttons and lists of the dashboard that this command serves.
    "offers": NotRequired[list[Offer]],
    # The place in the group, lowest first. Commands without one come last.
    "position": NotRequired[int | None],
    # The help shows `--impact`, because only the operator knows the command's effect.
    "shows-impact": NotRequired[bool],
    # Unknown command names for which the host suggests this command.
    "suggest-for": NotRequired[list[str]],
})

# A fact about a whole command.
CommandRole = Literal[
    # It reboots its nodes' machines, so the host refuses the machine that it runs on.
    "reboots-machine",
    # It leaves its nodes down. The host marks each as in maintenance before its run, and
    # verifies that the other nodes see it down. Needs the grant `begin-maintenance`.
    "begins-maintenance",
    # It may start a node that is in maintenance. The host removes the mark after a run
    # succeeds. Needs the grant `end-maintenance`.
    "ends-maintenance",
    # It backs up its targets, so its schedules set the deadline of the backup alarm. Needs the
    # grant `report-backups`.
    "backup",
    # It changes nothing, so the shell asks no question. Needs the grant `skip-confirmation`.
    "only-reads",
    # Its work cannot be undone, unless an argument says that it only reads. A protected cluster
    # asks for consent. Unlike a stage's `no-way-back`, this does not stop the job.
    "irreversible",
    # It tests a restore on its new hosts, which are its only targets and never join the ring.
    # Its schedules set the deadline of the drill alarm. Needs the grant `report-backups`.
    "drill",
    # It repairs tables, so a server warns if its schedules are too far apart for their
    # `gc_grace_seconds`.
    "repair",
    # It judges the health of its nodes and changes nothing, so `--gate` can name it.
    "health-check",
    # A stage with `risks-data` gives its only node other data, so the host starts that node
    # although a data directory is empty.
    "replaces-data",
    # It writes the files for the next start and judges them itself, so the host does not refuse
    # a stop for a fault in the present ones.
    "changes-configuration",
]

# A condition of the current node that `cluster.wait` can wait for.

# Every gate of the node holds in one observation round.
ConditionHealthy = TypedDict("ConditionHealthy", {
    "condition": Literal["healthy"],
})

# Another node shows the node in this state.
ConditionState = TypedDict("ConditionState", {
    "condition": Literal["state"],
    # Two letters: `UN`.
    "is": str,
})

# Another node's `status` doesn't list the node.
ConditionLeft = TypedDict("ConditionLeft", {
    "condition": Literal["left"],
})

# `nodetool netstats` shows this mode on the node.
ConditionMode = TypedDict("ConditionMode", {
    "condition": Literal["mode"],
    # `NORMAL`, `DRAINED`, `LEAVING`, …
    "is": str,
})

# The node's Cassandra answers with this release.
ConditionVersion = TypedDict("ConditionVersion", {
    "condition": Literal["version"],
    # The release: `5.0.4`.
    "is": str,
})

# The node shows one schema version for each release.
ConditionSchemaAgreed = TypedDict("ConditionSchemaAgreed", {
    "condition": Literal["schema-agreed"],
})

# Nothing is streamed to the node or from it.
ConditionNoStreams = TypedDict("ConditionNoStreams", {
    "condition": Literal["no-streams"],
})

# No repair runs on the node.
ConditionNoRepair = TypedDict("ConditionNoRepair", {
    "condition": Literal["no-repair"],
})

# The node has few pending compactions.
ConditionPendingCompactions = TypedDict("ConditionPendingCompactions", {
    "condition": Literal["pending-compactions"],
    # The number of pending compactions must be less than this.
    "below": int,
})

# The node's shell answers, but Cassandra does not.
ConditionStopped = TypedDict("ConditionStopped", {
    "condition": Literal["stopped"],
})

# Nothing shows that the job's `--service` would fail to stop or start Cassandra on the
# node. If it is certain to fail, the wait fails at once with the code `service`.
ConditionServiceControllable = TypedDict("ConditionServiceControllable", {
    "condition": Literal["service-controllable"],
})

# The node's shell answers.
ConditionReachable = TypedDict("ConditionReachable", {
    "condition": Literal["reachable"],
})

# The node's machine has rebooted.
ConditionBootChanged = TypedDict("ConditionBootChanged", {
    "condition": Literal["boot-changed"],
    # The `boot` that `refresh` returned before the reboot.
    "from": str,
})

Condition = (
    ConditionHealthy
    | ConditionState
    | ConditionLeft
    | ConditionMode
    | ConditionVersion
    | ConditionSchemaAgreed
    | ConditionNoStreams
    | ConditionNoRepair
    | ConditionPendingCompactions
    | ConditionStopped
    | ConditionServiceControllable
    | ConditionReachable
    | ConditionBootChanged
)

# A role to log in as.
CqlLogin = TypedDict("CqlLogin", {
    # The role's name.
    "user": str,
    # The handle of its password.
    "password": str,
})

# Where and how a statement runs.
CqlOptions = TypedDict("CqlOptions", {
    # The consistency level. If absent, `LOCAL_QUORUM`.
    "consistency": NotRequired[str | None],
    # Replaces the job's CQL login.
    "login": NotRequired[CqlLogin | None],
    # Connects to 127.0.0.1 on the node, through an SSH tunnel.
    "loopback": NotRequired[bool],
    # The key of the coordinator; for a change, that of a target. If absent, the current node.
    "node": NotRequired[str | None],
    # The time limit in milliseconds. If absent, one minute.
    "timeout-ms": NotRequired[int | None],
})

# The result of a statement.
CqlRows = TypedDict("CqlRows", {
    # The names of the columns.
    "columns": NotRequired[list[str]],
    # Each row's values, in the order of the columns.
    "rows": NotRequired[list[list[Any]]],
    # Cassandra's warnings.
    "warnings": NotRequired[list[str]],
})

# The data that each run of a stage sends or fetches. A plan shows its size and the expected
# time.
DataTransfer = TypedDict("DataTransfer", {
    # The limit that the command keeps on each node, if it has one.
    "bytes-per-second": NotRequired[int | None],
})

# The step that helps after a failed run. It selects the advice at the end of a job, and
# changes no decision of the scheduler.
Remedy = Literal[
    # Fix the cause on the node, and run the node again.
    "retry",
    # Start a new job, because no retry can succeed.
    "new-job",
    # Correct an argument, and start a new job.
    "correct-argument",
    # Correct the change, and start a new job. The run has undone it and seen the node healthy.
    "correct-change",
    # Follow the steps in the failure's message.
    "manual",
]

# The member `extra` of an error.
ErrorExtra = TypedDict("ErrorExtra", {
    # The name of the command's argument that is at fault.
    "argument": NotRequired[str | None],
    # The gate at which a `wait` timed out, such as `hints`; or `starting`, with `nodetool`.
    "gate": NotRequired[str | None],
    # The step that helps after a command's failure.
    "remedy": NotRequired[Remedy | None],
    # The end of the action's standard error at the time of the error.
    "stderr": NotRequired[str],
    # The end of the action's standard output at the time of the error.
    "stdout": NotRequired[str],
    # The time in milliseconds after which the host gave up. Set with the code `timed-out`.
    "timeout-ms": NotRequired[int | None],
    # The value at fault, if that argument is repeated. Of `KEY=VALUE`, the key is enough.
    "value": NotRequired[str | None],
})

# The metadata of a file or directory.
FileFacts = TypedDict("FileFacts", {
    # The path with symbolic links resolved.
    "path": str,
    # The size in bytes.
    "size": int,
    # Permission bits in octal: `644`.
    "mode": str,
    # The last change, in milliseconds since 1970 by the node's clock.
    "modified-ms": int,
    # Whether the account that actions run as could replace the file and keep its owner.
    "replaceable": bool,
    # SHA-256 of a regular file, in lower-case hexadecimal; a directory has none.
    "sha256": NotRequired[str | None],
})

# The `extra` member of a finished action. It has no members yet.
FinishedExtra = TypedDict("FinishedExtra", {
})

# Nodes that the strategy allows to be out together.
Group = TypedDict("Group", {
    # The ids of waiting nodes, in order of preference.
    "nodes": list[int],
    # The maximum number of this group's nodes that are out at the same time; at least 1. If
    # absent, as many as the guard admits.
    "max-out": NotRequired[int | None],
    # The job stops after this group, and `continue` resumes with the next.
    "pause-after": NotRequired[bool],
})

# The context of a command that runs as a health check of another job.
HealthCheckContext = TypedDict("HealthCheckContext", {
    # The value that this node's run set in the first stage, before that job began its work.
    # Absent in that first check, and for a node that it did not cover.
    "baseline": NotRequired[Any],
    # The baseline of another node, for one that the first check did not cover, such as a new
    # one.
    "peer-baseline": NotRequired[Any],
})

# A command's effect on its node, which decides how the node is guarded. The variants are
# ordered from the least effect to the greatest.
Impact = Literal[
    # The node serves as before. The strategy alone decides when it runs.
    "none",
    # The node serves more slowly. It is guarded as for `down`.
    "load",
    # The node stops serving for a while.
    "down",
]

# An operation of one of Cassandra's MBeans.

# Fails the repairs that the node coordinates, and forgets those in which it takes part.
JmxOperationTerminateRepairs = TypedDict("JmxOperationTerminateRepairs", {
    "operation": Literal["terminate-repairs"],
})

# Returns the number of repairs that the node coordinates or takes part in. It only reads.
JmxOperationCountRepairs = TypedDict("JmxOperationCountRepairs", {
    "operation": Literal["count-repairs"],
})

# Does what `nodetool import` does. Returns the directories that have failed.
JmxOperationImportSstables = TypedDict("JmxOperationImportSstables", {
    "operation": Literal["import-sstables"],
    # The keyspace's name, without quotes.
    "keyspace": str,
    # The table's name, without quotes.
    "table": str,
    # The absolute path from which Cassandra moves the SSTables.
    "directory": str,
    # Refuses SSTables with tokens that the node does not own.
    "verify-tokens": bool,
})

# Does what `nodetool refresh` does.
JmxOperationLoadNewSstables = TypedDict("JmxOperationLoadNewSstables", {
    "operation": Literal["load-new-sstables"],
    # The keyspace's name, without quotes.
    "keyspace": str,
    # The table's name, without quotes.
    "table": str,
})

# Streams SSTables to the nodes that own their rows.
JmxOperationBulkLoad = TypedDict("JmxOperationBulkLoad", {
    "operation": Literal["bulk-load"],
    # An absolute path that ends in `KEYSPACE/TABLE`.
    "directory": str,
})

JmxOperation = (
    JmxOperationTerminateRepairs
    | JmxOperationCountRepairs
    | JmxOperationImportSstables
    | JmxOperationLoadNewSstables
    | JmxOperationBulkLoad
)

# The node and the time limit of a call over JMX.
JmxOptions = TypedDict("JmxOptions", {
    # The key of the node. If absent, the current node.
    "node": NotRequired[str | None],
    # The time limit in milliseconds. If absent, a read has one minute, and a change 30 days.
    "timeout-ms": NotRequired[int | None],
})

# The state of another job, which shows whether that job may still need its snapshots.
JobState = Literal[
    # The job runs, or can be continued.
    "open",
    # The job is done or cancelled. If it was interrupted, its last commands may still run.
    "closed",
    # quorate has no such job on this cluster.
    "unknown",
]

# A keyspace whose replicas can be computed from the ring.
Keyspace = TypedDict("Keyspace", {
    # The name, without quotes.
    "name": str,
    # The number of replicas of each range, over all data centers.
    "replicas": int,
})

# Facts that were just read from the node itself. A fact that the node did not report is
# absent.
LiveFacts = TypedDict("LiveFacts", {
    # An identifier of the machine's current boot.
    "boot": NotRequired[str | None],
    # The gossip generation: roughly the start of the process, in seconds since 1970.
    "generation": NotRequired[int | None],
    # The mode of `nodetool netstats`: `NORMAL`.
    "mode": NotRequired[str | None],
    # Whether the node accepts CQL clients.
    "serving": NotRequired[bool | None],
})

# A machine that the cluster owns.
Machine = TypedDict("Machine", {
    # Its name, unique among the cluster's machines.
    "name": str,
    # The provider's id of the machine.
    "id": str,
    # The IP address of its node.
    "address": str,
})

# A permission that the host checks at the call or in the plan. A manifest asks for it, or
# the operator grants it to an installed plugin.
Permission = Literal[
    # Plan stages with a `RingChange`.
    "change-ring",
    # Plan `accept-loss`, `also-dead` or `allow-rack-change` without the operator's flag.
    "override-ring-checks",
    # Log in with `DEFAULT_PASSWORD`.
    "default-login",
    # Make nodetool calls that read, move or delete files in a directory of the plugin's choice.
    "nodetool-files",
    # Give the values of secret arguments to programs and scripts on nodes.
    "remote-secrets",
    # Add repairs to the cluster's history.
    "report-repairs",
    # Add backups, purges and damage to the cluster's history.
    "report-backups",
    # Take plain words from a server's operators who have no `--allow-shell`.
    "operator-arguments",
    # Count as a command that only reads.
    "skip-confirmation",
    # Name the flags by which the operator allows an exception from the topology check.
    "exception-flags",
    # Mark nodes as in maintenance.
    "begin-maintenance",
    # Work on nodes that are in maintenance, and remove their marks.
    "end-maintenance",
]

# An attribute that a command may set through `jmx-write`.
WritableAttribute = TypedDict("WritableAttribute", {
    # The name or pattern of beans in one of Cassandra's own domains.
    "bean": str,
    # The attribute's name, without wildcards.
    "attribute": str,
})

# A command's description of itself, returned by `describe`.
Manifest = TypedDict("Manifest", {
    # The command's name, as typed: letters, digits, dashes and underscores.
    "name": str,
    # The component's own version.
    "version": str,
    # One line for `--help`.
    "summary": str,
    # The command's effect on the node that it runs on.
    "impact": Impact,
    # Arguments that the command takes, in the order in which `--help` shows them.
    "arguments": NotRequired[list[Argument]],
    # The MBeans that it reads through `jmx`, each as a name or a pattern. Empty: Cassandra's
    # metrics, and the JVM's memory and garbage collectors.
    "beans": NotRequired[list[str]],
    # The command creates or deletes a whole cluster.
    "cluster-change": NotRequired[ClusterChange | None],
    # Whether clusters run at the same time by default.
    "cluster-parallel": NotRequired[bool],
    # Whether data centers run at the same time by default.
    "dc-parallel": NotRequired[bool],
    # The directories that it reads through `files` and `peer-files`. If this list and
    # `writable_directories` are both empty, no file is excluded.
    "directories": NotRequired[list[str]],
    # The names of the stages that change nothing, anywhere. A dry run runs those with which its
    # plan begins. Each needs the impact `none`.
    "dry-run-stages": NotRequired[list[str]],
    # Conditions that must hold, besides the host's own, before a node counts as healthy again.
    # Each has the syntax of `--gate`: `new-process`. The host refuses to run a command with an
    # unknown gate.
    "gates": NotRequired[list[str]],
    # The stage that self-healing passes to `--yes-through`, since nobody is there to resume.
    "heal-through": NotRequired[str | None],
    # The group, examples and hints of the command in the host's help.
    "help": NotRequired[CommandHelp],
    # The names of the operations that it invokes through `jmx-change`. Others are denied.
    "jmx-operations": NotRequired[list[str]],
    # The names of the stages that may have less impact. They are shown at installation, because
    # the guard does not check a stage with the impact `none`.
    "lighter-stages": NotRequired[list[str]],
    # The oldest host version that the component runs on.
    "minimum-host": NotRequired[str | None],
    # The reason why `--canary` does not fit the command. The host hides and refuses that flag.
    "no-canary": NotRequired[str | None],
    # The only commands that it gives to `nodetool`. Empty: any command.
    "nodetool-commands": NotRequired[list[str]],
    # The command imports `cql` or `cql-change`, but can work without them. It is then accepted
    # with `--via nodetool`, where its statements fail with the code `cql-login`.
    "optional-cql": NotRequired[bool],
    # If new hosts are listed, the job runs on them alone and reads no ring. The argument with
    # the role `cluster-name` then names the cluster. Every stage must have the impact `none`.
    "optional-ring": NotRequired[bool],
    # The permissions that the command needs besides its imports. They must be granted at
    # installation.
    "permissions": NotRequired[list[Permission]],
    # The programs that the command runs through `shell`, each as the first word of a command
    # line. They are shown at installation, and others are denied. An empty list allows any
    # program.
    "programs": NotRequired[list[str]],
    # Standard output has only the command's answer: the output of its remote commands, and the
    # report of `results`. Progress goes to standard error.
    "report": NotRequired[bool],
    # The roles of the command; the list may be empty. If it is absent, the host ignores the
    # roles of the arguments, and infers all roles from names.
    "roles": NotRequired[list[CommandRole] | None],
    # The keys of cassandra.yaml whose running values `settings-save` may save. A key also
    # covers its older and newer names.
    "saved-settings": NotRequired[list[str]],
    # The keys of cassandra.yaml that `settings-change` may edit. A key also covers its
    # children, and its older and newer names.
    "settings": NotRequired[list[str]],
    # The command's default strategy. If absent, the host's default applies: `topology`.
    "strategy": NotRequired[str | None],
    # The tables that it reads, each as `KEYSPACE` or `KEYSPACE.TABLE`. If this list and
    # `writable_tables` are both empty, no table is excluded.
    "tables": NotRequired[list[str]],
    # The environment variables that the command sets for `programs`, and that are shown with
    # them. Others are denied, because a variable can make a program run another one. Ignored if
    # `programs` is empty.
    "variables": NotRequired[list[str]],
    # The attributes that it sets through `jmx-write`. Others are denied.
    "writable-attributes": NotRequired[list[WritableAttribute]],
    # The directories in which it reads, writes and removes files.
    "writable-directories": NotRequired[list[str]],
    # The tables that it reads and changes.
    "writable-tables": NotRequired[list[str]],
})

# A machine that a plan needs.
NewMachine = TypedDict("NewMachine", {
    # The data center of its node.
    "data-center": str,
    # The rack of its node, which is the provider's availability zone.
    "rack": str,
})

# Status and state as `nodetool status` prints them.
NodeState = str

# A node as the cluster shows it.
NodeFacts = TypedDict("NodeFacts", {
    # The node's identifier within the job. It never changes during the job.
    "key": str,
    # The address that gossip shows.
    "address": str,
    # The node's data center.
    "data-center": str,
    # The node's rack.
    "rack": str,
    # The node's state when these facts were read.
    "state": NodeState,
    # Cassandra's host id, if the cluster knows one.
    "host-id": NotRequired[str | None],
    # Facts that only `refresh` returns.
    "live": NotRequired[LiveFacts | None],
    # Cassandra's release version, if it is known: `5.0.4`.
    "version": NotRequired[str | None],
})

# A statement for the last line of a completed job, from a stage of the plan or from a run.
# Texts are short clauses in lower case. Equal texts are shown once.

# The result is partial.
ResultNotePartial = TypedDict("ResultNotePartial", {
    "kind": Literal["partial"],
    # The part that is missing, or the part that is covered.
    "text": str,
})

# A part of the work. The host adds up the shares of one subject in a stage, and the result
# is partial if they are less than the whole.
ResultNoteShare = TypedDict("ResultNoteShare", {
    "kind": Literal["share"],
    # The subject: `the ring`.
    "of": str,
    # The size of the part, rounded up so that all parts reach `ResultNote.WHOLE`.
    "billionths": int,
})

# The job has made something that the operator needs later, such as a backup. The first such
# note is shown, or a later one whose text contains it.
ResultNoteProduct = TypedDict("ResultNoteProduct", {
    "kind": Literal["product"],
    # A clause that names it: `backed up as nightly-2rwq63lq`.
    "text": str,
})

# The operator has more to do after the job.
ResultNoteNextStep = TypedDict("ResultNoteNextStep", {
    "kind": Literal["next-step"],
    # The instruction, with any command in backticks.
    "text": str,
})

# The way to take back the change of the run's node with another job of the same command.
# `show` prints one command line for all nodes with equal notes, however the job has ended.
ResultNoteUndo = TypedDict("ResultNoteUndo", {
    "kind": Literal["undo"],
    # The command's arguments, each with its values as they are typed. A flag has no values.
    # Without any argument, the change cannot be undone.
    "arguments": NotRequired[dict[str, list[str]]],
    # The arguments of this job that the other job needs too.
    "keep": NotRequired[list[str]],
    # A later stage makes the change. The note counts once such a stage starts on the node.
    "planned": NotRequired[bool],
    # A remark for the operator, or the reason why the change cannot be undone.
    "text": NotRequired[str],
})

ResultNote = (
    ResultNotePartial
    | ResultNoteShare
    | ResultNoteProduct
    | ResultNoteNextStep
    | ResultNoteUndo
)

OutcomeStatus = Literal[
    "done",
    "skipped",
]

# The JSON document that a successful run returns.
Outcome = TypedDict("Outcome", {
    "status": OutcomeStatus,
    "notes": NotRequired[list[ResultNote]],
    "summary": NotRequired[str],
})

# The context that `plan` receives.
PlanContext = TypedDict("PlanContext", {
    # The cluster's name. It is empty in the first call of `plan`, which checks the arguments
    # before the ring is read. A failure of that call is reported as a usage error.
    "cluster": str,
    # The command's arguments by name.
    "arguments": dict[str, Any],
    # The plan is for the checks of a dry run, so it may begin with stages that a job lacks.
    # Only a command with `dry-run-stages` gets this further call.
    "dry-run": NotRequired[bool],
    # The keys of the new hosts that were not in the ring when the job was created.
    "new-hosts": NotRequired[list[str]],
    # Every node of the cluster, followed by the new hosts. Empty before the ring is read.
    "nodes": NotRequired[list[NodeFacts]],
    # The `replication` map of each keyspace that has replicas, with the short name of its
    # class.
    "replication": NotRequired[dict[str, dict[str, str]]],
    # The keys of the job's targets.
    "targets": NotRequired[list[str]],
})

# The change of the ring that each run of a stage makes. The host starts one run at a time,
# in the order of `select.keys`, and only while its rule for topology changes holds.
RingChange = TypedDict("RingChange", {
    # The kind of change.
    "kind": ChangeKind,
    # Keyspaces that may lose the ranges of which no live replica is left.
    "accept-loss": NotRequired[list[str]],
    # The change may add or remove a rack, although that moves a replica of every range.
    "allow-rack-change": NotRequired[bool],
    # The keys of other dead nodes, which do not block the change. Not for `join` and `leave`.
    "also-dead": NotRequired[list[str]],
    # The key of the dead node that is replaced or removed.
    "dead": NotRequired[str | None],
    # The host reports a stall after this many milliseconds without a streamed byte. If absent,
    # after 30 minutes.
    "stall-ms": NotRequired[int | None],
    # The stage's joins add whole data centers, or its leaves remove them. Only system keyspaces
    # may have replicas in a data center that is removed.
    "whole-data-center": NotRequired[bool],
})

# A filter that selects the targets that meet all given criteria when the stage begins. Only
# `failed-of` selects a target that failed in an earlier stage. A target that the operator
# has skipped is never selected.
Select = TypedDict("Select", {
    # The nodes of this data center.
    "data-center": NotRequired[str | None],
    # The nodes that were done in this earlier stage, and not skipped.
    "done-of": NotRequired[str | None],
    # The nodes that failed in this earlier stage.
    "failed-of": NotRequired[str | None],
    # The maximum number of nodes to select. Nodes that are up come first.
    "first": NotRequired[int | None],
    # The nodes with these keys.
    "keys": NotRequired[list[str] | None],
    # The nodes of this rack.
    "rack": NotRequired[str | None],
    # The nodes that this earlier stage didn't select.
    "rest-of": NotRequired[str | None],
    # The nodes in this state: `UN`.
    "state": NotRequired[str | None],
    # The nodes of this release (`4.1.9`) or line (`4.1`).
    "version": NotRequired[str | None],
})

# The kinds of `Streams`.
StreamKind = Literal[
    # The run's node fetches its ranges with `nodetool rebuild`.
    "rebuild",
    # The run's node sends SSTables, with `sstableloader` or the JMX operation `bulkLoad`.
    "bulk-load",
]

# The streams that each run of a stage starts. The host shows their bytes, and reports a
# stall.
Streams = TypedDict("Streams", {
    # The kind of streams.
    "kind": StreamKind,
    # The host reports a stall after this many milliseconds without a streamed byte. If absent,
    # after 30 minutes.
    "stall-ms": NotRequired[int | None],
})

# One pass over nodes. A stage begins when the one before it has ended on all its nodes.
Stage = TypedDict("Stage", {
    # The stage's name. It is passed to `run`, and is part of every action's id.
    "name": str,
    # With a `change` that removes a dead node: keyspaces that may be left with fewer nodes than
    # their replication factor. The operator must name each with `--accept-fewer-replicas`.
    "accept-fewer-replicas": NotRequired[list[str]],
    # The policy after a node has failed.
    "after-failure": NotRequired[AfterFailure],
    # With `once` and the impact `none`: if the chosen node fails, up to two others are tried.
    "again-elsewhere": NotRequired[bool],
    # In `repairs.remaining`, a node's work is every range that it holds, not only its primary
    # ranges.
    "all-ranges": NotRequired[bool],
    # With the impact `load` or `down`: each run changes the ring in this way.
    "change": NotRequired[RingChange | None],
    # With the impact `none`: runs take turns by `replicas.claim`, and the job needs the lease.
    "claims": NotRequired[bool],
    # With the impact `none` and the same value in the manifest: the stage starts the first node
    # of a cluster, or stops all nodes for good.
    "cluster-change": NotRequired[ClusterChange | None],
    # Gates in addition to the manifest's. A stage with the impact `none` has no gates of either
    # kind.
    "gates": NotRequired[list[str]],
    # The state that a job leaves if it ends in or right after this stage, and how to undo that.
    "if-stopped": NotRequired[str | None],
    # Overrides the manifest's impact. It may be lower only if `lighter-stages` names this
    # stage.
    "impact": NotRequired[Impact | None],
    # With the impact `load`: the node serves throughout, so the guard does not count it as out.
    # The strategy and the gates still apply. The manifest's `lighter-stages` must name the
    # stage.
    "keeps-serving": NotRequired[bool],
    # The maximum number of nodes at a time, even if the operator allows more.
    "max-concurrency": NotRequired[int | None],
    # The job cannot succeed without a node of this stage, so the host does not advise to go on
    # without one. The operator can still skip it.
    "needs-all-nodes": NotRequired[bool],
    # The stage calls `machines`, so a job without a provider is refused.
    "needs-provider": NotRequired[bool],
    # With the impact `load` or `down`: no run starts while a node joins, leaves or moves.
    "needs-stable-ring": NotRequired[bool],
    # Machines that the job needs. The host adds a new host without an address for each, in this
    # order, and calls `plan` again. That second plan asks for none.
    "new-machines": NotRequired[list[NewMachine]],
    # A description of the stage's irreversible effect. The job stops before the stage until the
    # operator passes `--yes-through`.
    "no-way-back": NotRequired[str | None],
    # Notes on the job's result that the plan already knows, such as that it is partial.
    "notes": NotRequired[list[ResultNote]],
    # Only one of the selected nodes takes part: one that is up, if any is.
    "once": NotRequired[bool],
    # The job stops before the stage with this text, until `quorate continue`.
    "pause": NotRequired[str | None],
    # With `keeps_serving`: the stage only reads the node's data, so it needs no lease. Nodes
    # are observed only if there is a gate, and a failure stops the stage only with
    # `--max-failures`.
    "read-only": NotRequired[bool],
    # Leaves out the racks that cannot get a range of the nodes that later stages take out of
    # the ring. In doubt, no node is left out.
    "receivers-only": NotRequired[bool],
    # The topology is read again before the nodes are selected.
    "refresh": NotRequired[bool],
    # The stage removes old backups, so the job cannot be undone. The job's own backup counts as
    # soon as only such stages are left, even if they fail.
    "removes-backups": NotRequired[bool],
    # A run may leave its node without a part of its data. If the host ends such a run, the node
    # stays out as after the code `STAYS_OUT`.
    "risks-data": NotRequired[bool],
    # The targets that take part.
    "select": NotRequired[Select],
    # The minimum time between the end of the previous stage and this one, in milliseconds.
    "soak-ms": NotRequired[int],
    # `one`, `topology`, `quorum` or `all`. The default is the operator's strategy, then the
    # manifest's.
    "strategy": NotRequired[str | None],
    # Without `change`: each run starts these streams, and the host monitors them.
    "streams": NotRequired[Streams | None],
    # A one-line description for `quorate plan`.
    "summary": NotRequired[str],
    # Each run sends or fetches its node's data.
    "transfer": NotRequired[DataTransfer | None],
    # Nodes may have closed CQL ports in this stage, and count as healthy without them.
    "without-clients": NotRequired[bool],
})

# The result of `plan`.
PlanDocument = TypedDict("PlanDocument", {
    # The stages in order. An empty list means one stage named `main` over all targets.
    "stages": NotRequired[list[Stage]],
})

# The result of `propose`. Nodes that are in no group are not started.
Proposal = TypedDict("Proposal", {
    # The groups in order. A group starts when the previous one is confirmed.
    "groups": list[Group],
})

# The tokens after `start`, up to and including `end`. The range wraps around the ring if
# its end is not greater than its start.
Range = TypedDict("Range", {
    # The start token, exclusive, in nodetool's format.
    "start": str,
    # The end token, inclusive, in nodetool's format.
    "end": str,
    # Keys of the replicas in all data centers.
    "replicas": list[str],
})

# The ranges that are not repaired yet. None crosses a token of the current ring, and each
# has at least two replicas.
RemainingRanges = TypedDict("RemainingRanges", {
    # The node's work: its primary ranges at the start of the stage, as far as it still holds
    # them, and ranges that it has taken over from other nodes of the stage.
    "ranges": NotRequired[list[Range]],
    # Keys of the nodes of the stage that would repair stranded ranges if they ran again.
    "retry": NotRequired[list[str]],
    # The work of other unfinished nodes, as far as its replicas are those of one of `ranges`.
    "shared": NotRequired[list[Range]],
    # Ranges that have moved, and that no unfinished node of the stage holds.
    "stranded": NotRequired[list[Range]],
})

# The repair that a run wants. A journalled repair counts if it did at least as much.
RepairQuery = TypedDict("RepairQuery", {
    # The keyspace.
    "keyspace": str,
    # Only the replicas in this data center matter, and they divide the ring among themselves.
    "data-center": NotRequired[str | None],
    # Incremental repairs count too.
    "incremental": NotRequired[bool],
    # Asks for `RemainingRanges.shared` too.
    "shared": NotRequired[bool],
    # A repair counts only if it began at this time or later, in milliseconds since 1970.
    "since-ms": NotRequired[int],
    # A repair counts only if it included all of these tables; without any, every table.
    "tables": NotRequired[list[str]],
})

# The tokens after `start`, up to and including `end`. It may wrap around the ring.
TokenSpan = TypedDict("TokenSpan", {
    # The start token, exclusive, in nodetool's format.
    "start": str,
    # The end token, inclusive, in nodetool's format.
    "end": str,
})

# One repair for which Cassandra has reported success.
RepairedRanges = TypedDict("RepairedRanges", {
    # The keyspace.
    "keyspace": str,
    # The start of the repair, in milliseconds since 1970.
    "began-ms": int,
    # The tokens.
    "ranges": list[TokenSpan],
    # The only data center whose replicas took part; `None` if all replicas did.
    "data-center": NotRequired[str | None],
    # The tables that were left out on purpose.
    "excluded-tables": NotRequired[list[str]],
    # Only data that was not marked as repaired took part.
    "incremental": NotRequired[bool],
    # The tables; empty for every table that existed at `began_ms`.
    "tables": NotRequired[list[str]],
})

# The ring as the job knows it.
RingState = TypedDict("RingState", {
    # Changes when tokens, members or keyspaces change.
    "id": str,
    # The current node is no longer in the ring.
    "has-left": NotRequired[bool],
})

# The context that `run` receives with the node.
RunContext = TypedDict("RunContext", {
    # The job's id.
    "job": str,
    # The stage's name.
    "stage": str,
    # 1 for the first attempt on this node.
    "attempt": int,
    # The cluster's name.
    "cluster": str,
    # The command's arguments by name. An argument with neither a value nor a default is absent.
    "arguments": dict[str, Any],
    # When the job was created, in milliseconds since 1970.
    "created-ms": NotRequired[int],
    # Present if the command runs as a health check of another job.
    "health-check": NotRequired[HealthCheckContext | None],
    # The number of the job's targets that take no part in this stage, because `select` excludes
    # them, the operator has skipped them earlier, or they have left the ring.
    "left-out": NotRequired[int],
    # The keys of the new hosts that were not in the ring when the job was created.
    "new-hosts": NotRequired[list[str]],
    # The number of the targets in this stage.
    "target-count": NotRequired[int],
    # The node's position among the targets in this stage, from 0. Runs can divide work by it.
    "target-index": NotRequired[int],
    # The keys of all targets of the job, in a stage with `once`. In other stages each node
    # would hold a copy, so their runs call `results.targets` if they need one.
    "targets": NotRequired[list[str] | None],
    # The time limit for one node in milliseconds, if the operator set one.
    "timeout-ms": NotRequired[int | None],
})

# A fact about the nodes that costs a query, and is therefore read only on request.
StrategyFact = Literal[
    # Fills `StrategyNode.seed`.
    "seeds",
    # Fills `StrategyNode.load_bytes`.
    "load",
]

# A strategy's description of itself, returned by `describe`.
StrategyManifest = TypedDict("StrategyManifest", {
    # The strategy's name, as typed: letters, digits, dashes and underscores.
    "name": str,
    # The component's own version.
    "version": str,
    # One line for `--help`.
    "summary": str,
    # Arguments that the strategy takes, in the order in which `--help` shows them.
    "arguments": NotRequired[list[Argument]],
    # If `true`, `propose` is called again whenever a node is confirmed. Otherwise it is called
    # again only when the topology changes.
    "dynamic": NotRequired[bool],
    # The oldest host version that the component runs on.
    "minimum-host": NotRequired[str | None],
    # The facts that the host has to read for this strategy, once, when a job is created.
    "needs": NotRequired[list[StrategyFact]],
})

# A target of the job.
StrategyNode = TypedDict("StrategyNode", {
    # The number that identifies the node in a proposal.
    "id": int,
    # The node's identifier within the job. It never changes during the job.
    "key": str,
    # The node's data center.
    "data-center": str,
    # The node's rack. Racks of two data centers may have the same name.
    "rack": str,
    # The node's last observed state.
    "state": NodeState,
    # The node's phase in the job: `waiting`, `running`, `confirming`, `done`, `skipped` or
    # `failed`. A newer host may add phases.
    "phase": str,
    # The size of the node's data when the job was created, if `nodetool status` showed it.
    # Needs `StrategyFact.Load`.
    "load-bytes": NotRequired[int | None],
    # The duration of the command's last run on this node in milliseconds, if it is known.
    "past-duration-ms": NotRequired[int | None],
    # `true` if the node was a seed when the job was created. Needs `StrategyFact.Seeds`.
    "seed": NotRequired[bool | None],
    # The number of additional nodes that may go out in this node's tightest replica set. Absent
    # if no replica set imposes a limit.
    "slack": NotRequired[int | None],
    # Cassandra's release when the topology was last read, if it is known: `5.0.4`.
    "version": NotRequired[str | None],
})

# The input of `propose`. A strategy has no other information.
StrategyView = TypedDict("StrategyView", {
    # The cluster's name.
    "cluster": str,
    # The strategy's arguments by name. An argument with neither a value nor a default is
    # absent.
    "arguments": dict[str, Any],
    # The targets of the job and no other nodes, in the same order at every call.
    "nodes": list[StrategyNode],
})

# Every node of the cluster.
Topology = TypedDict("Topology", {
    # The cluster's name.
    "cluster": str,
    # Its nodes, in ring order.
    "nodes": list[NodeFacts],
})

# The value of an argument of the kind `upload`, which is typed as `LOCAL` or `LOCAL:REST`.
Upload = TypedDict("Upload", {
    # The local file's name, without its directory.
    "name": str,
    # SHA-256 of the file when the job was created. `put` identifies the file by this digest.
    "sha256": str,
    # The size in bytes.
    "size": int,
    # The text after the first colon. The command defines its meaning.
    "rest": NotRequired[str | None],
})

# The result of a successful wait.
WaitResult = TypedDict("WaitResult", {
    # The duration of the wait in milliseconds.
    "waited-ms": int,
    # The node as it is now.
    "node": NodeFacts,
})

# The options for writing a file. A replaced file keeps its owner and its group.
WriteOptions = TypedDict("WriteOptions", {
    # The path at which the old file is saved first, with its owner and mode.
    "backup": NotRequired[str | None],
    # Writes nothing. The call returns the facts that the file would have, or the reason why it
    # cannot be written.
    "dry-run": NotRequired[bool],
    # Permission bits in octal. The default is the mode of the replaced file, then that of a
    # copy's source, then `600`.
    "mode": NotRequired[str | None],
    # For `put`: each `{{NAME}}` becomes the node's value of `--hosts-variables`.
    "render": NotRequired[bool],
    # SHA-256 of the file to replace. If absent, the file must not exist. A mismatch is the
    # error `changed`, unless the file already has the new content.
    "replaces": NotRequired[str | None],
})
