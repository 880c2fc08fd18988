//! Renders the output of `jobs`: one line for each job, or JSON.
use crate::{job_progress::PhaseCounts, job_summary::JobSummary, time_format::date_time};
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

/// The cells of a job in the table of jobs.
#[derive(Clone, Debug)]
pub struct JobLine {
    /// The job's id.
    pub job: String,
    /// The time of creation, in milliseconds since 1970.
    pub created_at: u64,
    /// The state as [lists show it](crate::listed_state).
    pub state: String,
    /// The targets of all stages; `None` for a server's task that has not begun.
    pub counts: Option<PhaseCounts>,
    /// The cluster's name.
    pub cluster: String,
    /// The command as it would be typed.
    pub command: String,
}

impl JobRow<'_> {
    /// Returns the job's cells.
    pub fn line(&self) -> JobLine {
        let summary = self.summary;
        JobLine {
            job: summary.job.0.clone(),
            created_at: summary.created_at,
            state: summary.listed_state(self.running).into(),
            counts: Some(summary.total_counts),
            cluster: summary.cluster.clone(),
            command: format!("{}{}", summary.command_summary, summary.position_suffix),
        }
    }
}

/// Renders one line per job, newest last.
pub fn jobs_table(lines: &[JobLine]) -> String {
    let width = lines.iter().map(|line| line.state.len()).fold("interrupted".len(), usize::max);
    let mut table = format!(
        "JOB       CREATED (UTC)     {:<width$} DONE SKIPPED FAILED LEFT  CLUSTER: COMMAND\n",
        "STATE"
    );
    for JobLine { job, created_at, state, counts, cluster, command } in lines {
        let [done, skipped, failed, left] = match counts {
            Some(sum) => {
                [sum.done, sum.skipped, sum.failed, sum.targets.saturating_sub(sum.finished())]
                    .map(|count| count.to_string())
            }
            None => ["-"; 4].map(str::to_owned),
        };
        let created = date_time(*created_at);
        let _ = writeln!(
            table,
            "{job:<9} {created}  {state:<width$} {done:>4} {skipped:>7} {failed:>6} \
             {left:>4}  {cluster}: {command}"
        );
    }
    table
}

/// Renders all jobs as JSON, oldest first.
pub fn jobs_json(rows: &[JobRow<'_>]) -> Value {
    let jobs: Vec<_> = rows.iter().map(|row| row.summary.to_json(row.running)).collect();
    json!({ "format": 1, "jobs": jobs })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn skipped_nodes_are_not_counted_as_done() {
        let counts =
            PhaseCounts { targets: 10, done: 4, skipped: 3, failed: 2, ..PhaseCounts::default() };
        let table = jobs_table(&[JobLine {
            job: "k3f9".into(),
            created_at: 0,
            state: "failed".into(),
            counts: Some(counts),
            cluster: "shop".into(),
            command: "restart".into(),
        }]);
        assert!(table.contains("DONE SKIPPED FAILED LEFT  CLUSTER"), "{table}");
        assert!(table.contains("   4       3      2    1  shop"), "{table}");
    }
}
