//! Summarises the calls of a job's component that need a permission, and their results.
use crate::{
    ActionClose, ActionId, ActionKind, ActionRequest, CallAnswer, CallError, CallRequest,
    DirectoryLimits, Exit, JobCall, JournalEntry, Record, RecordError,
};
use quorate_contract::{BackupChange, BackupReport, CommandRole, Permission, RepairedRanges};
use quorate_ring::NodeId;
use quorate_schedule::{Outcome, Transition};
use quorate_spec::CommandRoles;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The kinds of [`UsedCall`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum UsageKind {
    /// A call for a node or a provider, or the change of a maintenance mark.
    #[default]
    Action,
    /// A repair or a backup for the cluster's history.
    Report,
    /// A call that was refused at once. The journal has only its name and the reason.
    Refusal,
}

/// The facts by which two calls differ.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct UsedCall {
    /// The kind of call.
    pub kind: UsageKind,
    /// The permission that it used; `None` for a refusal, a block, and in too old a journal.
    pub capability: Option<&'static str>,
    /// The program with its arguments, or nodetool's arguments. For a script: the interpreter, if
    /// one was named, and the script's arguments.
    pub argv: Vec<String>,
    /// The text of a script.
    pub script: Option<String>,
    /// See [`ActionRequest::block`]. Its interface is then the permission that was used.
    pub block: Option<String>,
    /// The CQL role that replaced the job's login.
    pub login: Option<String>,
    /// The handles of the secrets that a program or a login got.
    pub secrets: Vec<String>,
}

/// The kinds of [`CallResult`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CallStatus {
    /// The call succeeded.
    Ok,
    /// The call was allowed, and failed.
    Failed,
    /// quorate did not allow the call.
    Refused,
    /// The call still runs, or its result was lost.
    Unknown,
}

/// One way in which a call ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CallResult {
    /// The kind of result.
    pub status: CallStatus,
    /// The exit or the error. Empty for a success, and for the results beyond the listed ones.
    pub message: String,
    /// The number of calls that ended so.
    pub times: usize,
}

/// The code of a run whose mark could not be written.
const MARK_FAILURE_CODE: &str = "maintenance";

/// Errors often name their node, so further messages of a call are only counted.
const MAX_MESSAGES: usize = 20;

/// One distinct call, with the nodes that it was made for.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ActionUsage {
    /// The call.
    pub call: UsedCall,
    /// The nodes that it was meant for.
    pub nodes: BTreeSet<NodeId>,
    /// How often it was made, over all nodes.
    pub times: usize,
    /// Its results. Their numbers add up to `times`.
    pub results: Vec<CallResult>,
}

type Ending = (CallStatus, String);

const SUCCESS: Ending = (CallStatus::Ok, String::new());

impl ActionUsage {
    fn add_result(&mut self, (status, message): Ending) {
        let is_same =
            |result: &&mut CallResult| result.status == status && result.message == message;
        if let Some(result) = self.results.iter_mut().find(is_same) {
            result.times += 1;
        } else if self.results.len() >= MAX_MESSAGES && !message.is_empty() {
            self.add_result((status, String::new()));
        } else {
            self.results.push(CallResult { status, message, times: 1 });
        }
    }
}

/// Returns the distinct calls that need a permission or were refused, in the order of first use.
///
/// # Errors
/// Records are missing or inconsistent.
pub fn action_usage(records: &[JournalEntry]) -> Result<Vec<ActionUsage>, RecordError> {
    let mut fold = UsageFold::default();
    records.iter().try_for_each(|entry| fold.apply(&entry.record))?;
    for usage in &mut fold.all {
        let ended: usize = usage.results.iter().map(|result| result.times).sum();
        for _ in ended..usage.times {
            usage.add_result((CallStatus::Unknown, "the journal has no result".into()));
        }
    }
    Ok(fold.all)
}

#[derive(Default)]
struct UsageFold<'a> {
    blobs: BTreeMap<&'a str, &'a str>,
    nodes_by_key: BTreeMap<&'a str, NodeId>,
    all: Vec<ActionUsage>,
    indexes: BTreeMap<UsedCall, usize>,
    open_actions: BTreeMap<&'a ActionId, usize>,
    /// The CQL or JMX change that each run has sent, until its answer.
    open_changes: BTreeMap<NodeId, usize>,
    roles: CommandRoles,
    /// The mark that each run sets, until the run ends.
    open_marks: BTreeMap<NodeId, usize>,
}

