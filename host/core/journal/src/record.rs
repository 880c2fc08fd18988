//! The record types of the journal, and their encoding as lines of JSON.
use crate::{
    ActionId, Blob, BootId, CallAnswer, CallRequest, ComponentReplacement, Exit, Nonce, Notice,
    ProgressCount, RecordError, RecordValue, Scopes, StreamState,
};
use quorate_contract::{
    ArgumentRole, BackupReport, NodeFacts, RepairedRanges, ResultNote, RunResult,
};
use quorate_ring::{Address, NodeId, Topology};
use quorate_schedule::{BeforeStop, JobId, NodeKey, Policy, Transition};
use quorate_spec::{ClusterSelection, CommandRoles, ExecutionSite, NotifySettings, Spec};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The version of the records that this crate writes.
pub const FORMAT: u32 = 7;

/// The oldest format that this crate reads. It journals only the actions of a run, so its runs
/// cannot be replayed.
pub const OLDEST: u32 = 2;

/// The text of [`Record::Progress`] for a node that is down because its command rebooted it.
pub const REBOOTING_STATUS: &str = "rebooting, waiting for the node to return";

/// Returns `true` for [`REBOOTING_STATUS`], and for the text that older journals have instead.
pub fn is_rebooting_status(text: &str) -> bool {
    text == REBOOTING_STATUS || text == "down for its reboot, waiting until it is back"
}

/// A record with its time.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct JournalEntry {
    /// Milliseconds since 1970.
    pub at: u64,
    /// What happened.
    pub record: Record,
}

