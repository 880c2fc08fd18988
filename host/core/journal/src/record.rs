//! The records and their text form.
use crate::{
    ActionId, Answer, Blob, Boot, Exit, Nonce, Noted, Notice, Part, RecordError, Replacement,
    Request,
};
use quorate_contract::NodeFacts;
use quorate_ring::{Address, NodeId, Topology};
use quorate_schedule::{JobId, NodeKey, Policy, Transition};
use quorate_spec::{Notify, Place, Spec};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The version of the records that this crate writes.
pub const FORMAT: u32 = 4;

/// The oldest that it reads. Of the runs of such a job only the actions are written down: none can
/// be repeated.
pub const OLDEST: u32 = 2;

/// What [`Record::Progress`] says of a node that is away since its command had it rebooted.
pub const AWAY: &str = "down for its reboot, waiting until it is back";

/// A record with its time.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Stamped {
    /// Milliseconds since 1970.
    pub at: u64,
    /// What happened.
    pub record: Record,
}

/// One thing that happened.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Record {
    /// The job was made. Always first, and once.
    Created(Box<Created>),
    /// The job began with an installed plugin, as its command or its strategy: what that was
    /// granted. Written together with `created`; what comes with quorate has none.
    Granted(Box<Granted>),
    /// The job's bundled command or strategy is gone, and a later release's takes its place.
    ComponentReplaced(Box<Replacement>),
    /// The operator corrected `--sudo` or `--service` when the job was continued.
    Corrected(Box<crate::Correction>),
    /// The job changed.
    Step(Transition),
    /// A component's run begins on a node. Written together with its `started`.
    Run {
        /// The node.
        node: NodeId,
        /// Which attempt.
        attempt: u32,
        /// What the component is told.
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
        /// The program's name, for people.
        summary: String,
        /// Where this is another try of a call of the component's: the `seq` of the first, which
        /// was lost.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        first_try: Option<u32>,
        /// What else it takes to go on with it; jobs of format 2 have none.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        sent: Option<Box<Sent>>,
    },
    /// An action that takes a while: its node has said that it has it. Whoever goes on with it and
    /// doesn't find it there knows that it was started.
    Claimed {
        /// Which action.
        action: ActionId,
        /// The node.
        node: NodeId,
    },
    /// An action is over.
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
        /// For people.
        text: String,
        /// The node's command waits for the connection, or until what comes over it can be kept
        /// here. Journals that are older than this say no such thing.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        broken: bool,
    },
    /// A component's call is over. Written together with the end of its last action, where it had
    /// any; what is merely told is written at the latest with the next action.
    Answered {
        /// The node whose run asked.
        node: NodeId,
        /// Which call of the run, counted from 1.
        call: u32,
        /// What was asked; absent where the call's first action tells it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        request: Option<Box<Noted<Request>>>,
        /// What the component got.
        answer: Box<Noted<Answer>>,
    },
    /// A long value, which records behind it name by its digest.
    Blob(Blob),
    /// A run that was repeated didn't ask what it had asked before: its command can't go on.
    Diverged {
        /// The node.
        node: NodeId,
        /// Which call, counted from 1.
        call: u32,
        /// What it had asked.
        before: String,
        /// What it asks now.
        now: String,
    },
    /// A fact that a component read, in jobs of format 2.
    Observed {
        /// The node whose run read it.
        node: NodeId,
        /// What was asked.
        request: String,
        /// The answer, as the component got it.
        answer: String,
    },
    /// A line that a component wrote.
    Log {
        /// The node whose run wrote it; none: the strategy's component.
        node: Option<NodeId>,
        /// Its level.
        level: LogLevel,
        /// The line.
        text: String,
    },
    /// A component said what it does now.
    Progress {
        /// The node.
        node: NodeId,
        /// A short phrase.
        text: String,
        /// How far it is, where it said that.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        part: Option<Part>,
    },
    /// A node that has another address than before was found: the host told the node's host id, or
    /// a person named the host for it and no Cassandra runs there.
    Found {
        /// The node.
        node: NodeId,
        /// Its address in gossip.
        address: Address,
        /// Name or address to log in to.
        host: String,
    },
    /// A person said, when the job was continued, how nodes are reached: more of
    /// [`Created::addresses`].
    Addresses(BTreeMap<String, String>),
    /// The job was exported, and goes on elsewhere: always the last record here, until it is back.
    HandedOver,
    /// The job goes on from this journal, which was brought here, or which it was handed over from
    /// and is back at. Other copies of it may go on as well.
    Adopted {
        /// A part of the digests of all actions from here on: on nodes, what another copy began
        /// isn't taken for this one's.
        mark: Nonce,
        /// What told the job from others until it was handed over, where it is back at that
        /// journal. Nobody goes by it any more.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        before: Option<Nonce>,
    },
    /// Something that a person should know about the whole job.
    Warning {
        /// One line.
        text: String,
    },
    /// A person said, when the job was continued, who is told of it from then on.
    Notify(Box<Notify>),
    /// Something is about to be told to those who don't watch. Written before anybody is.
    Notice(Box<Notice>),
    /// A notice has arrived.
    Told {
        /// Its id.
        notice: String,
        /// Who has it: the place among those that are told, commands first, then addresses, then
        /// files with addresses; counted from 0.
        receiver: u32,
    },
}

