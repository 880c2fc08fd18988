//! The manifest, in which a command describes itself.
use crate::{ArgumentRole, CommandHelp, CommandRole, Permission, WritableAttribute, is_default};
use alloc::{string::String, vec::Vec};
use serde::{Deserialize, Serialize};

/// A command's description of itself, returned by `describe`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Manifest {
    /// The command's name, as typed: letters, digits, dashes and underscores.
    pub name: String,
    /// The component's own version.
    pub version: String,
    /// One line for `--help`.
    pub summary: String,
    /// Arguments that the command takes, in the order in which `--help` shows them.
    #[serde(default)]
    pub arguments: Vec<Argument>,
    /// The command's default strategy. If absent, the host's default applies: `topology`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub strategy: Option<String>,
    /// Whether clusters run at the same time by default.
    #[serde(default)]
    pub cluster_parallel: bool,
    /// Whether data centers run at the same time by default.
    #[serde(default)]
    pub dc_parallel: bool,
    /// The command's effect on the node that it runs on.
    pub impact: Impact,
    /// The names of the stages that may have less impact. They are shown at installation, because
    /// the guard does not check a stage with the impact `none`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub lighter_stages: Vec<String>,
    /// The names of the stages that change nothing, anywhere. A dry run runs those with which its
    /// plan begins. Each needs the impact `none`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub dry_run_stages: Vec<String>,
    /// Conditions that must hold, besides the host's own, before a node counts as healthy again.
    /// Each has the syntax of `--gate`: `new-process`. The host refuses to run a command with an
    /// unknown gate.
    #[serde(default)]
    pub gates: Vec<String>,
    /// The programs that the command runs through `shell`, each as the first word of a command
    /// line. They are shown at installation, and others are denied. An empty list allows any
    /// program.
    #[serde(default)]
    pub programs: Vec<String>,
    /// The environment variables that the command sets for `programs`, and that are shown with
    /// them. Others are denied, because a variable can make a program run another one. Ignored if
    /// `programs` is empty.
    #[serde(default, skip_serializing_if = "is_default")]
    pub variables: Vec<String>,
    /// The only commands that it gives to `nodetool`. Empty: any command.
    #[serde(default, skip_serializing_if = "is_default")]
    pub nodetool_commands: Vec<String>,
    /// The tables that it reads, each as `KEYSPACE` or `KEYSPACE.TABLE`. If this list and
    /// `writable_tables` are both empty, no table is excluded.
    #[serde(default, skip_serializing_if = "is_default")]
    pub tables: Vec<String>,
    /// The tables that it reads and changes.
    #[serde(default, skip_serializing_if = "is_default")]
    pub writable_tables: Vec<String>,
    /// The directories that it reads through `files` and `peer-files`. If this list and
    /// `writable_directories` are both empty, no file is excluded.
    #[serde(default, skip_serializing_if = "is_default")]
    pub directories: Vec<String>,
    /// The directories in which it reads, writes and removes files.
    #[serde(default, skip_serializing_if = "is_default")]
    pub writable_directories: Vec<String>,
    /// The MBeans that it reads through `jmx`, each as a name or a pattern. Empty: Cassandra's
    /// metrics, and the JVM's memory and garbage collectors.
    #[serde(default, skip_serializing_if = "is_default")]
    pub beans: Vec<String>,
    /// The names of the operations that it invokes through `jmx-change`. Others are denied.
    #[serde(default, skip_serializing_if = "is_default")]
    pub jmx_operations: Vec<String>,
    /// The attributes that it sets through `jmx-write`. Others are denied.
    #[serde(default, skip_serializing_if = "is_default")]
    pub writable_attributes: Vec<WritableAttribute>,
    /// The oldest host version that the component runs on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub minimum_host: Option<String>,
    /// The command creates or deletes a whole cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster_change: Option<ClusterChange>,
    /// The command imports `cql` or `cql-change`, but can work without them. It is then accepted
    /// with `--via nodetool`, where its statements fail with the code `cql-login`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub optional_cql: bool,
    /// If new hosts are listed, the job runs on them alone and reads no ring. The argument with the
    /// role `cluster-name` then names the cluster. Every stage must have the impact `none`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub optional_ring: bool,
    /// Standard output has only the command's answer: the output of its remote commands, and the
    /// report of `results`. Progress goes to standard error.
    #[serde(default, skip_serializing_if = "is_default")]
    pub report: bool,
    /// The permissions that the command needs besides its imports. They must be granted at
    /// installation.
    #[serde(default, skip_serializing_if = "is_default")]
    pub permissions: Vec<Permission>,
    /// The keys of cassandra.yaml that `settings-change` may edit. A key also covers its children,
    /// and its older and newer names.
    #[serde(default, skip_serializing_if = "is_default")]
    pub settings: Vec<String>,
    /// The keys of cassandra.yaml whose running values `settings-save` may save. A key also covers
    /// its older and newer names.
    #[serde(default, skip_serializing_if = "is_default")]
    pub saved_settings: Vec<String>,
    /// The group, examples and hints of the command in the host's help.
    #[serde(default, skip_serializing_if = "is_default")]
    pub help: CommandHelp,
    /// The reason why `--canary` does not fit the command. The host hides and refuses that flag.
    #[serde(default, skip_serializing_if = "is_default")]
    pub no_canary: Option<String>,
    /// The roles of the command; the list may be empty. If it is absent, the host ignores the
    /// roles of the arguments, and infers all roles from names.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub roles: Option<Vec<CommandRole>>,
    /// The stage that self-healing passes to `--yes-through`, since nobody is there to resume.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub heal_through: Option<String>,
}

