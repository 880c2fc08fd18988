//! Translates manifests and journals for released command lines, which refuse members and records
//! that they do not know. They only show a job, so the nearest older record is enough.
use super::call::Call;
use crate::problem::Problem;
use quorate_contract::ResultNote;
use quorate_engine::EngineError;
use quorate_journal::{Blob, JobView, JournalEntry, LogLevel, Record, RecordValue};
use quorate_rest::TaskError;
use quorate_schedule::{
    ChangeViolation, GateFailure, HoldReason, Instruction, Job, JobSetting, NodePhase, OutCause,
    Outcome, StopCause, Suspicion, Transition,
};
use quorate_views::{PluginReport, event_line, quoted_findings};
use serde_json::{Value, json};
use std::sync::Arc;

/// The command roles that 93571e54 knows.
const ROLES: &str = "reboots-machine begins-maintenance ends-maintenance backup only-reads \
    irreversible drill repair health-check";

/// The argument roles that 93571e54 knows.
const ARGUMENT_ROLES: &str = "service conf-dir store identifier replication-factor new-machines \
    keyspaces narrows-scope excluded-tables only-reads never-saved json-output accept-loss \
    accept-fewer-replicas accept-data-loss also-dead allow-rack-change dead-node new-host \
    chooses-seeds saved-name cluster-name settings admin admin-password no-auth confirmation \
    purges-data asks-to-continue deletes-machines maintenance-reason maintenance-time store-key \
    makes-copy source-cluster";

/// The members of a manifest that are later than 93571e54.
const LATER_MANIFEST_KEYS: [&str; 2] = ["writable-attributes", "saved-settings"];

/// The permissions that 93571e54 knows.
const PERMISSIONS: &str = "change-ring override-ring-checks default-login nodetool-files \
    remote-secrets report-repairs report-backups operator-arguments skip-confirmation \
    exception-flags";

/// The members of a manifest that 1d9d2f63 knows. The next two lists are also that release's.
const MANIFEST_KEYS: &str = "name version summary arguments strategy cluster-parallel dc-parallel \
    impact lighter-stages gates programs variables minimum-host cluster-change optional-cql \
    optional-ring report";

const ARGUMENT_KEYS: &str = "name kind required default help repeated trailing positional secret \
    tunable program new-hosts conflicts";

const STAGE_KEYS: &str = "name summary impact select once again-elsewhere strategy \
    max-concurrency claims keeps-serving read-only gates refresh pause no-way-back risks-data \
    soak-ms after-failure change needs-stable-ring if-stopped cluster-change without-clients \
    new-machines needs-provider";

/// A released command line, named after the newest journal format that it reads.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ReleasedCli {
    /// That of 1d9d2f63.
    Format5 = 5,
    /// That of 93571e54.
    Format6 = 6,
}

impl ReleasedCli {
    /// Returns the sender of the request; `None` for any other client. Later command lines add
    /// their journal format to the header.
    pub(super) fn of(call: &Call) -> Option<Self> {
        match call.header("user-agent")?.as_str() {
            "quorate" => Some(Self::Format5),
            "quorate/0.1.0" => Some(Self::Format6),
            _ => None,
        }
    }

    /// Removes the later members, roles and permissions from a list of manifests.
    pub(super) fn translate_manifests(self, manifests: &mut Value) {
        for manifest in manifests.as_array_mut().into_iter().flatten() {
            keep_names(manifest, "roles", ROLES);
            keep_names(manifest, "permissions", PERMISSIONS);
            for argument in manifest.get_mut("arguments").into_iter().flat_map(items) {
                keep_names(argument, "roles", ARGUMENT_ROLES);
            }
            if let Some(members) = manifest.as_object_mut() {
                members.retain(|key, _| !LATER_MANIFEST_KEYS.contains(&key.as_str()));
            }
            // Only the dashboard reads the offers.
            if let Some(help) = manifest.get_mut("help").and_then(Value::as_object_mut) {
                help.remove("offers");
            }
            if self == Self::Format5 {
                keep_keys(manifest, MANIFEST_KEYS);
                for argument in manifest["arguments"].as_array_mut().into_iter().flatten() {
                    keep_keys(argument, ARGUMENT_KEYS);
                }
            }
        }
    }
}