/// How an action ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ActionClose {
    /// It ran to its end.
    Exited(Exit),
    /// Its time limit, in milliseconds, passed and it was ended.
    TimedOut(u64),
    /// It can't be known whether or how it ended.
    Lost(String),
    /// It was never started, and never will be; why.
    NotStarted(String),
    /// It had been lost, and whatever of it still ran was ended, so that its command can begin
    /// anew.
    Ended,
    /// It took its node down, as it was to, and went with it.
    TookDown,
}

/// What a component's run begins with, beside what the job itself says.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct RunStart {
    /// The version of what a component finds in place of chance, clocks and environment.
    pub stubs: u32,
    /// Seeds its chance.
    pub seed: u64,
    /// Its clocks stand there: milliseconds since 1970.
    pub now_ms: u64,
    /// The node as it was then.
    pub node: NodeFacts,
    /// What else it was told that may be another by the time when it is repeated; none of a run
    /// that began before this was written down.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub told: Option<Told>,
}

/// What `RunContext` has that no other record keeps as it was: whatever is added to that belongs
/// here, with a default, or runs that are repeated would hear of it all of a sudden.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Told {
    /// The node's time limit in milliseconds, which may be changed while the job runs.
    pub timeout_ms: Option<u64>,
}

/// What it takes to go on with an action that was written down.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Sent {
    /// Which call of the run it is for, counted from 1.
    pub call: u32,
    /// What the component asked for.
    pub request: Noted<Request>,
    /// The node's.
    pub boot: Boot,
    /// How long the node's outputs here were before it, in bytes: standard output, standard error.
    pub outputs: [u64; 2],
    /// It is to take its node down, and ends when the node is back.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub goes_down: bool,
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

/// What a job is, once and for all.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Created {
    /// [`FORMAT`] of all records of this job.
    pub format: u32,
    /// Its id.
    pub job: JobId,
    /// Part of the names of its actions on nodes. Jobs that were made before there were any have
    /// none.
    #[serde(default)]
    pub nonce: Option<Nonce>,
    /// What a person asked for; jobs that are older than it have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub spec: Option<Asked>,
    /// What runs on the nodes.
    pub command: Command,
    /// The cluster as it was read.
    pub topology: Topology,
    /// How each node is called and reached, by [`NodeId`].
    pub hosts: Vec<NodeHost>,
    /// The nodes to run on.
    pub targets: BTreeSet<NodeId>,
    /// What bounds the job.
    pub policy: Policy,
    /// The strategy's component, where the strategy is one.
    pub strategy: Option<Component>,
    /// How long each node took in the newest earlier job of this command, in milliseconds; for
    /// strategies.
    pub durations: BTreeMap<NodeId, u64>,
    /// How nodes are logged in to, of a job that is older than `spec`; else empty.
    pub ssh: BTreeMap<String, Vec<String>>,
    /// Where its actions run.
    #[serde(default)]
    pub place: Place,
    /// How nodetool is called, of a job that is older than `spec`; else empty.
    #[serde(default)]
    pub nodetool: BTreeMap<String, Vec<String>>,
    /// The names of variables that single nodes were given. Their values may be secret, and aren't
    /// kept.
    #[serde(default)]
    pub variables: BTreeSet<String>,
    /// How nodes are reached that aren't reached by their addresses: by host id or address, as
    /// given.
    #[serde(default)]
    pub addresses: BTreeMap<String, String>,
}

/// The command of a job.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Command {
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
}

/// A strategy's component.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Component {
    /// Its name.
    pub name: String,
    /// Its version.
    pub version: String,
    /// SHA-256 of the component, in hexadecimal: `continue` asks no other.
    pub digest: String,
    /// Arguments by name.
    pub arguments: BTreeMap<String, serde_json::Value>,
}

/// What an installed plugin was granted when a job began with it. It was granted all that it wants,
/// or the job wouldn't have begun.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Granted {
    /// SHA-256 of the component, in hexadecimal: that of the job's command or of its strategy.
    pub digest: String,
    /// The name that it gives itself, which needn't be the one that the job knows it by.
    pub own_name: String,
    /// Where it was taken from.
    pub source: String,
    /// The capabilities that it wants, by the names of their interfaces.
    pub capabilities: BTreeSet<String>,
    /// The programs that it has `shell` run; any where there is none.
    pub programs: BTreeSet<String>,
    /// The variables that it may set for those programs.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub variables: BTreeSet<String>,
    /// The arguments in which the operator may name a further program.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub program_arguments: BTreeSet<String>,
    /// The text of its signature, which fits it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub signature: Option<String>,
    /// Who signed it, as a file of signers called them when it was installed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub signer: Option<String>,
    /// Who installed it, and so granted that.
    pub by: String,
    /// When they did, in milliseconds since 1970.
    pub at: u64,
}

/// What a person asked for.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Asked {
    /// As this version knows it.
    Known(Box<Spec>),
    /// By a newer version, with something that this one doesn't know.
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

/// A record as one line of JSON.
///
/// # Errors
/// A value that JSON has no form for.
pub fn encode(record: &Stamped) -> Result<String, RecordError> {
    serde_json::to_string(record).map_err(|e| RecordError::written(&e))
}

/// A record from its line.
///
/// # Errors
/// A line that this version doesn't understand.
pub fn decode(line: &str) -> Result<Stamped, RecordError> {
    serde_json::from_str(line).map_err(|e| RecordError::read(&e))
}
