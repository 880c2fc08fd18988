//! A restore drill as text and as JSON.
use crate::{Timestamp, duration};
use quorate_journal::coverage::Drill;
use schemars::JsonSchema;
use serde::Serialize;

/// A restore drill of a cluster.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[schemars(inline)]
pub struct DrillReport {
    job: String,
    passed: bool,
    began: Timestamp,
    duration_ms: u64,
    /// Null if the drill failed before it chose a backup.
    tag: Option<String>,
    /// The node whose part was restored.
    node: Option<String>,
}

impl DrillReport {
    pub(crate) fn new(drill: &Drill) -> Self {
        Self {
            job: drill.job.0.clone(),
            passed: drill.has_passed,
            began: Timestamp::new(drill.began_at),
            duration_ms: drill.duration_ms(),
            tag: drill.tag.clone(),
            node: drill.node.clone(),
        }
    }
}

/// Describes a drill: `passed in 2h10m with the part of 10.0.0.1 in nightly-2rwq63lq`.
pub fn drill_text(drill: &Drill) -> String {
    let result = if drill.has_passed { "passed in" } else { "failed after" };
    let part = drill.node.as_ref().zip(drill.tag.as_ref());
    let part = part.map(|(node, tag)| format!(" with the part of {node} in {tag}"));
    format!("{result} {}{}", duration(drill.duration_ms()), part.unwrap_or_default())
}
