//! Describes the changes of the ring that a job makes, and what it leaves if it ends early.
use crate::stage_text::phases;

use quorate_journal::JobView;
use quorate_ring::NodeId;
use quorate_schedule::{ChangeKind, NodePhase, StageChange};

/// The number of unused machines that a job's summary names.
const MAX_NAMED_MACHINES: usize = 10;

/// Says that the change of the run on `node` is done.
fn done_text(view: &JobView, change: &StageChange, node: NodeId) -> String {
    let key = match view.definition.machine_name(node) {
        Some(_) => format!("{} ({})", view.key(node), view.roster.address(node)),
        None => view.key(node).to_string(),
    };
    let dead = change.dead.filter(|dead| *dead != node);
    match (change.kind, dead.map(|dead| view.key(dead))) {
        (ChangeKind::Join, _) => format!("{key} has joined the ring"),
        (ChangeKind::Stop, _) => format!("{key} is down, and waits for its replacement"),
        (ChangeKind::Leave, _) => format!("{key} has left the ring"),
        (ChangeKind::Replace, Some(dead)) => format!("{key} has replaced {dead}"),
        (ChangeKind::Replace, None) => format!("{key} is replaced"),
        (ChangeKind::Remove | ChangeKind::Assassinate, Some(dead)) => {
            format!("{dead} is removed from the ring")
        }
        (ChangeKind::Remove | ChangeKind::Assassinate, None) => "the ring is unchanged".into(),
    }
}

/// Returns `true` if the present stage confirms a departure, and not the health of its nodes.
pub(crate) fn confirms_departure(view: &JobView) -> bool {
    let policy = view.job.policy();
    policy.change.as_ref().is_some_and(StageChange::is_departure) || policy.stops_for_maintenance()
}

/// Returns `true` while the node's run changes the ring.
pub(crate) fn is_changing(view: &JobView, node: NodeId) -> bool {
    view.job.policy().change.is_some()
        && view.job.nodes().get(&node).is_some_and(|run| run.phase == NodePhase::Running)
}

/// Describes the confirmation of a node.
pub(crate) fn confirmed_text(view: &JobView, node: NodeId) -> String {
    let is_done = view.job.nodes().get(&node).is_some_and(|run| run.phase == NodePhase::Done);
    let has_left = view.job.topology().gone.contains(&node);
    match view.job.policy().change.as_ref().filter(|_| is_done || has_left) {
        Some(change) => format!("verified: {}", done_text(view, change, node)),
        None if view.job.policy().stops_for_maintenance() && view.job.down().contains(&node) => {
            "verified down".into()
        }
        None => "verified healthy".into(),
    }
}

/// Names the machines that the job has created, and whose nodes have not joined.
fn unused_machines_line(view: &JobView) -> Option<String> {
    let unused = view.job.topology().new_hosts.iter().filter_map(|id| view.job.machines().get(id));
    let mut unused = unused.filter(|it| !it.is_deleted).map(|it| it.machine.name.as_str());
    let mut names = Vec::from_iter(unused.by_ref().take(MAX_NAMED_MACHINES)).join(", ");
    if let more @ 1.. = unused.count() {
        names += &format!(" and {more} more");
    }
    let job = &view.definition.job;
    (!names.is_empty()).then(|| {
        format!(
            "these machines exist, and have not joined: {names}. To give them up, run `quorate \
             cancel {job}` and `quorate machines delete --job {job}`"
        )
    })
}

/// Returns lines on what an unfinished job has changed, and the command's advice for that state.
pub(crate) fn unfinished_job_lines(view: &JobView) -> Vec<String> {
    let mut lines = Vec::new();
    for (index, stage) in view.job.policy().stages.iter().enumerate() {
        let Some(change) = &stage.change else { continue };
        for (node, phase) in phases(view, index) {
            lines.push(match phase {
                NodePhase::Done
                    if change.adds(node) && view.job.topology().gone.contains(&node) =>
                {
                    format!("{} had joined, and has left the ring since", view.key(node))
                }
                NodePhase::Done
                    if change.kind == ChangeKind::Stop
                        && view.job.topology().gone.contains(&node) =>
                {
                    continue;
                }
                NodePhase::Done if change.kind == ChangeKind::Join && !change.whole_data_center => {
                    let address = view.job.topology().node(node).address;
                    format!(
                        "{}; to undo: `quorate shrink --node {address}`",
                        done_text(view, change, node)
                    )
                }
                NodePhase::Done => done_text(view, change, node),
                NodePhase::Running | NodePhase::Confirming | NodePhase::Failed => format!(
                    "the topology change of {} is not verified, and Cassandra may still be \
                     working on it: see `quorate topology`",
                    view.key(change.departing_node(node).unwrap_or(node))
                ),
                NodePhase::Waiting | NodePhase::Skipped => continue,
            });
        }
    }
    lines.extend(unused_machines_line(view));
    lines.extend(if_stopped_line(view));
    lines
}

/// Returns the command's advice for a job that ends in its current stage, if it has any.
pub fn if_stopped_line(view: &JobView) -> Option<String> {
    let advice = view.job.stage()?.planned.if_stopped.as_ref()?;
    Some(format!("if you stop here: {}", advice.replace("JOB", &view.definition.job.0)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_fixtures::{ClusterFixture, created_record, view_of};
    use quorate_ring::{Address, DataCenter, Rack};
    use quorate_schedule::{MachineEvent, Policy, Transition};
    use serde_json::{from_value, json};

    #[test]
    fn unused_machines_are_capped_and_not_deleted() {
        let mut topology = ClusterFixture::new("dc1 r1 1").topology();
        for address in (1..=13).map(Address::placeholder) {
            topology.add_new_host(address, DataCenter::new("dc1"), Rack::new("r1"));
        }
        let mut created = created_record(topology, Policy::default());
        created.targets.extend(&created.topology.new_hosts);
        let mut view = view_of(created, 0);
        let events = (1..=13).map(|n| {
            let machine = json!({"name": format!("m{n}"), "id": "i", "address": "10.1.0.1"});
            (n, MachineEvent::Created(from_value(machine).unwrap()))
        });
        for (node, event) in events.chain([(1, MachineEvent::Deleted)]) {
            view.job.apply(&Transition::Machine { node: NodeId(node), event }, 0).unwrap();
        }
        let line = unused_machines_line(&view).unwrap();
        assert!(line.contains("joined: m2, ") && line.contains("m11 and 2 more."), "{line}");
    }
}