fn items(list: &mut Value) -> impl Iterator<Item = &mut Value> {
    list.as_array_mut().into_iter().flatten()
}

fn keep_names(object: &mut Value, key: &str, names: &str) {
    if let Some(Value::Array(list)) = object.get_mut(key) {
        list.retain(|item| names.split(' ').any(|name| item == name));
    }
}

fn keep_keys(object: &mut Value, keys: &str) {
    if let Some(members) = object.as_object_mut() {
        members.retain(|name, _| keys.split(' ').any(|key| key == name));
    }
}

/// Translates the records of one job, from its first on.
pub(super) struct JournalTranslator {
    client: ReleasedCli,
    /// The fold of the stored records, and the job that the client folds from the translated ones.
    folds: Option<Box<(JobView, Job)>>,
}

impl JournalTranslator {
    pub(super) fn new(client: ReleasedCli) -> Self {
        Self { client, folds: None }
    }

    /// Returns exactly one record for each, because the client counts them to resume.
    pub(super) fn translate(&mut self, entry: &JournalEntry) -> Result<JournalEntry, Problem> {
        let mut record = match self.client {
            ReleasedCli::Format5 => to_format_5(entry.record.clone()).map_err(Problem::storage)?,
            ReleasedCli::Format6 => entry.record.clone(),
        };
        if let Record::Created(created) = &mut record {
            created.format = created.format.min(self.client as u32);
            let mut roles = json!(created.command.roles);
            keep_names(&mut roles, "command", ROLES);
            for argument in created.command.arguments.keys() {
                let of_arguments = roles.get_mut("arguments").into_iter();
                of_arguments.for_each(|all| keep_names(all, argument, ARGUMENT_ROLES));
            }
            created.command.roles = serde_json::from_value(roles).map_err(Problem::storage)?;
        }
        let Some((view, client_job)) = self.folds.as_deref_mut() else {
            let view = JobView::new(entry).map_err(EngineError::from)?;
            let client_job = view.job.clone();
            self.folds = Some(Box::new((view, client_job)));
            return Ok(JournalEntry { at: entry.at, record });
        };
        view.apply(entry).map_err(EngineError::from)?;
        if let Record::Step(step) = &mut record {
            step_to_format_6(client_job, step);
            if self.client == ReleasedCli::Format5 {
                step_to_format_5(client_job, step, entry.at);
            }
            // Before format 7, a node that is done stays done, so the client would also refuse the
            // steps of its retry. The job's result and exit code come from `finished`.
            let is_later = matches!(step, Transition::AfterRestart { .. });
            if is_later || client_job.apply(step, entry.at).is_err() {
                record = as_warning(view, entry);
            }
        }
        Ok(JournalEntry { at: entry.at, record })
    }

    /// Makes findings the error of a finished task. 1d9d2f63 would otherwise exit with 0.
    pub(super) fn add_findings(&self, task: &mut Value) {
        let (ReleasedCli::Format5, Some((view, _))) = (self.client, self.folds.as_deref()) else {
            return;
        };
        let findings = quoted_findings(view);
        if task["state"] == "done" && !findings.is_empty() {
            let text = format!("the job is done, and has findings: {}", findings.join("; "));
            let error = TaskError { text, at: None, hints: vec![], argument: None, exit_code: 1 };
            task["error"] = json!(error);
        }
    }
}

/// Returns a record that the client counts and does not show.
fn nothing() -> Record {
    Record::Blob(Blob { digest: String::new(), text: String::new() })
}

