//! Translates manifests and journals for the command line of 1d9d2f63, which refuses members and
//! records that it does not know. It only shows a job, so the nearest older record is enough.
use super::call::Call;
use crate::problem::Problem;
use quorate_contract::ResultNote;
use quorate_engine::EngineError;
use quorate_journal::{Blob, JobView, JournalEntry, LogLevel, Record, RecordValue};
use quorate_rest::TaskError;
use quorate_schedule::{
    ChangeViolation, GateFailure, HoldReason, Instruction, JobSetting, NodePhase, OutCause,
    Outcome, StopCause, Suspicion, Transition,
};
use quorate_views::{PluginReport, quoted_findings};
use serde_json::{Value, json};
use std::sync::Arc;

const JOURNAL_FORMAT: u32 = 5;

const MANIFEST_KEYS: &str = "name version summary arguments strategy cluster-parallel dc-parallel \
    impact lighter-stages gates programs variables minimum-host cluster-change optional-cql \
    optional-ring report";

const ARGUMENT_KEYS: &str = "name kind required default help repeated trailing positional secret \
    tunable program new-hosts conflicts";

const STAGE_KEYS: &str = "name summary impact select once again-elsewhere strategy \
    max-concurrency claims keeps-serving read-only gates refresh pause no-way-back risks-data \
    soak-ms after-failure change needs-stable-ring if-stopped cluster-change without-clients \
    new-machines needs-provider";

/// Returns `true` if that command line has sent the request. Later ones add their version.
pub(super) fn is_caller(call: &Call) -> bool {
    call.header("user-agent").as_deref() == Some("quorate")
}

fn keep_keys(object: &mut Value, keys: &str) {
    if let Some(members) = object.as_object_mut() {
        members.retain(|name, _| keys.split(' ').any(|key| key == name));
    }
}

/// Removes the later members from a list of manifests.
pub(super) fn translate_manifests(manifests: &mut Value) {
    for manifest in manifests.as_array_mut().into_iter().flatten() {
        keep_keys(manifest, MANIFEST_KEYS);
        for argument in manifest["arguments"].as_array_mut().into_iter().flatten() {
            keep_keys(argument, ARGUMENT_KEYS);
        }
    }
}

/// Translates the records of one job, from its first on.
#[derive(Default)]
pub(super) struct JournalTranslator(Option<Box<JobView>>);

impl JournalTranslator {
    /// Returns exactly one record for each, because the client counts them to resume.
    pub(super) fn translate(&mut self, entry: &JournalEntry) -> Result<JournalEntry, Problem> {
        let mut record = translate_record(entry.record.clone()).map_err(Problem::storage)?;
        if let Some(view) = &mut self.0 {
            if let Record::Step(step) = &mut record {
                translate_step(view, step, entry.at);
            }
            view.apply(entry).map_err(EngineError::from)?;
        } else {
            self.0 = Some(Box::new(JobView::new(entry).map_err(EngineError::from)?));
        }
        Ok(JournalEntry { at: entry.at, record })
    }

    /// Makes findings the error of a finished task. The client would otherwise exit with 0.
    pub(super) fn add_findings(&self, task: &mut Value) {
        let findings = self.0.as_deref().map(quoted_findings).unwrap_or_default();
        if task["state"] == "done" && !findings.is_empty() {
            let text = format!("the job is done, and has findings: {}", findings.join("; "));
            let error = TaskError { text, at: None, hints: vec![], argument: None, exit_code: 1 };
            task["error"] = json!(error);
        }
    }
}

fn translate_record(record: Record) -> Result<Record, serde_json::Error> {
    let nothing = || Record::Blob(Blob { digest: String::new(), text: String::new() });
    let message = |node, text: &str| match text.trim_end() {
        "" => nothing(),
        text => Record::Log { node: Some(node), level: LogLevel::Info, text: text.into() },
    };
    Ok(match record {
        Record::Created(mut created) => {
            created.format = created.format.min(JOURNAL_FORMAT);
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

/// `view` is the job before the step.
fn translate_step(view: &JobView, step: &mut Transition, at: u64) {
    // In format 5, only a timeout fails a node after the end of its command.
    if let Transition::Ended { node, outcome: Outcome::Failed { message, .. } } = step
        && let Some(run) = view.job.nodes().get(&*node)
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
        translate_hold(view, reason);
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

fn translate_hold(view: &JobView, reason: &mut HoldReason) {
    if let HoldReason::StageConcurrency(limit) = *reason {
        *reason = HoldReason::Concurrency(limit);
    }
    if let HoldReason::RingChange(violation @ ChangeViolation::CannotBootstrap(..)) = reason {
        *reason = HoldReason::Alarm(violation.text(view.job.topology()));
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

    #[test]
    fn findings_become_the_error_of_a_finished_task() {
        let sample = include_str!("../../../../tests/golden/93571e54/journals/run-results.jsonl");
        let (mut translator, mut task) = (JournalTranslator::default(), json!({ "state": "done" }));
        for line in sample.lines() {
            translator.add_findings(&mut task);
            assert!(task["error"].is_null(), "only the last record has a finding");
            assert!(translator.translate(&decode(line).unwrap()).is_ok());
        }
        translator.add_findings(&mut task);
        assert_eq!(task["error"]["text"], "the job is done, and has findings: the values differ");
        assert_eq!(task["error"]["exit_code"], 1);
    }
}
