//! Requests to the strategy's component, and the pauses that it asks for.
use crate::{Job, NodeGroup, NodePhase, StopCause, Strategy};
use quorate_ring::NodeId;

/// The requests to the strategy's component. At most one is in flight.
#[derive(Clone, Debug, Default)]
pub(super) struct ProposalRequests {
    is_pending: bool,
    /// The job has changed since the pending request.
    is_outdated: bool,
}

impl ProposalRequests {
    pub(super) fn is_pending(&self) -> bool {
        self.is_pending
    }

    /// Notes that a proposal is wanted. Returns `true` if the component has to be asked now.
    pub(super) fn request(&mut self, job: &Job) -> bool {
        let is_between = job.state().has_stages && !job.state().has_unfinished_nodes();
        if job.policy().strategy != Strategy::Component || is_between {
            return false;
        }
        self.is_outdated = core::mem::replace(&mut self.is_pending, true);
        !self.is_outdated
    }

    /// Notes the component's answer. Returns `true` if another proposal was wanted meanwhile.
    pub(super) fn note_answer(&mut self) -> bool {
        self.is_pending = false;
        self.is_outdated
    }
}

/// Returns a cause to stop if the component asks for a pause after a group that has ended.
pub(super) fn group_pause_cause(job: &Job) -> Option<StopCause> {
    let proposed = job.proposal()?;
    let open = |id: &NodeId| {
        let phase = job.nodes().get(id).map(|run| run.phase);
        matches!(phase, Some(NodePhase::Waiting | NodePhase::Running | NodePhase::Confirming))
    };
    let left = job.nodes().values().any(|run| run.phase == NodePhase::Waiting);
    if job.state().pauses_first && left && job.active_nodes().next().is_none() {
        return Some(StopCause::GroupDone(1));
    }
    let ended = |group: &NodeGroup| !group.nodes.iter().any(open);
    let before = proposed.groups.iter().take_while(|group| ended(group)).count();
    let pause = proposed.groups[..before].iter().rposition(|group| group.pause_after);
    let place = pause.filter(|place| left && *place + 1 == before)?;
    Some(StopCause::GroupDone(place as u32 + 1))
}