/// One thing that happened.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Record {
    /// The job was created. Always the first record, and the only one of its kind.
    Created(Box<JobDefinition>),
    /// The grant of an installed plugin that is the job's command or strategy. Written together
    /// with `created`. Bundled components have none.
    Granted(Box<GrantRecord>),
    /// The job's bundled command or strategy is gone, and a later release's takes its place.
    ComponentReplaced(Box<ComponentReplacement>),
    /// The operator corrected `--sudo`, `--service` or the store when the job was continued.
    Corrected(Box<crate::Correction>),
    /// A transition of the job's state machine.
    Step(Transition),
    /// A component's run begins on a node. Written together with its `started`.
    Run {
        /// The node.
        node: NodeId,
        /// Which attempt.
        attempt: u32,
        /// The values that the component starts with.
        start: Box<RunStart>,
    },
    /// An action is about to be sent to a node. Written before anything that could start it is
    /// sent.
    Intended {
        /// Which action.
        action: ActionId,
        /// The node.
        node: NodeId,
        /// SHA-256 of the action's content, in hexadecimal.
        digest: String,
        /// The program's name, for display.
        summary: String,
        /// If this action retries a call whose first action was lost: the `seq` of that action.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        first_try: Option<u32>,
        /// The data needed to reattach to the action; `None` in format 2.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[serde(rename = "sent")]
        details: Option<Box<ActionDetails>>,
    },
    /// The node has acknowledged a long-running action. A process that reattaches and does not find
    /// the action therefore knows that it was started.
    Claimed {
        /// Which action.
        action: ActionId,
        /// The node.
        node: NodeId,
    },
    /// An action has ended.
    Finished {
        /// Which action.
        action: ActionId,
        /// The node.
        node: NodeId,
        /// How it ended.
        close: ActionClose,
    },
    /// The connection to a node broke or came back.
    Connection {
        /// The node.
        node: NodeId,
        /// The message for the operator.
        text: String,
        /// The node's command waits for the connection, or until its output can be stored. Older
        /// journals lack this member.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        broken: bool,
    },
    /// A host call was answered. Written together with the end of its last action, if it had any.
    /// Answers without side effects are written with the next action at the latest.
    Answered {
        /// The node whose run asked.
        node: NodeId,
        /// Which call of the run, counted from 1.
        call: u32,
        /// The request; absent if the record of the call's first action holds it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        request: Option<Box<RecordValue<CallRequest>>>,
        /// The answer that the component received.
        answer: Box<RecordValue<CallAnswer>>,
    },
    /// A component reported a successful repair. Written together with the answer to its call.
    Repaired {
        /// The node whose run reported it.
        node: NodeId,
        /// The repair.
        repaired: Box<RepairedRanges>,
    },
    /// A run returned notes on the job's result. Written before the end of the run.
    Noted {
        /// The node.
        node: NodeId,
        /// All notes of the run.
        notes: Vec<ResultNote>,
    },
    /// A run returned a value or a part of the report. Written together with its `ended`.
    Returned {
        /// The node.
        node: NodeId,
        /// The result.
        result: Box<RunResult>,
    },
    /// A component reported on backups. Written together with the answer to its call.
    BackupReported {
        /// The node whose run reported it.
        node: NodeId,
        /// The report.
        report: Box<BackupReport>,
    },
    /// A long value. Later records refer to it by its digest.
    Blob(Blob),
    /// A replayed run made a different call than before, so its command cannot continue.
    Diverged {
        /// The node.
        node: NodeId,
        /// Which call, counted from 1.
        call: u32,
        /// The journalled call.
        before: String,
        /// The call made in the replay.
        now: String,
    },
    /// A fact that a component read, in jobs of format 2.
    Observed {
        /// The node whose run read it.
        node: NodeId,
        /// The request.
        request: String,
        /// The answer, as the component got it.
        answer: String,
    },
    /// A line that a component wrote.
    Log {
        /// The node whose run wrote it; `None` for the strategy's component.
        node: Option<NodeId>,
        /// Its level.
        level: LogLevel,
        /// The line.
        text: String,
    },
    /// A component reported its current activity.
    Progress {
        /// The node.
        node: NodeId,
        /// A short phrase.
        text: String,
        /// The progress, if the component reported any.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[serde(rename = "part")]
        count: Option<ProgressCount>,
    },
    /// The streams of a run began, stalled or ended.
    Streams {
        /// The run's node.
        node: NodeId,
        /// The new state.
        state: StreamState,
    },
    /// A node whose address changed was located: the host reported the node's host id, or the
    /// operator named the host for it and no Cassandra runs there.
    #[serde(rename = "found")]
    NodeLocated {
        /// The node.
        node: NodeId,
        /// Its address in gossip.
        address: Address,
        /// Name or address to log in to.
        host: String,
    },
    /// Additions to [`JobDefinition::addresses`] that the operator gave when the job was continued.
    Addresses(BTreeMap<String, String>),
    /// The job was exported, and continues elsewhere. This stays the last record here until the job
    /// comes back.
    HandedOver,
    /// The job continues from this journal, after an import or a return from a handover. Other
    /// copies of the job may continue as well.
    Adopted {
        /// Part of the digests of all later actions, so that nodes do not mistake the actions of
        /// another copy for this one's.
        #[serde(rename = "mark")]
        copy_nonce: Nonce,
        /// If the job has returned to its original journal: the nonce that identified it until the
        /// handover. It is no longer in use.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[serde(rename = "before")]
        former_nonce: Option<Nonce>,
    },
    /// A warning for the operator about the whole job.
    Warning {
        /// One line.
        text: String,
    },
    /// The operator set the receivers of later notices when the job was continued.
    #[serde(rename = "notify")]
    ReceiversChanged(Box<NotifySettings>),
    /// A notice was created. Written before any delivery.
    Notice(Box<Notice>),
    /// A notice was delivered.
    #[serde(rename = "told")]
    Delivered {
        /// Its id.
        notice: String,
        /// The receiver's index, from 0: commands come first, then addresses, then files with
        /// addresses.
        receiver: u32,
    },
}

/// How an action ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ActionClose {
    /// It ran to its end.
    Exited(Exit),
    /// It exceeded this time limit, in milliseconds, and was terminated.
    TimedOut(u64),
    /// It can't be known whether or how it ended.
    Lost(String),
    /// It was never started, and never will be. Holds the reason.
    NotStarted(String),
    /// It had been lost, and whatever still ran of it was terminated so that its command can start
    /// again.
    #[serde(rename = "ended")]
    Terminated,
    /// It took its node down as expected, and ended with the node.
    #[serde(rename = "took-down")]
    TookNodeDown,
}

/// The values that a component's run starts with, besides those of the job itself.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct RunStart {
    /// The version of the stubs that replace randomness, clocks and environment for a component.
    #[serde(rename = "stubs")]
    pub stubs_version: u32,
    /// The seed of the component's randomness.
    pub seed: u64,
    /// The fixed time of the component's clocks, in milliseconds since 1970.
    pub now_ms: u64,
    /// The node's facts at the start.
    pub node: NodeFacts,
    /// Settings that may have changed by the time of a replay; `None` in older journals.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[serde(rename = "told")]
    pub settings: Option<RunSettings>,
}

/// The parts of `RunContext` that no other record preserves. Any addition to that type belongs here
/// too, with a default, or a replay would see a value that the original run did not.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct RunSettings {
    /// The node's time limit in milliseconds, which may be changed while the job runs.
    pub timeout_ms: Option<u64>,
}