/// Returns today's line for a record, without its time. `view` is the job after the record.
fn as_warning(view: &JobView, entry: &JournalEntry) -> Record {
    let line = event_line(view, entry, 0).unwrap_or_default();
    line.split_once(' ').map_or_else(nothing, |(_, text)| Record::Warning { text: text.into() })
}

fn step_to_format_6(job: &Job, step: &mut Transition) {
    if let Transition::Unconfirmed { gate, .. } | Transition::TimedOut { gate: Some(gate), .. } =
        step
        && matches!(gate, GateFailure::ObserversDown(_))
    {
        // Both texts begin with the same words, up to the cause.
        let text = gate.text(job.topology());
        *gate = GateFailure::NoRound(text.split_once(": ").map_or(&*text, |it| it.1).into());
    }
}

fn to_format_5(record: Record) -> Result<Record, serde_json::Error> {
    let message = |node, text: &str| match text.trim_end() {
        "" => nothing(),
        text => Record::Log { node: Some(node), level: LogLevel::Info, text: text.into() },
    };
    Ok(match record {
        Record::Created(mut created) => {
            for stage in &mut created.policy.stages {
                let mut planned = json!(stage.planned);
                keep_keys(&mut planned, STAGE_KEYS);
                stage.planned = serde_json::from_value(planned)?;
            }
            Record::Created(created)
        }
        // The client shows both records alike, and this one takes any kind of call.
        Record::Answered { node, request: Some(request), answer, .. } => {
            Record::Observed { node, request: value_text(&request), answer: value_text(&answer) }
        }
        Record::Noted { node, notes } => {
            message(node, &Vec::from_iter(notes.iter().filter_map(note_text)).join("; "))
        }
        Record::Returned { node, result } => {
            message(node, &PluginReport::new(result.report.iter().map(|it| (0, node, it))).text())
        }
        Record::Step(Transition::Checked { problem, .. }) => {
            problem.map_or_else(nothing, |problem| Record::Warning { text: problem.text() })
        }
        Record::Answered { .. } | Record::BackupReported { .. } | Record::Streams { .. } => {
            nothing()
        }
        Record::Granted(_)
        | Record::ComponentReplaced(_)
        | Record::Corrected(_)
        | Record::Step(_)
        | Record::Run { .. }
        | Record::Intended { .. }
        | Record::Claimed { .. }
        | Record::Finished { .. }
        | Record::Connection { .. }
        | Record::Repaired { .. }
        | Record::Blob(_)
        | Record::Diverged { .. }
        | Record::Observed { .. }
        | Record::Log { .. }
        | Record::Progress { .. }
        | Record::NodeLocated { .. }
        | Record::Addresses(_)
        | Record::HandedOver
        | Record::Adopted { .. }
        | Record::Warning { .. }
        | Record::ReceiversChanged(_)
        | Record::Notice(_)
        | Record::Delivered { .. } => record,
    })
}

fn value_text<T: ToString>(value: &RecordValue<T>) -> String {
    value.as_inline().map_or_else(|| "(long)".into(), T::to_string)
}

fn note_text(note: &ResultNote) -> Option<String> {
    match note {
        ResultNote::Partial { text } => Some(format!("partial result: {text}")),
        ResultNote::Product { text } | ResultNote::NextStep { text } => Some(text.clone()),
        ResultNote::Share { .. } | ResultNote::Undo { .. } => None,
    }
}

