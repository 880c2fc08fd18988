//! Estimates how much of a whole job's work is done. Boards, lists and pages all show this figure.
use crate::stage_text::phases;
use quorate_journal::JobView;
use quorate_ring::NodeId;
use quorate_schedule::{Impact, JobEnd, NodePhase, StagePolicy, StageRun};

// The work of one run. A check takes seconds, a restart minutes, and moving data up to hours.
const CHECK_WEIGHT: u64 = 1;
const RESTART_WEIGHT: u64 = 100;
const DATA_WEIGHT: u64 = 1_000;

fn run_weight(stage: &StagePolicy) -> u64 {
    let planned = &stage.planned;
    let streams = stage.change.is_some() || planned.streams.is_some();
    if streams || planned.claims || planned.keeps_serving || planned.risks_data {
        return DATA_WEIGHT;
    }
    match stage.impact {
        Impact::None => CHECK_WEIGHT,
        Impact::Down => RESTART_WEIGHT,
        Impact::Load => DATA_WEIGHT,
    }
}

/// Returns how much of a node's run is done, in percent; `None` if the node has no work.
pub(crate) fn run_percent(view: &JobView, node: NodeId, phase: NodePhase) -> Option<u8> {
    let reported = || view.progress_counts.get(&node).map_or(0, |count| count.percent());
    match phase {
        NodePhase::Skipped => None,
        NodePhase::Waiting | NodePhase::Failed => Some(0),
        NodePhase::Running => Some(reported()),
        NodePhase::Confirming => Some(reported().max(50)),
        NodePhase::Done => Some(100),
    }
}

/// Returns the job's stages, followed by those to come with the nodes that they would select now.
pub(crate) fn expected_stages(view: &JobView) -> Vec<StageRun> {
    let job = &view.job;
    let (mut stages, candidates) = (job.stages().to_vec(), job.targets_for_later_stages());
    if let Some(current) = stages.last_mut().filter(|run| run.ended_at.is_none()) {
        let expected = |(node, phase)| match phase {
            NodePhase::Skipped | NodePhase::Failed => (node, phase),
            NodePhase::Waiting | NodePhase::Running | NodePhase::Confirming | NodePhase::Done => {
                (node, NodePhase::Done)
            }
        };
        current.nodes = phases(view, job.stages().len() - 1).into_iter().map(expected).collect();
    }
    while stages.len() < job.policy().stages.len() {
        let selected = job.policy().select_stage_nodes(&stages, job.topology(), &candidates);
        let nodes = selected.into_iter().map(|node| (node, NodePhase::Done)).collect();
        stages.push(StageRun { nodes, ..StageRun::default() });
    }
    stages
}

/// Returns the share of the job's work that is done. It is 100 only for a completed job.
pub(crate) fn job_percent(view: &JobView) -> u8 {
    let (job, planned) = (&view.job, &view.job.policy().stages);
    if job.end() == Some(&JobEnd::Completed) {
        return 100;
    }
    let (mut done, mut total) = (0, 0);
    let mut add = |weight: u64, node: NodeId, phase: NodePhase| {
        if let Some(percent) = run_percent(view, node, phase) {
            done += weight * u64::from(percent);
            total += weight;
        }
    };
    if planned.is_empty() {
        job.nodes().iter().for_each(|(node, run)| add(1, *node, run.phase));
    }
    for (index, (stage, expected)) in planned.iter().zip(expected_stages(view)).enumerate() {
        let weight = run_weight(stage);
        if index < job.stages().len() {
            phases(view, index).into_iter().for_each(|(node, phase)| add(weight, node, phase));
            continue;
        }
        let mut nodes = expected.nodes;
        // Until it has joined, a new host is not selected for its later work.
        let named = stage.named_nodes.iter().flatten();
        let new = named.filter(|node| job.topology().new_hosts.contains(*node));
        nodes.extend(new.map(|node| (*node, NodePhase::Waiting)));
        nodes.into_keys().for_each(|node| add(weight, node, NodePhase::Waiting));
    }
    (done / total.max(1)).min(99) as u8
}
