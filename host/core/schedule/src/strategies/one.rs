//! Strategy `one`.
use super::{Occupancy, StrategyRule};
use crate::{Bottleneck, HoldReason};
use quorate_ring::{DataCenter, NodeId};

/// One node of a data center at a time.
pub(super) struct OneRule;

impl StrategyRule for OneRule {
    fn name(&self) -> &'static str {
        "one"
    }

    fn hold_reason(&self, node: NodeId, occupancy: &Occupancy<'_>) -> Option<HoldReason> {
        let mut busy = occupancy.busy.iter().copied();
        let running = busy.find(|other| occupancy.same_center(node, *other));
        running.map(HoldReason::OneAtATime).or_else(|| {
            let near = |(other, _): &&(NodeId, u64)| occupancy.same_center(node, *other);
            let (after, until) = occupancy.pausing.iter().find(near).copied()?;
            Some(HoldReason::Pause { after, until })
        })
    }

    fn wave_bound(&self, center: &DataCenter, nodes: usize) -> Option<(usize, Bottleneck)> {
        Some((nodes, Bottleneck::OneAtATime(center.clone())))
    }
}
