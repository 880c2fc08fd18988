//! Renders a maintenance mark.
use crate::time_format::{date_time, timestamp};
use quorate_journal::JobDefinition;
use quorate_ring::NodeId;
use quorate_schedule::MaintenanceMark;
use serde_json::{Value, json};

/// Describes a mark, as a phrase that follows "NODE is".
pub fn maintenance_text(mark: &MaintenanceMark, now: u64) -> String {
    let MaintenanceMark { reason, by, until, .. } = mark;
    let time = if mark.is_over(now) { ", overdue since" } else { " until" };
    let comma = if reason.is_empty() { "" } else { ", " };
    format!("in maintenance{time} {} UTC ({reason}{comma}by {by})", date_time(*until))
}

/// Describes the mark of a node, with the command that ends it.
pub fn maintenance_line(node: &str, mark: &MaintenanceMark, now: u64) -> String {
    let text = maintenance_text(mark, now);
    format!("{node} is {text}; when that work is done, run `quorate node start {node}`")
}

/// Returns a job's warning of a mark, or `None` if the job exists to set or remove that mark.
pub fn maintenance_warning(
    job: &JobDefinition,
    node: NodeId,
    key: &str,
    mark: &MaintenanceMark,
    now: u64,
) -> Option<String> {
    if !job.overrides_mark_of(node) {
        return Some(maintenance_line(key, mark, now));
    }
    let text = maintenance_text(mark, now);
    (!job.manages_marks()).then(|| {
        format!(
            "{key} is {text}; this job runs despite the maintenance, so make sure that nobody \
             works on the node"
        )
    })
}

/// Renders a mark as JSON: `reason`, `by`, `since` and `until`.
pub fn maintenance_json(mark: &MaintenanceMark) -> Value {
    let MaintenanceMark { reason, by, since, until } = mark;
    json!({ "reason": reason, "by": by, "since": timestamp(*since), "until": timestamp(*until) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_says_when_the_time_is_over() {
        let mark = |reason| MaintenanceMark::new(None, reason, Some(60_000), "ann", 0);
        assert_eq!(
            maintenance_text(&mark(Some("disk")), 0),
            "in maintenance until 1970-01-01 00:01 UTC (disk, by ann)"
        );
        assert_eq!(
            maintenance_text(&mark(None), 60_000),
            "in maintenance, overdue since 1970-01-01 00:01 UTC (by ann)"
        );
    }
}
