//! Renders the output of `jobs`: one line for each job, or JSON.
use crate::{job_summary::JobSummary, time_format::date_time};
use serde_json::{Value, json};
use std::fmt::Write;

/// A job in the list of jobs.
#[derive(Clone, Debug)]
pub struct JobRow<'a> {
    /// The job.
    pub summary: &'a JobSummary,
    /// Whether a process is running it now.
    pub running: bool,
}

/// Renders one line per job, newest last.
pub fn jobs_table(rows: &[JobRow<'_>]) -> String {
    let mut table = String::from(
        "JOB       CREATED (UTC)     STATE       DONE FAILED LEFT  CLUSTER: COMMAND\n",
    );
    for row in rows {
        let summary = row.summary;
        let sum = summary.total_counts;
        let left = sum.targets - sum.finished();
        let _ = writeln!(
            table,
            "{:<9} {}  {:<11} {:>4} {:>6} {:>4}  {}: {}{}",
            summary.job,
            date_time(summary.created_at),
            summary.state(row.running),
            sum.done + sum.skipped,
            sum.failed,
            left,
            summary.cluster,
            summary.command_summary,
            summary.position_suffix,
        );
    }
    table
}

/// Renders all jobs as JSON, oldest first.
pub fn jobs_json(rows: &[JobRow<'_>]) -> Value {
    let jobs: Vec<Value> = rows.iter().map(|row| row.summary.to_json(row.running)).collect();
    json!({ "format": 1, "jobs": jobs })
}
