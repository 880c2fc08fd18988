//! Maintenance marks: an operator has stopped a node on purpose, and nothing else may start it.
use crate::{Guard, HoldReason, Impact, OutCause, Policy, Suspicion, Verdict, may_start};
use alloc::{collections::BTreeSet, string::String, vec, vec::Vec};
use quorate_ring::{Liveness, NodeId, Topology};
use serde::{Deserialize, Serialize};

/// The default length of a mark. Its alarm comes an hour before the default hint window ends.
const DEFAULT_LENGTH_MS: u64 = 2 * 3_600_000;

/// The statement that a node is in maintenance. Times are milliseconds since 1970.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct MaintenanceMark {
    /// The operator's reason; empty if none was given.
    pub reason: String,
    /// The operator who set or last extended the mark.
    pub by: String,
    /// The beginning.
    pub since: u64,
    /// The planned end. The mark stays after it, and only the alarm begins.
    pub until: u64,
}

impl MaintenanceMark {
    /// Creates a mark, or extends `old`. Only a given length can shorten that.
    pub fn new(
        old: Option<&Self>,
        reason: Option<&str>,
        length_ms: Option<u64>,
        by: &str,
        now: u64,
    ) -> Self {
        let default_end = (now + DEFAULT_LENGTH_MS).max(old.map_or(0, |old| old.until));
        Self {
            reason: reason.or(old.map(|old| old.reason.as_str())).unwrap_or_default().into(),
            by: by.into(),
            since: old.map_or(now, |old| old.since),
            until: length_ms.map_or(default_end, |length| now.saturating_add(length)),
        }
    }

    /// Returns `true` if the planned end has passed.
    pub fn is_over(&self, now: u64) -> bool {
        now >= self.until
    }
}

/// One version of a node's mark, as the lease nodes store it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct MarkEntry {
    /// The marked node.
    pub host_id: String,
    /// The version. The highest one counts.
    pub serial: u64,
    /// `None` ends the maintenance: an account cannot remove the entries of another.
    pub mark: Option<MaintenanceMark>,
}

impl Policy {
    /// Returns `true` if the job may work on a node in maintenance, because that is no accident: it
    /// replaces or removes this node, creates or deletes its cluster, or refills it alone.
    pub fn takes_over(&self, node: NodeId, targets: &BTreeSet<NodeId>) -> bool {
        let is_alone = |nodes: &BTreeSet<NodeId>| nodes.iter().eq([&node]);
        self.changes_membership_of(node)
            || self.changes().any(|change| change.dead == Some(node))
            || self.cluster_change().is_some()
            || self.stages.iter().any(|stage| {
                stage.planned.risks_data
                    && stage.planned.all_ranges
                    && is_alone(stage.named_nodes.as_ref().unwrap_or(targets))
            })
    }

    /// Returns the policy and the predicted nodes of each stage that has an impact.
    fn passes(
        &self,
        topology: &Topology,
        targets: &BTreeSet<NodeId>,
    ) -> Vec<(Self, BTreeSet<NodeId>)> {
        let enter = |(index, nodes)| {
            let mut policy = self.clone();
            policy.enter_stage(index);
            (policy, nodes)
        };
        let stages = self.predict_stage_nodes(topology, targets).into_iter().enumerate();
        let mut passes = match self.stages.is_empty() {
            true => vec![(self.clone(), targets.clone())],
            false => stages.map(enter).collect(),
        };
        passes.retain(|(policy, _)| policy.observes());
        passes
    }

    /// Returns `true` if a stage may stop and start Cassandra on this down node.
    pub fn may_bring_up(
        &self,
        topology: &Topology,
        targets: &BTreeSet<NodeId>,
        node: NodeId,
    ) -> bool {
        !self.ignore_down_nodes && self.nodes_taken_down(topology, targets, false).contains(&node)
    }

