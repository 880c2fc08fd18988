//! [`JobSummary`]: the part of a job's view that lists show, small enough to store and to send.
use crate::{
    job_percent::job_percent,
    job_progress::{PhaseCounts, count_overall_phases, count_phases, job_state_word},
    job_result::{JobResult, listed_state},
    json_time::Timestamp,
    stage_text::position_suffix,
};
use quorate_journal::JobView;
use quorate_schedule::JobId;
use serde::{Deserialize, Serialize};

/// A job as the list of jobs shows it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JobSummary {
    /// The job.
    pub job: JobId,
    /// Cassandra's name of the cluster.
    pub cluster: String,
    /// The name of the saved cluster that the job was started with.
    pub saved_cluster: Option<String>,
    /// The user who started the job, if the journal says so.
    pub user: Option<String>,
    /// The command declares that this job changes nothing, as in a dry run.
    #[serde(default)]
    pub read_only: bool,
    /// The command's name.
    pub command_name: String,
    /// The command as it would be typed.
    pub command_summary: String,
    /// The time of creation, in milliseconds since 1970.
    pub created_at: u64,
    /// The time of the newest record.
    pub last_record_at: u64,
    /// The targets of the current stage.
    pub counts: PhaseCounts,
    /// The targets of all stages.
    pub total_counts: PhaseCounts,
    /// How much of the job's work is done, in percent.
    pub percent: u8,
    /// The current stage, as a suffix of the command; empty if there is none to show.
    pub(crate) position_suffix: String,
    state_if_running: String,
    state_if_idle: String,
    /// The reasons why the result is partial.
    partial: Vec<String>,
    /// The number of findings in its report.
    #[serde(default)]
    findings: usize,
}

impl JobSummary {
    /// Summarises a job.
    pub fn new(view: &JobView) -> Self {
        let definition = &view.definition;
        Self {
            job: definition.job.clone(),
            cluster: definition.topology.cluster.to_string(),
            saved_cluster: definition.cluster_name().map(str::to_owned),
            user: definition.operator.clone(),
            read_only: definition.consequence().is_read_only(),
            command_name: definition.command.name.clone(),
            command_summary: definition.command.summary.clone(),
            created_at: view.created_at,
            last_record_at: view.last_record_at,
            counts: count_phases(view),
            total_counts: count_overall_phases(view),
            percent: job_percent(view),
            position_suffix: position_suffix(view),
            state_if_running: job_state_word(view, true).into(),
            state_if_idle: job_state_word(view, false).into(),
            partial: JobResult::new(view, view.job.end()).partial,
            findings: view.results.findings().count(),
        }
    }

    /// Returns the cluster's name for people: the saved one, or else Cassandra's.
    pub fn cluster_label(&self) -> &str {
        self.saved_cluster.as_deref().unwrap_or(&self.cluster)
    }

    /// Shows an unfinished job as cancelled, although its journal does not say so yet.
    pub fn mark_cancelled(&mut self) {
        self.state_if_idle = "cancelled".into();
    }

    /// Returns the job's state as one word. `running` says whether a process runs the job now.
    pub fn state(&self, running: bool) -> &str {
        if running { &self.state_if_running } else { &self.state_if_idle }
    }

    /// Returns the state that lists show for the job once it is done.
    pub fn done_state(&self) -> &'static str {
        listed_state("done", !self.partial.is_empty(), self.findings > 0)
    }

    /// Like [`state`](Self::state), but says so if the result is partial or has findings.
    pub fn listed_state(&self, running: bool) -> &str {
        listed_state(self.state(running), !self.partial.is_empty(), self.findings > 0)
    }

    /// Returns the members that `jobs` and `show` both have in JSON.
    pub fn to_json(&self, running: bool) -> ListedJob {
        let (name, summary) = (self.command_name.clone(), self.command_summary.clone());
        ListedJob {
            job: self.job.0.clone(),
            cluster: self.cluster.clone(),
            command: ListedCommand { name, summary },
            created: Timestamp::new(self.created_at),
            newest: Timestamp::new(self.last_record_at),
            state: self.state(running).into(),
            counts: self.counts,
            total_counts: self.total_counts,
            total_percent: Some(self.percent),
            saved_cluster: self.saved_cluster.clone(),
            user: self.user.clone(),
            read_only: self.read_only,
            findings: Some(self.findings).filter(|count| *count > 0),
            partial: self.partial.clone(),
        }
    }
}

/// A [`JobSummary`] in JSON output and in a server's answers.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
#[expect(missing_docs, reason = "the summary describes the members")]
pub struct ListedJob {
    pub job: String,
    pub cluster: String,
    pub command: ListedCommand,
    pub created: Timestamp,
    pub newest: Timestamp,
    pub state: String,
    pub counts: PhaseCounts,
    pub total_counts: PhaseCounts,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub total_percent: Option<u8>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub saved_cluster: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub read_only: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub findings: Option<usize>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub partial: Vec<String>,
}

/// The command of a [`ListedJob`].
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct ListedCommand {
    /// Its name.
    pub name: String,
    /// The command as it would be typed.
    pub summary: String,
}
