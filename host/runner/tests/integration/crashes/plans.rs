//! Random plans, each with the nodes that its stages must select.
use super::world::NODES;
use quorate_fixtures::TestRng;
use quorate_journal::{JournalEntry, Record};
use quorate_ring::NodeId;
use quorate_schedule::{StopCause, Transition};
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// A stage as a component would plan it, and its nodes.
pub type ExpectedStage = (Value, BTreeSet<NodeId>);

/// Returns a plan with a stage of each kind, in any order, and one more stage. A stage's name
/// begins with its kind.
pub fn random_plan(seed: u64) -> Vec<ExpectedStage> {
    let mut chance = TestRng(seed ^ 0x57a6e);
    let mut kinds = vec!["look", "restart", "repair"];
    kinds.push(kinds[chance.below(2) as usize]);
    let mut plan: Vec<ExpectedStage> = Vec::new();
    while !kinds.is_empty() {
        let kind = kinds.remove(chance.below(kinds.len() as u64) as usize);
        let mut stage = json!({
            "name": format!("{kind}{}", plan.len()),
            "impact": if kind == "restart" { "down" } else { "none" },
            "strategy": (["all", "quorum"][chance.below(2) as usize]),
            "claims": kind == "repair",
            "refresh": chance.one_in(3),
            "pause": chance.one_in(3).then_some("look"),
            "no-way-back": chance.one_in(3).then_some("gone"),
            "soak-ms": if plan.is_empty() { 0 } else { chance.below(2) * 200_000 },
        });
        let mut nodes: BTreeSet<NodeId> = (0..NODES as u32).map(NodeId).collect();
        match (chance.below(4), plan.last()) {
            (0, _) => {
                stage["select"]["rack"] = json!("r2");
                nodes.retain(|id| id.0 / 2 == 1);
            }
            (1, Some((before, had))) => {
                stage["select"]["rest-of"] = before["name"].clone();
                nodes = &nodes - had;
            }
            (2, Some((before, had))) => {
                stage["select"]["done-of"] = before["name"].clone();
                nodes.clone_from(had);
            }
            _ => {}
        }
        let first = if kind == "look" { 1 + chance.below(2) as usize } else { 3 };
        stage["select"]["first"] = json!(first);
        plan.push((stage, nodes.into_iter().take(first).collect()));
    }
    plan
}

/// Checks that each stage started once, on its nodes, after its stop and its soak. Returns the
/// records up to the end of each stage.
pub fn verify_stages<'a>(
    plan: &[ExpectedStage],
    records: &'a [JournalEntry],
) -> Vec<&'a [JournalEntry]> {
    let (mut ends, mut ended_at) = (Vec::new(), 0);
    let (mut paused, mut allowed) = (false, false);
    for (index, JournalEntry { at, record }) in records.iter().enumerate() {
        match record {
            Record::Step(Transition::Stopping { cause: StopCause::BeforeStage { .. } }) => {
                paused = true
            }
            Record::Step(Transition::Instructed { .. }) => allowed = true,
            Record::Step(Transition::StageStarted { nodes }) => {
                let (stage, wanted) = &plan[ends.len()];
                assert_eq!(nodes, wanted, "{stage}");
                assert_eq!(allowed, !stage["no-way-back"].is_null(), "{stage}");
                let soaked = *at >= ended_at + stage["soak-ms"].as_u64().unwrap();
                assert!(
                    nodes.is_empty() || soaked && (allowed || paused != stage["pause"].is_null()),
                    "{stage}"
                );
                (paused, allowed) = (false, false);
            }
            Record::Step(Transition::StageEnded) => {
                ends.push(&records[..index]);
                ended_at = *at;
            }
            _ => {}
        }
    }
    assert_eq!(ends.len(), plan.len());
    ends
}