/// A change of a whole cluster, before or after which there is no ring.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum ClusterChange {
    /// The job begins with new hosts alone. The argument with the role `saved-name` names it.
    Create,
    /// The job stops every node. The operator has to give the cluster's name.
    Delete,
}

/// A command's effect on its node, which decides how the node is guarded. The variants are ordered
/// from the least effect to the greatest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum Impact {
    /// The node serves as before. The strategy alone decides when it runs.
    None,
    /// The node serves more slowly. It is guarded as for `down`.
    Load,
    /// The node stops serving for a while.
    Down,
}

/// One argument of a command.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Argument {
    /// The argument's name: `--NAME` on the command line, and the key in `RunContext::arguments`.
    pub name: String,
    /// The flag that help and printed command lines show instead of the name, without dashes.
    /// `--NAME` still works, and the name stays the key of the value.
    #[serde(default, skip_serializing_if = "is_default")]
    pub shown_as: Option<String>,
    /// Help, completion and forms leave the argument out. It still works.
    #[serde(default, skip_serializing_if = "is_default")]
    pub hidden: bool,
    /// The type of the value.
    pub kind: ArgumentKind,
    /// The argument must be given.
    #[serde(default)]
    pub required: bool,
    /// The value that applies if the argument is not given.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub default: Option<String>,
    /// One line for `--help`.
    pub help: String,
    /// A heading below which `--help` only names the flag, to keep the page short.
    #[serde(default, skip_serializing_if = "is_default")]
    pub heading: Option<String>,
    /// The placeholder for the value in `--help`, such as `DIR`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub value_name: Option<String>,
    /// The argument may be given more than once, and its value is a list.
    #[serde(default)]
    pub repeated: bool,
    /// The argument has no `--NAME`, and takes all words after `--`.
    #[serde(default)]
    pub trailing: bool,
    /// A single text that is typed without `--NAME`. A command has at most one.
    #[serde(default, skip_serializing_if = "is_default")]
    pub positional: bool,
    /// The value never appears in a log, a journal, an event or an error.
    #[serde(default)]
    pub secret: bool,
    /// `quorate set JOB NAME=VALUE` may change the value. The host calls `plan` to validate it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub tunable: bool,
    /// The value is a command line, whose first word `shell` may run besides the manifest's
    /// `programs`. A default has to begin with one of those.
    #[serde(default, skip_serializing_if = "is_default")]
    pub program: bool,
    /// The value, a `file` or a `text`, lists hosts that are to join the cluster, one on each line:
    /// `ADDRESS [dc=NAME] [rack=NAME] [ssh=DESTINATION]`. The host makes them targets of the job.
    #[serde(default, skip_serializing_if = "is_default")]
    pub new_hosts: bool,
    /// Giving it overrides a safety check. On a server, that needs an admin or a second operator.
    #[serde(default, skip_serializing_if = "is_default")]
    pub needs_approval: bool,
    /// The argument's meanings to the host.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub roles: Vec<ArgumentRole>,
    /// The only values that a text takes; empty for any. On a server they need no `--allow-shell`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub choices: Vec<String>,
    /// The values of a single text with which the command changes nothing, such as `list`. Needs
    /// the grant `skip-confirmation`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub reading_values: Vec<String>,
    /// The values of a single text with which the command has the role `irreversible`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub irreversible_values: Vec<String>,
    /// The values of a single text with which the command has the role `drill`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub drill_values: Vec<String>,
    /// The default in the jobs of a server's schedule; `true` for a flag.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub scheduled_default: Option<String>,
    /// The names of arguments that cannot be combined with this one.
    #[serde(default)]
    pub conflicts: Vec<String>,
}

impl Argument {
    /// Returns the flag that users see, without dashes.
    pub fn shown_name(&self) -> &str {
        self.shown_as.as_deref().unwrap_or(&self.name)
    }

    /// Returns `true` if `--SPELLING` means this argument.
    pub fn is_spelled(&self, spelling: &str) -> bool {
        self.name == spelling || self.shown_name() == spelling
    }

    /// Shows the argument as `--FLAG`, and makes its name a hidden spelling.
    #[must_use]
    pub fn shown_as(mut self, flag: &str) -> Self {
        self.shown_as = Some(flag.into());
        self
    }

    /// Leaves the argument out of help, completion and forms.
    #[must_use]
    pub fn hidden(mut self) -> Self {
        self.hidden = true;
        self
    }

    /// Adds a role.
    #[must_use]
    pub fn with_role(mut self, role: ArgumentRole) -> Self {
        self.roles.push(role);
        self
    }

    /// Sets the placeholder that the help shows for the value.
    #[must_use]
    pub fn with_value_name(mut self, name: &str) -> Self {
        self.value_name = Some(name.into());
        self
    }

    /// Limits a text to these values.
    #[must_use]
    pub fn with_choices(mut self, choices: &[&str]) -> Self {
        self.choices = choices.iter().map(|&choice| choice.into()).collect();
        self
    }
}

/// The type of an argument.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum ArgumentKind {
    /// Any text.
    Text,
    /// A whole number.
    Integer,
    /// A switch. The value is `true` if it is given.
    Flag,
    /// A duration such as `90s` or `10m`. The value is in milliseconds.
    Duration,
    /// A file on the operator's machine. The host reads it, and the value is its text.
    File,
    /// A file on the operator's machine that `files.put` may send to nodes; the value is an
    /// [`Upload`](crate::Upload).
    Upload,
}