impl<'a> UsageFold<'a> {
    fn apply(&mut self, record: &'a Record) -> Result<(), RecordError> {
        if let Record::Blob(blob) = record {
            self.blobs.insert(&blob.digest, &blob.text);
        } else if let Record::Created(job) = record {
            let keys = job.hosts.iter().map(|host| host.key.0.as_str());
            self.nodes_by_key = keys.zip((0..).map(NodeId)).collect();
            self.roles = job.command.roles();
        } else if let Record::Step(step) = record {
            self.count_mark(step);
        } else if let Record::Intended { action, node, summary, details, .. } = record {
            let request = details.as_ref().map(|details| details.request.resolve(&self.blobs));
            let call = match request.transpose()? {
                Some(CallRequest::Act(work)) => describe_action(work),
                _ => UsedCall { argv: vec![summary.clone()], ..UsedCall::default() },
            };
            let index = self.count(call, *node);
            self.open_actions.insert(action, index);
        } else if let Record::Finished { action, close, .. } = record
            && let Some(index) = self.open_actions.remove(action)
        {
            let usage = &mut self.all[index];
            usage.add_result(action_ending(&usage.call, close));
        } else if let Record::Answered { node, request: Some(request), answer, .. } = record
            && let Some((peer, call)) = describe_call(request.resolve(&self.blobs)?)
        {
            let peer = peer.and_then(|key| self.nodes_by_key.get(key.as_str()).copied());
            self.answer(*node, peer.unwrap_or(*node), call, &answer.resolve(&self.blobs)?);
        } else if let Record::Repaired { node, repaired } = record {
            self.report(*node, "report-repairs", describe_repair(repaired));
        } else if let Record::BackupReported { node, report } = record {
            self.report(*node, "report-backups", describe_backup(report));
        }
        Ok(())
    }

    /// Counts the mark that the host sets or removes for the command's role. The journal has only
    /// the run that it belongs to.
    fn count_mark(&mut self, step: &Transition) {
        let mark = |permission: Permission, text: &str| {
            used(permission.name(), text.split(' ').map(String::from).collect())
        };
        let begins = self.roles.has(CommandRole::BeginsMaintenance);
        if let Transition::Started { node, .. } = step
            && begins
            && !self.open_marks.contains_key(node)
        {
            let index = self.count(mark(Permission::BeginMaintenance, "set the mark"), *node);
            self.open_marks.insert(*node, index);
        }
        let Transition::Ended { node, outcome } = step else { return };
        let failure = match outcome {
            Outcome::Failed { code, message, .. } if code == MARK_FAILURE_CODE => {
                Some((CallStatus::Failed, message.clone()))
            }
            _ => None,
        };
        let removes = !begins
            && self.roles.has(CommandRole::EndsMaintenance)
            && (failure.is_some() || matches!(outcome, Outcome::Done(_)));
        let index = match removes {
            true => Some(self.count(mark(Permission::EndMaintenance, "remove the mark"), *node)),
            false => self.open_marks.remove(node),
        };
        if let Some(index) = index {
            self.all[index].add_result(failure.unwrap_or(SUCCESS));
        }
    }

    /// Counts one call, and returns its index.
    fn count(&mut self, call: UsedCall, node: NodeId) -> usize {
        let index = *self.indexes.entry(call.clone()).or_insert(self.all.len());
        if index == self.all.len() {
            self.all.push(ActionUsage { call, ..ActionUsage::default() });
        }
        self.all[index].nodes.insert(node);
        self.all[index].times += 1;
        index
    }

    fn answer(&mut self, run: NodeId, reached: NodeId, call: UsedCall, answer: &CallAnswer) {
        let sent = self.open_changes.remove(&run).filter(|index| self.all[*index].call == call);
        if let Some(ending) = answer_ending(answer) {
            let index = sent.unwrap_or_else(|| self.count(call, reached));
            self.all[index].add_result(ending);
        } else {
            let index = self.count(call, reached);
            self.open_changes.insert(run, index);
        }
    }

    fn report(&mut self, node: NodeId, permission: &'static str, text: String) {
        let call = UsedCall { kind: UsageKind::Report, ..used(permission, vec![text]) };
        let index = self.count(call, node);
        self.all[index].add_result(SUCCESS);
    }
}

fn action_ending(call: &UsedCall, close: &ActionClose) -> Ending {
    match close {
        ActionClose::Exited(DirectoryLimits::EXCEEDED) if call.capability == Some("files") => {
            (CallStatus::Refused, "a link leads out of the listed directories".into())
        }
        ActionClose::Exited(exit) => exit_ending(*exit),
        ActionClose::TookNodeDown => SUCCESS,
        ActionClose::TimedOut(_) => (CallStatus::Failed, "timed out".into()),
        ActionClose::NotStarted(why) => (CallStatus::Failed, format!("not started: {why}")),
        ActionClose::Lost(why) => (CallStatus::Unknown, why.clone()),
        ActionClose::Terminated => (CallStatus::Unknown, "terminated".into()),
    }
}

fn exit_ending(exit: Exit) -> Ending {
    if exit == Exit::Code(0) { SUCCESS } else { (CallStatus::Failed, exit.to_string()) }
}

/// Returns `None` for a change that is about to be sent.
fn answer_ending(answer: &CallAnswer) -> Option<Ending> {
    if let CallAnswer::Act(Err(error))
    | CallAnswer::Cql(Err(error))
    | CallAnswer::Jmx(Err(error))
    | CallAnswer::Job(Err(error))
    | CallAnswer::PeerRead(Err(error))
    | CallAnswer::PeerScript(Err(error))
    | CallAnswer::Refused(error) = answer
    {
        return Some(error_ending(error));
    }
    if let CallAnswer::PeerScript(Ok(outcome)) = answer {
        return Some(exit_ending(outcome.exit));
    }
    if let CallAnswer::Jmx(Ok(answer)) = answer
        && let Some(message) = answer.first_error()
    {
        return Some((CallStatus::Failed, message.into()));
    }
    (!answer.is_intent()).then_some(SUCCESS)
}

