//! The [`NodeConditions`] port: reads what decides whether a node may be stopped or started.
use crate::{BoxFuture, NodeHost, TransportError};
use quorate_ring::{NodeId, Topology};
use quorate_schedule::{BeforeStop, GcGrace, NodeCondition};
use std::collections::BTreeSet;

/// The subject of one reading.
#[derive(Clone, Copy, Debug)]
pub struct ConditionRequest<'a> {
    /// The node's host.
    pub host: &'a NodeHost,
    /// The ring, and the node in it; `None` for a machine that is no known member.
    pub member: Option<(&'a Topology, NodeId)>,
    /// Also read the logs and the ages of the data, which can take seconds.
    pub with_history: bool,
    /// Also read the obstacles to the next start, which matter before a stop.
    pub with_obstacles: bool,
    /// The job's own stop, whose directories are read too. Without a process, the search for the
    /// configuration may not find them.
    pub own_stop: Option<&'a BeforeStop>,
}

/// Returns the condition of a node whose reading has failed.
pub fn unknown_condition(error: &TransportError) -> NodeCondition {
    let is_unreachable = error.kind.is_no_answer();
    NodeCondition { is_unreachable, ..NodeCondition::unknown(&error.message) }
}

/// Reads the condition of a cluster's nodes. It changes nothing, and starts no JVM.
pub trait NodeConditions: Send + Sync {
    /// Reads a node's machine, usually with one remote command. The mark and the locks are left
    /// empty, since [`crate::Leases`] has them.
    fn read<'a>(
        &'a self,
        request: ConditionRequest<'a>,
    ) -> BoxFuture<'a, Result<NodeCondition, TransportError>>;

    /// Reads the limit of a downtime from a node that is not `down`.
    fn gc_grace<'a>(
        &'a self,
        topology: &'a Topology,
        hosts: &'a [NodeHost],
        down: &'a BTreeSet<NodeId>,
    ) -> BoxFuture<'a, GcGrace>;
}
