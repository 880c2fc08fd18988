//! The journalled state of the operator's own health checks, and the starts to which they apply.
use super::Job;
use crate::{ChangeKind, CheckProblem, CheckValues, NodePhase, Transition, pick_observers};
use alloc::{
    collections::{BTreeMap, BTreeSet},
    string::String,
    sync::Arc,
};
use quorate_ring::NodeId;

/// The number of nodes that a check examines beside those that the job has just changed.
const SAMPLE_SIZE: usize = 20;

/// The part of a job's state that its checks need.
#[derive(Clone, Debug, Default)]
pub(super) struct CheckHistory {
    /// The values of each check from before the job's work; `None` until all checks have passed.
    baselines: Option<Arc<BTreeMap<String, CheckValues>>>,
    /// The nodes that were confirmed since the last start that the checks allowed.
    changed: BTreeSet<NodeId>,
    /// The time of the newest confirmation.
    changed_at: Option<u64>,
    /// The checks have passed since that confirmation, and have not failed since.
    has_passed: bool,
    problem: Option<CheckProblem>,
    /// The time of the newest record of a failure. A soak begins again there.
    failed_at: Option<u64>,
}

impl Job {
    /// Returns `true` if the job's work so far has not passed its checks. It is then not complete.
    /// A job whose starts were all exempt has no such debt.
    pub(crate) fn awaits_checks(&self) -> bool {
        !self.policy.checks.is_empty()
            && !self.policy.leaves_down
            && self.checks.baselines.is_some()
            && !self.checks.has_passed
    }

    /// Returns the journalled problem of the job's checks, if there is one.
    pub fn check_problem(&self) -> Option<&CheckProblem> {
        self.checks.problem.as_ref().filter(|problem| self.policy.checks.contains(&problem.name))
    }

    /// Returns the time of the newest record of a failure.
    pub(crate) fn check_failed_at(&self) -> Option<u64> {
        self.checks.failed_at
    }

    /// Returns the values of each check from before the job's work, once there are any.
    pub fn check_baselines(&self) -> Option<&Arc<BTreeMap<String, CheckValues>>> {
        self.checks.baselines.as_ref()
    }

    /// Returns when a node last came back. Older samples say nothing about the present state.
    pub fn last_change_at(&self) -> Option<u64> {
        // The clock may have been set back between two runs.
        self.checks.changed_at.map(|at| at.min(self.state.released_at))
    }

    /// Returns the nodes that the checks examine: those just changed, and a sample of their data
    /// centers. Until there is a baseline, all targets take part.
    pub fn nodes_to_check(&self) -> BTreeSet<NodeId> {
        let topology = &self.topology;
        let serves = |id: &NodeId| {
            let is_known_up = self.state.down_first.is_some()
                || self.checks.changed.contains(id)
                || topology.node(*id).status.is_up_normal();
            is_known_up && !self.is_impaired(*id)
        };
        let centers = BTreeSet::from_iter(self.targets.iter().map(|id| self.center_of(*id)));
        let is_near = |id: &NodeId| centers.contains(self.center_of(*id));
        // A new data center has no node yet, and its streams burden the others.
        let has_near = topology.ids().any(|id| is_near(&id) && serves(&id));
        let is_unfit = |id: &NodeId| !serves(id) || has_near && !is_near(id);
        let unfit = BTreeSet::from_iter(topology.ids().filter(is_unfit));
        let subjects = match self.checks.baselines {
            Some(_) => &self.checks.changed,
            None => &self.targets,
        };
        let subjects = topology.ids().filter(|id| subjects.contains(id) && !unfit.contains(id));
        subjects.chain(pick_observers(topology, &unfit, 0, SAMPLE_SIZE)).collect()
    }

    fn center_of(&self, node: NodeId) -> &str {
        self.topology.node(node).data_center.as_str()
    }

    /// Returns `true` if the job has the node out, or the node is a member that does not serve.
    fn is_impaired(&self, node: NodeId) -> bool {
        self.state.nodes.get(&node).is_some_and(|run| run.out)
            || !self.topology.gone.contains(&node)
                && (self.state.not_up.contains_key(&node)
                    || self.state.suspects.contains_key(&node))
    }

    /// Returns `true` if the checks hold the work of the present stage. They never hold a stage
    /// that ends an outage, since the outage may be the reason why they fail.
    pub(crate) fn stage_obeys_checks(&self) -> bool {
        let policy = &self.policy;
        if policy.checks.is_empty() || self.has_node_for_later_stage() {
            return false;
        }
        if let Some(change) = &policy.change {
            return change.stops_live_node()
                || matches!(change.kind, ChangeKind::Join | ChangeKind::Leave);
        }
        policy.observes() || policy.keeps_serving || self.has_claims()
    }

    fn has_claims(&self) -> bool {
        self.stage().is_some_and(|stage| stage.planned.claims)
    }

    /// Returns `true` if the job keeps a node from its clients until the present stage has ended.
    fn has_node_for_later_stage(&self) -> bool {
        let is_at_rest = |phase| matches!(phase, NodePhase::Done | NodePhase::Skipped);
        self.policy.stages.iter().any(|stage| stage.planned.without_clients)
            && (self.state.nodes.values())
                .any(|run| run.out && (self.has_claims() || is_at_rest(run.phase)))
    }

    /// Returns `true` if the checks hold the node's start. A start may be what brings a node back.
    pub(crate) fn node_obeys_checks(&self, node: NodeId) -> bool {
        self.stage_obeys_checks() && !self.is_impaired(node) && !self.has_claims()
    }

    /// Returns `true` if only the checks keep the job from being complete.
    pub fn awaits_only_checks(&self) -> bool {
        self.awaits_checks()
            && !self.state.has_unfinished_nodes()
            && !self.has_pending_stage()
            && self.count_in_phase(NodePhase::Failed) == 0
    }

    pub(crate) fn has_passed_checks(&self) -> bool {
        self.checks.has_passed
    }

    pub(super) fn update_check_history(&mut self, transition: &Transition, at: u64) {
        if self.policy.checks.is_empty() {
            return;
        }
        let history = &mut self.checks;
        if let Transition::Confirmed { node } = transition {
            history.changed.insert(*node);
            (history.changed_at, history.has_passed) = (Some(at), false);
        }
        if matches!(transition, Transition::Started { .. })
            && history.has_passed
            && self.policy.observes()
        {
            history.changed.clear();
        }
        if let Transition::Checked { problem, baselines } = transition {
            history.has_passed = problem.is_none();
            history.problem.clone_from(problem);
            if problem.as_ref().is_some_and(CheckProblem::is_failure) {
                history.failed_at = Some(at);
            }
            if history.has_passed {
                history.baselines.get_or_insert_with(|| Arc::new(baselines.clone()));
            }
        }
    }
}