    /// Returns the nodes on which a stage may stop or start Cassandra. With `serving`, only those
    /// that a stage stops and starts without a change of the ring.
    pub fn nodes_taken_down(
        &self,
        topology: &Topology,
        targets: &BTreeSet<NodeId>,
        serving: bool,
    ) -> BTreeSet<NodeId> {
        let takes_down =
            |policy: &Self| policy.impact == Impact::Down && !(serving && policy.change.is_some());
        let passes = self.passes(topology, targets).into_iter();
        passes.filter(|(policy, _)| takes_down(policy)).flat_map(|(_, nodes)| nodes).collect()
    }

    /// Finds a target that the guard holds for as long as the nodes `out` stay down or marked.
    pub fn held_target(
        &self,
        topology: &Topology,
        targets: &BTreeSet<NodeId>,
        out: &BTreeSet<NodeId>,
    ) -> Option<(NodeId, HoldReason)> {
        // A change of the ring has its own rule for down nodes, and may remove them.
        if out.is_empty() || self.changes().next().is_some() {
            return None;
        }
        self.passes(topology, targets).into_iter().find_map(|(policy, nodes)| {
            let guard = Guard::new(topology, &policy);
            let (none, mut outages) = (guard.no_outages(), guard.no_outages());
            for node in out {
                let status = topology.node(*node).status;
                let cause = match status.is_up_normal() {
                    true => OutCause::Suspected(Suspicion::Maintenance),
                    false => OutCause::Observed(Some(status)),
                };
                outages.mark_out(&guard, *node, cause);
            }
            let could_start = |node: &NodeId| {
                topology.node(*node).status.liveness != Liveness::Down
                    && may_start(topology, &guard, &none, *node) == Verdict::Admit
            };
            let hold = |node| match may_start(topology, &guard, &outages, node) {
                Verdict::Admit => None,
                Verdict::Hold(reason) => Some((node, reason)),
            };
            nodes.into_iter().filter(could_start).find_map(hold)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{StageChange, StagePolicy, Strategy};
    use quorate_contract::{ChangeKind, Stage};

    #[test]
    fn ring_change_takes_over_only_its_own_nodes() {
        let nodes = [0, 1, 2, 3].map(NodeId);
        // The node that runs a removal is only its coordinator.
        for (kind, owns_runner) in [(ChangeKind::Replace, true), (ChangeKind::Remove, false)] {
            let change = StageChange {
                kind,
                order: vec![nodes[0]],
                dead: Some(nodes[1]),
                also_dead: [nodes[2]].into(),
                accept_loss: BTreeSet::new(),
                accept_fewer_replicas: BTreeSet::new(),
                allow_rack_change: false,
                whole_data_center: false,
            };
            let stage = StagePolicy {
                planned: Stage::default(),
                named_nodes: None,
                change: Some(change),
                impact: Impact::Down,
                strategy: Strategy::Topology,
                unguarded: false,
                gates: BTreeSet::new(),
                dc_parallel: false,
                stable_ms: 0,
            };
            let policy = Policy { stages: vec![stage], ..Policy::default() };
            let taken = nodes.map(|node| policy.takes_over(node, &nodes.into()));
            assert_eq!(taken, [owns_runner, true, false, false]);
        }
    }

    #[test]
    fn second_mark_extends_the_first() {
        let first = MaintenanceMark::new(None, Some("disk"), None, "ann", 10);
        assert!(!first.is_over(DEFAULT_LENGTH_MS + 9) && first.is_over(DEFAULT_LENGTH_MS + 10));
        let second = MaintenanceMark::new(Some(&first), None, None, "bob", 50);
        let until = DEFAULT_LENGTH_MS + 50;
        assert_eq!(second, MaintenanceMark { by: "bob".into(), until, ..first });
    }

    #[test]
    fn only_a_given_length_shortens_a_mark() {
        let long = MaintenanceMark::new(None, None, Some(9 * DEFAULT_LENGTH_MS), "ann", 0);
        assert_eq!(MaintenanceMark::new(Some(&long), None, None, "ann", 5).until, long.until);
        assert_eq!(MaintenanceMark::new(Some(&long), None, Some(1), "ann", 5).until, 6);
    }
}
