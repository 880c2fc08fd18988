//! [`JobSummary`]: the part of a job's view that lists show, small enough to store and to send.
use crate::{
    job_progress::{PhaseCounts, count_overall_phases, count_phases, job_state_word},
    job_result::{JobResult, listed_job_state},
    json_events::phase_counts_json,
    stage_text::position_suffix,
    time_format::timestamp,
};
use quorate_journal::JobView;
use quorate_schedule::JobId;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// A job as the list of jobs shows it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JobSummary {
    /// The job.
    pub job: JobId,
    /// Cassandra's name of the cluster.
    pub cluster: String,
    /// The name of the saved cluster that the job was started with.
    pub saved_cluster: Option<String>,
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
    /// The current stage, as a suffix of the command; empty if there is none to show.
    pub(crate) position_suffix: String,
    state_if_running: String,
    state_if_idle: String,
    /// The reasons why the result is partial.
    partial: Vec<String>,
    /// The number of findings in its report.
    #[serde(default)]
    pub findings: usize,
}

impl JobSummary {
    /// Summarises a job.
    pub fn new(view: &JobView) -> Self {
        let definition = &view.definition;
        Self {
            job: definition.job.clone(),
            cluster: definition.topology.cluster.to_string(),
            saved_cluster: definition.cluster_name().map(str::to_owned),
            command_name: definition.command.name.clone(),
            command_summary: definition.command.summary.clone(),
            created_at: view.created_at,
            last_record_at: view.last_record_at,
            counts: count_phases(view),
            total_counts: count_overall_phases(view),
            position_suffix: position_suffix(view),
            state_if_running: job_state_word(view, true).into(),
            state_if_idle: job_state_word(view, false).into(),
            partial: JobResult::new(view, view.job.end()).partial,
            findings: view.results.findings().count(),
        }
    }

    /// Returns the job's state as one word. `running` says whether a process runs the job now.
    pub fn state(&self, running: bool) -> &str {
        if running { &self.state_if_running } else { &self.state_if_idle }
    }

    /// Returns `true` if the job has completed with a partial result.
    pub fn is_partial(&self) -> bool {
        !self.partial.is_empty()
    }

    /// Like [`state`](Self::state), but says so if the result is partial or has findings.
    pub fn listed_state(&self, running: bool) -> &str {
        listed_job_state(self.state(running), self.is_partial(), self.findings > 0)
    }

    /// Returns the members that `jobs` and `show` both have in JSON.
    pub fn to_json(&self, running: bool) -> Value {
        let mut value = json!({
            "job": self.job.0,
            "cluster": self.cluster,
            "command": { "name": self.command_name, "summary": self.command_summary },
            "created": timestamp(self.created_at),
            "newest": timestamp(self.last_record_at),
            "state": self.state(running),
            "counts": phase_counts_json(self.counts),
            "total_counts": phase_counts_json(self.total_counts),
        });
        if self.findings > 0 {
            value["findings"] = json!(self.findings);
        }
        if self.is_partial() {
            value["partial"] = json!(self.partial);
        }
        value
    }
}
