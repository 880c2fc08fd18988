//! The guard and the order of targets. They are costly on a large ring, so a job keeps them until
//! its topology or its stage changes.
use super::Job;
use crate::{Guard, Outages, WavePlan, strategies::SeparatedNodes};
use alloc::{collections::BTreeSet, vec::Vec};
use quorate_ring::NodeId;

/// State derived from the topology and the policy.
#[derive(Clone, Debug)]
pub(crate) struct SchedulingState {
    pub(crate) guard: Guard,
    pub(crate) outages: Outages,
    pub(crate) separated: SeparatedNodes,
    pub(crate) order: Vec<NodeId>,
}

impl Job {
    /// Calls `decide` with the scheduling state, and builds that first if there is none.
    pub(crate) fn with_scheduling<T>(
        &mut self,
        decide: impl FnOnce(&Self, &mut SchedulingState) -> T,
    ) -> T {
        let mut scheduling = self.scheduling.take().unwrap_or_else(|| {
            let guard = Guard::new(&self.topology, &self.policy);
            let targets = self.state.nodes.keys().copied().collect();
            let order = WavePlan::plan(&self.topology, &guard, &self.policy, &targets).order;
            SchedulingState {
                outages: guard.no_outages(),
                guard,
                separated: SeparatedNodes::default(),
                order,
            }
        });
        let decision = decide(self, &mut scheduling);
        self.scheduling = Some(scheduling);
        decision
    }

    /// Returns the scheduling state, if it has been built.
    pub(crate) fn scheduling(&self) -> Option<&SchedulingState> {
        self.scheduling.as_ref()
    }

    /// Returns the order in which targets are tried: the component's, if there is one.
    pub(crate) fn preferred_order(&self, order: &[NodeId]) -> Vec<NodeId> {
        match &self.state.proposal {
            None => order.to_vec(),
            Some(proposed) => {
                let named: Vec<NodeId> =
                    proposed.groups.iter().flat_map(|group| group.nodes.iter().copied()).collect();
                let known: BTreeSet<NodeId> = named.iter().copied().collect();
                let rest = order.iter().copied().filter(|id| !known.contains(id));
                named.iter().copied().chain(rest).collect()
            }
        }
    }
}