/// `job` is the job before the step.
fn step_to_format_5(job: &Job, step: &mut Transition, at: u64) {
    // In format 5, only a timeout fails a node after the end of its command.
    if let Transition::Ended { node, outcome: Outcome::Failed { message, .. } } = step
        && let Some(run) = job.nodes().get(&*node)
        && run.phase == NodePhase::Confirming
    {
        let limit_ms = at.saturating_sub(run.ended_at.unwrap_or(at));
        let gate = Some(GateFailure::NoAnswer(message.clone()));
        *step = Transition::TimedOut { node: *node, limit_ms, gate };
    }
    if let Transition::Suspected { nodes } = step {
        nodes.values_mut().for_each(translate_suspicion);
    }
    if let Transition::Held { reason, .. } = step {
        translate_hold(job, reason);
    }
    if let Transition::Stopping { cause: cause @ StopCause::CheckFailed(_) } = step {
        *cause = StopCause::ChangeRefused(cause.to_string());
    }
    if let Transition::Instructed { issued, .. } = step
        && let Instruction::Set(setting) = &mut issued.instruction
        && let JobSetting::NoGate(name) = setting
    {
        *setting = JobSetting::Tunable { name: "--no-gate".into(), value: json!(name) };
    }
}

fn translate_hold(job: &Job, reason: &mut HoldReason) {
    if let HoldReason::StageConcurrency(limit) = *reason {
        *reason = HoldReason::Concurrency(limit);
    }
    if let HoldReason::RingChange(violation @ ChangeViolation::CannotBootstrap(..)) = reason {
        *reason = HoldReason::Alarm(violation.text(job.topology()));
    }
    if let HoldReason::Check(problem) = reason {
        *reason = HoldReason::Alarm(problem.text());
    }
    if let HoldReason::Suspected(suspicion) = reason {
        translate_suspicion(suspicion);
    }
    if let HoldReason::ReplicaSet(hold) = reason {
        for (_, cause) in &mut Arc::make_mut(hold).out {
            if let OutCause::Suspected(suspicion) = cause {
                translate_suspicion(suspicion);
            }
        }
    }
}

fn translate_suspicion(suspicion: &mut Suspicion) {
    if *suspicion == Suspicion::Maintenance {
        *suspicion = Suspicion::OtherJob;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_journal::decode;
    use quorate_schedule::JobEnd;

    #[test]
    fn findings_become_the_error_of_a_finished_task() {
        let sample = include_str!("../../../../tests/golden/93571e54/journals/run-results.jsonl");
        let mut translator = JournalTranslator::new(ReleasedCli::Format5);
        let mut task = json!({ "state": "done" });
        for line in sample.lines() {
            translator.add_findings(&mut task);
            assert!(task["error"].is_null(), "only the last record has a finding");
            assert!(translator.translate(&decode(line).unwrap()).is_ok());
        }
        translator.add_findings(&mut task);
        assert_eq!(task["error"]["text"], "the job is done, and has findings: the values differ");
        assert_eq!(task["error"]["exit_code"], 1);
    }

    #[test]
    fn failure_after_restart_and_its_retry_fold_without_later_steps() {
        let sample =
            include_str!("../../../../tests/golden/unreleased/journals/after-restart.jsonl");
        for client in [ReleasedCli::Format5, ReleasedCli::Format6] {
            let mut translator = JournalTranslator::new(client);
            let translate = |line| translator.translate(&decode(line).unwrap()).unwrap();
            let view = JobView::fold(&Vec::from_iter(sample.lines().map(translate))).unwrap();
            assert_eq!(view.definition.format, client as u32);
            assert_eq!(view.job.failures_after_restart().count(), 0);
            assert_eq!(view.job.end(), Some(&JobEnd::Failed { failed: 1, left: 0 }));
            let texts = Vec::from_iter(view.messages.iter().map(|message| &message.text));
            for part in ["192.0.2.1 failed: it went down", "192.0.2.2 failed: it restarted again"] {
                assert!(texts.iter().any(|text| text.starts_with(part)), "{texts:?}");
            }
        }
    }

    #[test]
    fn later_permissions_are_removed_from_manifests() {
        let mut manifests = json!([{ "permissions": ["begin-maintenance", "change-ring"] }]);
        ReleasedCli::Format6.translate_manifests(&mut manifests);
        assert_eq!(manifests, json!([{ "permissions": ["change-ring"] }]));
    }
}
