//! [`JobStatus`]: what lists and instructions need of a job, stored so that they need no fold.
use super::journal_fold::JournalFold;
use quorate_contract::{ArgumentRole, ChangeKind};
use quorate_journal::{GrantRecord, JobCommand, StrategyComponent};
use quorate_ports::{Instruction, IssuedInstruction, JobPosition, StoredSummary};
use quorate_schedule::{JobEnd, StopCause, Transition};
use quorate_views::JobSummary;
use serde::{Deserialize, Serialize};

/// Raise this when a fold gives other values than before. Stored statuses are then built again.
const FORMAT: u32 = 5;

/// The state of a job after some of its records, without its nodes.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct JobStatus {
    format: u32,
    /// The job adds nodes or creates a cluster. This never changes, so an outdated status has it
    /// right. It must stay the second member, for [`Self::prefix_if_no_nodes_added`].
    pub(crate) adds_nodes: bool,
    /// The number of those records.
    pub(crate) length: u64,
    /// The job as lists show it.
    pub summary: JobSummary,
    /// The reason why the job begins work on no further node.
    pub stopping: Option<StopCause>,
    pub(crate) end: Option<JobEnd>,
    pub(crate) is_cancelled: bool,
    pub(crate) handed_over: bool,
    pub(crate) affects_clients: bool,
    pub(crate) last_instruction_id: u64,
    /// The reason why the job would refuse `resume`.
    pub(crate) resume_refusal: Option<String>,
    pub(crate) is_paused: bool,
    pub(crate) command: JobCommand,
    pub(crate) strategy: Option<StrategyComponent>,
    pub(crate) grants: Vec<GrantRecord>,
}

impl JobStatus {
    pub(crate) fn new(fold: &JournalFold) -> Self {
        let (view, job) = (&fold.view, &fold.view.job);
        Self {
            format: FORMAT,
            adds_nodes: !view.definition.topology.new_hosts.is_empty()
                || view.definition.policy.changes().any(|change| change.kind == ChangeKind::Join)
                || view.definition.command.text(ArgumentRole::SavedName).is_some(),
            length: fold.length,
            summary: JobSummary::new(view),
            stopping: job.stopping().cloned(),
            end: job.end().cloned(),
            is_cancelled: job.cancelled().is_some(),
            handed_over: view.handed_over,
            affects_clients: job.policy().affects_clients(),
            last_instruction_id: job.last_instruction_id(),
            resume_refusal: refusal(job, Instruction::Resume),
            is_paused: job.paused().is_some(),
            command: view.definition.command.clone(),
            strategy: view.definition.strategy.clone(),
            grants: view.grants.clone(),
        }
    }

    /// Returns the beginning of the stored status of every job that adds no nodes.
    pub(super) fn prefix_if_no_nodes_added() -> String {
        format!(r#"{{"format":{FORMAT},"adds_nodes":false,"#)
    }

    /// Returns `None` if another version stored it in another form.
    pub(crate) fn from_stored(stored: &StoredSummary) -> Option<Self> {
        serde_json::from_str(&stored.text).ok().filter(|status: &Self| status.format == FORMAT)
    }

    pub(crate) fn to_stored(&self) -> serde_json::Result<(JobPosition, StoredSummary)> {
        let (created_at, job) = (self.summary.created_at, self.summary.job.clone());
        let text = serde_json::to_string(self)?;
        Ok((JobPosition { created_at, job }, StoredSummary { length: self.length, text }))
    }

    pub(crate) fn is_done(&self) -> bool {
        self.end == Some(JobEnd::Completed)
    }
}

/// Returns the reason why a job would refuse an instruction now.
pub(crate) fn refusal(job: &quorate_schedule::Job, instruction: Instruction) -> Option<String> {
    let issued = IssuedInstruction { id: 0, at: 0, by: String::new(), instruction };
    let Transition::Instructed { refused, .. } = job.answer_instruction(issued) else {
        return None;
    };
    refused
}