/// The data needed to reattach to a journalled action.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct ActionDetails {
    /// Which call of the run it is for, counted from 1.
    pub call: u32,
    /// What the component asked for.
    pub request: RecordValue<CallRequest>,
    /// The node's boot.
    pub boot: BootId,
    /// The lengths of the node's stored outputs before the action, in bytes: standard output,
    /// standard error.
    #[serde(rename = "outputs")]
    pub output_lengths: [u64; 2],
    /// The action is expected to take its node down, and ends when the node is back.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[serde(rename = "goes-down")]
    pub takes_node_down: bool,
    /// The node before the job's first stop of it, which this action begins.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before_stop: Option<BeforeStop>,
}

/// The level of a line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum LogLevel {
    /// Shown with `-v`.
    Debug,
    /// Shown.
    Info,
    /// Shown, marked.
    Warn,
    /// Shown, marked.
    Error,
}

/// The definition of a job, as journalled at its creation.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct JobDefinition {
    /// [`FORMAT`] of all records of this job.
    pub format: u32,
    /// Its id.
    pub job: JobId,
    /// Part of the names of the job's actions on nodes; `None` for jobs created before nonces
    /// existed.
    #[serde(default)]
    pub nonce: Option<Nonce>,
    /// The operator's request; `None` for jobs created before specs were journalled.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub spec: Option<StoredSpec>,
    /// What runs on the nodes.
    pub command: JobCommand,
    /// The cluster as it was read.
    pub topology: Topology,
    /// The name and host of each node, by [`NodeId`].
    pub hosts: Vec<NodeHost>,
    /// The nodes to run on.
    pub targets: BTreeSet<NodeId>,
    /// What bounds the job.
    pub policy: Policy,
    /// The strategy's component, if the strategy is one.
    pub strategy: Option<StrategyComponent>,
    /// How long each node took in the newest earlier job of this command, in milliseconds; for
    /// strategies.
    pub durations: BTreeMap<NodeId, u64>,
    /// The SSH options of a job that has no `spec`; otherwise empty.
    pub ssh: BTreeMap<String, Vec<String>>,
    /// Where its actions run.
    #[serde(default)]
    #[serde(rename = "place")]
    pub execution_site: ExecutionSite,
    /// The nodetool options of a job that has no `spec`; otherwise empty.
    #[serde(default)]
    pub nodetool: BTreeMap<String, Vec<String>>,
    /// The names of the per-node variables. Their values may be secret, and are not stored.
    #[serde(default)]
    pub variables: BTreeSet<String>,
    /// The hosts of nodes that are not reached at their addresses, by host id or address, as the
    /// operator gave them.
    #[serde(default)]
    pub addresses: BTreeMap<String, String>,
    /// The operator who created the job, as `USER@HOST`; `None` in older journals.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub operator: Option<String>,
}

impl JobDefinition {
    /// Returns the name of the machine that the job creates for a node; `None` if it creates none.
    /// The name is a valid host name, and the same in every copy of the job.
    pub fn machine_name(&self, node: NodeId) -> Option<String> {
        let number = self.topology.nodes.get(node.index())?.address.placeholder_number()?;
        let cluster = self.cluster_label();
        let cluster = cluster.replace(|c: char| !c.is_ascii_alphanumeric(), "-").to_lowercase();
        let name = format!("{cluster:.30}-{:010x}-{number}", self.nonce?.0 >> 24);
        Some(name.trim_start_matches('-').into())
    }

    /// Returns the name of the saved cluster that the job was started with.
    pub fn cluster_name(&self) -> Option<&str> {
        Some(&self.cluster_selection()?.name)
    }

    /// Returns the cluster's name for people: the saved one, or else Cassandra's.
    pub fn cluster_label(&self) -> &str {
        self.cluster_name().unwrap_or(self.topology.cluster.as_str())
    }

    /// Returns the directory of `cassandra.yaml`: the command's argument, or else the cluster's
    /// saved setting. `None` means that it has to be searched for on the node.
    pub fn conf_dir(&self) -> Option<&str> {
        let argument = self.command.text(ArgumentRole::ConfDir);
        argument.or_else(|| self.cluster_selection()?.conf_dir.as_deref())
    }

    /// Returns the command line that stops and starts Cassandra, if the command takes one.
    pub fn service(&self) -> Option<&str> {
        self.command.text(ArgumentRole::Service)
    }

    fn cluster_selection(&self) -> Option<&ClusterSelection> {
        match self.spec.as_ref()? {
            StoredSpec::Known(spec) => spec.cluster.as_ref(),
            StoredSpec::Newer(_) => None,
        }
    }
}

