//! Renders the output of `jobs`: one line for each job, or JSON.
use crate::{
    job_progress::{count_overall_phases, job_state_word},
    json_events::{counts_json, phase_counts_json},
    stage_text::position_suffix,
    time_format::{date_time, timestamp},
};
use quorate_journal::JobView;
use serde_json::{Value, json};
use std::fmt::Write;

/// A job in the list of jobs.
#[derive(Clone, Debug)]
pub struct JobRow<'a> {
    /// The job.
    pub view: &'a JobView,
    /// Whether a process is running it now.
    pub running: bool,
}

/// Renders one line per job, newest last.
pub fn jobs_table(rows: &[JobRow<'_>]) -> String {
    let mut table = String::from(
        "JOB       CREATED (UTC)     STATE       DONE FAILED LEFT  CLUSTER: COMMAND\n",
    );
    for row in rows {
        let view = row.view;
        let sum = count_overall_phases(view);
        let left = sum.targets - sum.finished();
        let _ = writeln!(
            table,
            "{:<9} {}  {:<11} {:>4} {:>6} {:>4}  {}: {}{}",
            view.definition.job,
            date_time(view.created_at),
            job_state_word(view, row.running),
            sum.done + sum.skipped,
            sum.failed,
            left,
            view.definition.topology.cluster,
            view.definition.command.summary,
            position_suffix(view),
        );
    }
    table
}

/// Renders all jobs as JSON, oldest first.
pub fn jobs_json(rows: &[JobRow<'_>]) -> Value {
    let jobs: Vec<Value> = rows.iter().map(|row| job_summary_json(row.view, row.running)).collect();
    json!({ "format": 1, "jobs": jobs })
}

/// Returns the members that `jobs` and `show` both have in JSON.
pub(crate) fn job_summary_json(view: &JobView, running: bool) -> Value {
    json!({
        "job": view.definition.job.0,
        "cluster": view.definition.topology.cluster.as_str(),
        "command": { "name": view.definition.command.name, "summary": view.definition.command.summary },
        "created": timestamp(view.created_at),
        "newest": timestamp(view.last_record_at),
        "state": job_state_word(view, running),
        "counts": counts_json(view),
        "total_counts": phase_counts_json(count_overall_phases(view)),
    })
}
