//! [`JobOverview`]: the contents of the board as data, for a page to lay out.
use crate::{
    board::{counts_line, halt_text, node_failure_text},
    cluster_warnings::is_initial_warning,
    event_lines::confirmation_text,
    job_percent::job_percent,
    job_progress::{PhaseCounts, count_phases, overall_phases, time_left_ms},
    own_flags::reason_text,
    stage_text::{phases, position_text, stage_impact_text},
};
use quorate_journal::JobView;
use quorate_ring::NodeId;
use quorate_schedule::{HoldReason, NodePhase, Outcome, StagePolicy};
use std::collections::BTreeMap;

/// A stage of a [`JobOverview`].
#[derive(Clone, Debug)]
pub struct StageOverview<'a> {
    /// Its plan.
    pub policy: &'a StagePolicy,
    /// Its impact, as text.
    pub impact: &'static str,
    /// Its nodes; `None` if it has not begun.
    pub counts: Option<PhaseCounts>,
    /// The milliseconds that it took; `None` if it has not ended.
    pub duration_ms: Option<u64>,
}

/// A job at one moment.
#[derive(Clone, Debug)]
pub struct JobOverview<'a> {
    /// The targets of the current stage.
    pub counts: PhaseCounts,
    /// The counts as a sentence.
    pub counts_text: String,
    /// How much of the job's work is done, in percent.
    pub percent: u8,
    /// The phase of each target over all stages.
    pub overall_phases: BTreeMap<NodeId, NodePhase>,
    /// The estimated milliseconds until the current stage ends.
    pub time_left_ms: Option<u64>,
    /// The job's position in its stages; `None` if it has none.
    pub position: Option<String>,
    /// The reason why the job is paused, stopping or stopped.
    pub halt: Option<String>,
    /// Its stages.
    pub stages: Vec<StageOverview<'a>>,
    /// The warnings from its creation.
    pub warnings: Vec<&'a str>,
    /// Each reason for a wait with its nodes, the reason with the most nodes first.
    pub waits: Vec<(String, Vec<NodeId>)>,
}

impl<'a> JobOverview<'a> {
    /// Describes a job. `holds` are the reasons why nodes wait. `now` is milliseconds since 1970.
    pub fn new(view: &'a JobView, holds: &BTreeMap<NodeId, HoldReason>, now: u64) -> Self {
        let counts = count_phases(view);
        let stage = |(index, policy): (usize, &'a StagePolicy)| {
            let run = view.job.stages().get(index);
            let nodes = phases(view, index).into_iter().map(|(_, phase)| phase);
            StageOverview {
                policy,
                impact: stage_impact_text(policy),
                counts: run.map(|_| PhaseCounts::from_phases(nodes)),
                duration_ms: run.and_then(|it| Some(it.ended_at?.saturating_sub(it.started_at))),
            }
        };
        let mut waits: BTreeMap<String, Vec<NodeId>> = BTreeMap::new();
        for (node, reason) in holds {
            waits
                .entry(reason_text(&view.definition, view.job.topology(), reason))
                .or_default()
                .push(*node);
        }
        let mut waits = Vec::from_iter(waits);
        waits.sort_by_key(|(_, nodes)| std::cmp::Reverse(nodes.len()));
        let warnings = view.messages.iter().filter(|message| is_initial_warning(view, message));
        Self {
            counts,
            counts_text: counts_line(view, &counts),
            percent: job_percent(view),
            overall_phases: overall_phases(view),
            time_left_ms: time_left_ms(view, now),
            position: position_text(view, now),
            halt: halt_text(view),
            stages: view.job.policy().stages.iter().enumerate().map(stage).collect(),
            warnings: warnings.map(|message| message.text.as_str()).collect(),
            waits,
        }
    }
}

/// Describes what a node does now or how it ended, without its name and state. Empty if it waits.
pub fn node_activity(view: &JobView, node: NodeId, now: u64) -> String {
    let Some(run) = view.job.nodes().get(&node) else { return String::new() };
    match (run.phase, &run.outcome) {
        (NodePhase::Running, _) => view.progress.get(&node).cloned().unwrap_or_default(),
        (NodePhase::Confirming, _) => confirmation_text(view, run, now),
        (NodePhase::Failed, _) => node_failure_text(view, node),
        (_, Some(Outcome::Done(text) | Outcome::Skipped(text))) => text.clone(),
        _ => String::new(),
    }
}