/// The command of a job.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct JobCommand {
    /// Its name.
    pub name: String,
    /// The component's version.
    pub version: String,
    /// SHA-256 of the component, in hexadecimal: `continue` runs no other.
    pub digest: String,
    /// The name of the first stage.
    pub stage: String,
    /// Arguments by name.
    pub arguments: BTreeMap<String, serde_json::Value>,
    /// Limits of the component that differ from the host's, as `NAME=VALUE`.
    pub limits: Vec<String>,
    /// One line: how the command would be typed.
    pub summary: String,
    /// Whether the command declares or was granted `report-backups`. Without that, nothing of the
    /// job enters the history of backups. `None` in journals from before that permission.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reports_backups: Option<bool>,
    /// The roles when the job was created; `None` in journals from before roles.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub roles: Option<CommandRoles>,
}

impl JobCommand {
    /// Returns the roles of the command and of its arguments.
    pub fn roles(&self) -> CommandRoles {
        self.roles.clone().unwrap_or_else(|| CommandRoles::of_released(&self.name))
    }

    /// Returns `false` for a command in the style of released versions, whose names and sentences
    /// stand for declarations.
    pub fn declares_roles(&self) -> bool {
        self.roles.as_ref().is_some_and(|roles| roles.is_declared)
    }

    /// Returns the text of the argument with this role, if it has a value.
    pub fn text(&self, role: ArgumentRole) -> Option<&str> {
        self.roles().value(role, &self.arguments)?.as_str()
    }
}

/// A strategy's component.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct StrategyComponent {
    /// Its name.
    pub name: String,
    /// Its version.
    pub version: String,
    /// SHA-256 of the component, in hexadecimal: `continue` asks no other.
    pub digest: String,
    /// Arguments by name.
    pub arguments: BTreeMap<String, serde_json::Value>,
    /// The seeds when the job was created; `None` unless the strategy needs them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seeds: Option<BTreeSet<NodeId>>,
    /// The nodes' loads in bytes when the job was created; empty unless the strategy needs them.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub loads: BTreeMap<NodeId, u64>,
}

/// The grant of an installed plugin when a job was created with it. It covers all that the plugin
/// wants, or the job would not have been created.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct GrantRecord {
    /// SHA-256 of the component, in hexadecimal: that of the job's command or of its strategy.
    pub digest: String,
    /// The name in the plugin's manifest, which may differ from its name in the job.
    pub own_name: String,
    /// Where it was taken from.
    pub source: String,
    /// The capabilities that it imports, and its other permissions, by name.
    pub capabilities: BTreeSet<String>,
    /// `capabilities` is the whole grant. Otherwise a command has implied permissions too.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub explicit_grants: bool,
    /// The programs that it may run through `shell`; empty means any.
    pub programs: BTreeSet<String>,
    /// The variables that it may set for those programs.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub variables: BTreeSet<String>,
    /// The arguments in which the operator may name a further program.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub program_arguments: BTreeSet<String>,
    /// The lists that narrow its grants.
    #[serde(default, skip_serializing_if = "Scopes::is_empty")]
    pub scopes: Scopes,
    /// The text of its verified signature.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub signature: Option<String>,
    /// The signer's name in the signers file at the time of installation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub signer: Option<String>,
    /// The operator who installed the plugin, and so made the grant.
    #[serde(rename = "by")]
    pub installed_by: String,
    /// The time of installation, in milliseconds since 1970.
    #[serde(rename = "at")]
    pub installed_at: u64,
}

/// The operator's request, as stored in a journal.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum StoredSpec {
    /// A spec that this version understands.
    Known(Box<Spec>),
    /// A spec from a newer version, with something that this version does not know.
    Newer(serde_json::Value),
}

/// A node and how to reach it, in one value, so that neither can be mixed up with another's.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct NodeHost {
    /// The job's name of the node.
    pub key: NodeKey,
    /// Name or address to log in to, as `ssh` would be given it.
    pub host: String,
}

/// Encodes an entry as one line of JSON.
///
/// # Errors
/// A value cannot be serialised as JSON.
pub fn encode(record: &JournalEntry) -> Result<String, RecordError> {
    serde_json::to_string(record).map_err(|e| RecordError::unwritable(&e))
}

/// Decodes an entry from its line.
///
/// # Errors
/// This version does not understand the line.
pub fn decode(line: &str) -> Result<JournalEntry, RecordError> {
    serde_json::from_str(line).map_err(|e| RecordError::unreadable(&e))
}
