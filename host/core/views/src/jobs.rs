//! What `jobs` prints: a line for each job, or JSON.
use crate::{
    events::counts,
    progress::{progress, state},
    stages::counted_in,
    time::{date_time, timestamp},
};
use quorate_journal::JobView;
use serde_json::{Value, json};
use std::fmt::Write;

/// A job in the list of jobs.
#[derive(Clone, Debug)]
pub struct JobRow<'a> {
    /// The job.
    pub view: &'a JobView,
    /// A process runs it now.
    pub running: bool,
}

/// One line per job, newest last.
pub fn jobs_table(rows: &[JobRow<'_>]) -> String {
    let mut table = String::from(
        "JOB       CREATED (UTC)     STATE       DONE FAILED LEFT  CLUSTER: COMMAND\n",
    );
    for row in rows {
        let view = row.view;
        let sum = progress(view);
        let left = sum.targets - sum.done - sum.skipped - sum.failed;
        let _ = writeln!(
            table,
            "{:<9} {}  {:<11} {:>4} {:>6} {:>4}  {}: {}{}",
            view.created.job,
            date_time(view.created_at),
            state(view, row.running),
            sum.done + sum.skipped,
            sum.failed,
            left,
            view.created.topology.cluster,
            view.created.command.summary,
            counted_in(view),
        );
    }
    table
}

/// All jobs, oldest first.
pub fn jobs_json(rows: &[JobRow<'_>]) -> Value {
    let jobs: Vec<Value> = rows.iter().map(|row| head(row.view, row.running)).collect();
    json!({ "format": 1, "jobs": jobs })
}

/// What is told of a job, wherever it is told as JSON.
pub(crate) fn head(view: &JobView, running: bool) -> Value {
    json!({
        "job": view.created.job.0,
        "cluster": view.created.topology.cluster.as_str(),
        "command": { "name": view.created.command.name, "summary": view.created.command.summary },
        "created": timestamp(view.created_at),
        "newest": timestamp(view.newest_at),
        "state": state(view, running),
        "counts": counts(view),
    })
}
