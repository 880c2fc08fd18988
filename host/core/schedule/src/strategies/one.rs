//! Strategy `one`.
use super::{Occupied, Rule};
use crate::{Limit, Reason};
use quorate_ring::{DataCenter, NodeId};

/// One node of a data center at a time.
pub(super) struct One;

impl Rule for One {
    fn name(&self) -> &'static str {
        "one"
    }

    fn holds(&self, node: NodeId, occupied: &Occupied<'_>) -> Option<Reason> {
        let mut busy = occupied.busy.iter().copied();
        let running = busy.find(|other| occupied.same_center(node, *other));
        running.map(Reason::OneAtATime).or_else(|| {
            let near = |(other, _): &&(NodeId, u64)| occupied.same_center(node, *other);
            let (after, until) = occupied.pausing.iter().find(near).copied()?;
            Some(Reason::Pause { after, until })
        })
    }

    fn bound(&self, center: &DataCenter, nodes: usize) -> Option<(usize, Limit)> {
        Some((nodes, Limit::OneAtATime(center.clone())))
    }
}
