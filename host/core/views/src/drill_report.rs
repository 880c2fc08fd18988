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
    /// False if the drill ended before it tested anything.
    started: bool,
    found_damage: bool,
    began: Timestamp,
    duration_ms: u64,
    /// Null if the drill ended before its restore.
    tag: Option<String>,
    /// The node whose part was restored.
    node: Option<String>,
}

impl DrillReport {
    pub(crate) fn new(drill: &Drill) -> Self {
        Self {
            job: drill.job.0.clone(),
            passed: drill.has_passed,
            started: drill.has_started(),
            found_damage: drill.has_found_damage(),
            began: Timestamp::new(drill.began_at),
            duration_ms: drill.duration_ms(),
            tag: drill.tag.clone(),
            node: drill.node.clone(),
        }
    }
}

/// Describes a drill: `passed in 2h10m with the part of 10.0.0.1 in nightly-2rwq63lq`.
pub fn drill_text(drill: &Drill) -> String {
    if !drill.has_started() {
        return "could not start, and tested nothing".into();
    }
    let failure = if drill.has_found_damage() { "found damage after" } else { "failed after" };
    let result = if drill.has_passed { "passed in" } else { failure };
    let part = drill.node.as_ref().zip(drill.tag.as_ref());
    let part = part.map(|(node, tag)| format!(" with the part of {node} in {tag}"));
    format!("{result} {}{}", duration(drill.duration_ms()), part.unwrap_or_default())
}
