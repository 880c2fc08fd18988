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
    /// How much of the work is done; `None` if that is unknown.
    pub percent: Option<u8>,
    /// The user who started the job; `None` if that is unknown.
    pub user: Option<String>,
    /// The job changes nothing, as in a dry run.
    pub read_only: bool,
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
            percent: Some(summary.percent),
            user: summary.user.clone(),
            read_only: summary.read_only,
            cluster: summary.cluster_label().into(),
            command: format!("{}{}", summary.command_summary, summary.position_suffix),
        }
    }
}

/// Renders one line per job, newest last.
pub fn jobs_table(lines: &[JobLine]) -> String {
    let width = lines.iter().map(|line| line.state.len()).fold("interrupted".len(), usize::max);
    let users = lines.iter().filter_map(|line| line.user.as_ref());
    let user_width = users.map(|user| user.chars().count()).fold("USER".len(), usize::max);
    let mut table = format!(
        "JOB       CREATED (UTC)     {:<width$} DONE SKIPPED FAILED LEFT PROGRESS  \
         {:<user_width$}  CLUSTER: COMMAND\n",
        "STATE", "USER"
    );
    for line in lines {
        let JobLine { job, created_at, state, counts, percent, cluster, command, .. } = line;
        let user = line.user.as_deref().unwrap_or("-");
        let mark = if line.read_only { " (read-only)" } else { "" };
        let [done, skipped, failed, left] = match counts {
            Some(sum) => {
                [sum.done, sum.skipped, sum.failed, sum.targets.saturating_sub(sum.finished())]
                    .map(|count| count.to_string())
            }
            None => ["-"; 4].map(str::to_owned),
        };
        let progress = percent.map_or("-".into(), |percent| format!("{percent}%"));
        let created = date_time(*created_at);
        let _ = writeln!(
            table,
            "{job:<9} {created}  {state:<width$} {done:>4} {skipped:>7} {failed:>6} \
             {left:>4} {progress:>8}  {user:<user_width$}  {cluster}: {command}{mark}"
        );
    }
    table
}

/// Returns the command, in backticks, that goes on with a job or task in this listed state; `None`
/// if it is over.
pub fn command_to_go_on(job: &str, state: &str) -> Option<String> {
    Some(match state {
        "done" | "cancelled" | "exported" => return None,
        "running" | "queued" | "parked" => format!("`quorate watch {job}`"),
        "paused" => format!("`quorate resume {job}`"),
        "failed" => format!("`quorate continue {job} --retry-failed`"),
        _ => format!("`quorate continue {job}`"),
    })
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
    fn command_to_go_on_fits_the_state() {
        let command = |state| command_to_go_on("k1", state);
        assert_eq!(command("stopped").unwrap(), "`quorate continue k1`");
        assert_eq!(command("failed").unwrap(), "`quorate continue k1 --retry-failed`");
        assert_eq!(command("paused").unwrap(), "`quorate resume k1`");
        assert_eq!(command("cancelled"), None);
    }

    #[test]
    fn skipped_nodes_are_not_counted_as_done() {
        let counts =
            PhaseCounts { targets: 10, done: 4, skipped: 3, failed: 2, ..PhaseCounts::default() };
        let table = jobs_table(&[JobLine {
            job: "k3f9".into(),
            created_at: 0,
            state: "failed".into(),
            counts: Some(counts),
            percent: Some(57),
            user: Some("ann@ops".into()),
            read_only: true,
            cluster: "shop".into(),
            command: "restart".into(),
        }]);
        assert!(table.contains("DONE SKIPPED FAILED LEFT PROGRESS  USER     CLUSTER"), "{table}");
        assert!(table.contains("   4       3      2    1      57%  ann@ops  shop"), "{table}");
        assert!(table.ends_with(" (read-only)\n"), "{table}");
    }
}