fn error_ending(error: &CallError) -> Ending {
    match error {
        CallError::Denied(why) | CallError::Invalid(why) => (CallStatus::Refused, why.clone()),
        CallError::Other { code, message } if code == "refused" => {
            (CallStatus::Refused, message.clone())
        }
        CallError::Lost(why) => (CallStatus::Unknown, why.clone()),
        CallError::WithOutput { error, .. } => error_ending(error),
        CallError::TimedOut(_) | CallError::NotHealthy { .. } | CallError::Other { .. } => {
            (CallStatus::Failed, error.to_string())
        }
    }
}

fn used(capability: &'static str, argv: Vec<String>) -> UsedCall {
    UsedCall { capability: Some(capability), argv, ..UsedCall::default() }
}

/// Returns the key of the node that a call reaches, unless that is the run's own, and the call's
/// description. Returns `None` for a call that needs no permission.
fn describe_call(request: CallRequest) -> Option<(Option<String>, UsedCall)> {
    match request {
        CallRequest::Act(work) => Some((None, describe_action(work))),
        CallRequest::PeerRead(read) => {
            Some((Some(read.node), used("peer-files", vec!["read".into(), read.path])))
        }
        CallRequest::PeerScript(script) => {
            let call = describe_action(script.to_work());
            Some((Some(script.node), UsedCall { capability: Some("peer-script"), ..call }))
        }
        CallRequest::Cql(call) | CallRequest::CqlIntent(call) => {
            let statement = used(call.interface(), vec![call.statement]);
            let (login, password) =
                call.options.login.map(|login| (login.user, login.password)).unzip();
            let secrets = Vec::from_iter(password);
            Some((call.options.node, UsedCall { login, secrets, ..statement }))
        }
        CallRequest::Jmx(call) | CallRequest::JmxIntent(call) => {
            Some((call.options.node, used(call.request.interface(), call.request.words())))
        }
        CallRequest::Job(JobCall::Machine(call)) => {
            let (verb, key) = call.parts();
            Some((
                None,
                used("machines", [verb].into_iter().chain(key).map(String::from).collect()),
            ))
        }
        CallRequest::Refused(name) => {
            let kind = UsageKind::Refusal;
            Some((None, UsedCall { kind, argv: vec![name], ..UsedCall::default() }))
        }
        CallRequest::Wait { .. }
        | CallRequest::Refresh(_)
        | CallRequest::Topology
        | CallRequest::Sleep(_)
        | CallRequest::Now
        | CallRequest::Job(_) => None,
    }
}

fn describe_action(work: ActionRequest) -> UsedCall {
    let call = match work.kind {
        _ if work.block.is_some() => UsedCall { argv: work.block_step(), ..UsedCall::default() },
        ActionKind::Shell(argv) => used("shell", argv),
        ActionKind::Nodetool(args) => used("nodetool", args),
        ActionKind::Files(words) => used("files", DirectoryLimits::strip(&words)),
        ActionKind::Script { text, interpreter, args } => {
            let interpreter = Some(interpreter).filter(|interpreter| !interpreter.is_empty());
            let script = Some(String::from_utf8_lossy(&text).into_owned());
            UsedCall { script, ..used("script", interpreter.into_iter().chain(args).collect()) }
        }
    };
    UsedCall { secrets: work.secrets.descriptions().collect(), block: work.block, ..call }
}

/// Leaves out the tokens, so that all reports on the same tables share a line.
fn describe_repair(repaired: &RepairedRanges) -> String {
    let kind = if repaired.incremental { "incremental" } else { "full" };
    let mut text = format!("{kind} repair of ranges of {}", repaired.keyspace);
    for (label, names) in [
        ("tables", repaired.tables.as_slice()),
        ("except", repaired.excluded_tables.as_slice()),
        ("only in", repaired.data_center.as_slice()),
    ] {
        if !names.is_empty() {
            text += &format!(", {label} {}", names.join(" "));
        }
    }
    text
}

fn describe_backup(report: &BackupReport) -> String {
    match report {
        BackupReport::Made { complete: true } => "complete backup".into(),
        BackupReport::Made { complete: false } => "partial backup".into(),
        BackupReport::Drill { .. } => "restore drill".into(),
        BackupReport::Listed { backups } => format!("listed backups: {}", backups.len()),
        BackupReport::Restored { tables } if tables.is_empty() => "restore of all tables".into(),
        BackupReport::Restored { tables } => {
            format!("restored keyspaces or tables: {}", tables.len())
        }
        BackupReport::Changed { backups, to, .. } => {
            let state = match to {
                BackupChange::Damaged => "damaged",
                BackupChange::Intact => "intact",
                BackupChange::Removed => "removed",
                BackupChange::Verified => "verified",
            };
            format!("{state} backups: {}", backups.len())
        }
    }
}
