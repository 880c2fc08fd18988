//! Reservations of the cluster lease.
//!
//! A job that only waits cannot free the lease while the ring shows one of its unfit nodes as a
//! live replica. It reserves the lease instead. Another job may borrow a reserved lease if it only
//! starts or replaces dead nodes, because that takes no replica away.
use crate::{ChangeKind, Consistency, Guard, Policy, StageChange};
use alloc::{collections::BTreeSet, string::ToString};
use core::net::IpAddr;
use quorate_ring::{Liveness, NodeId, Topology};

/// A job's present need for the lease.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum LeaseNeed {
    /// No other job may hold or reserve the lease.
    #[default]
    Exclusive,
    /// The job works on dead nodes, beside the reservations that its preflight has accepted.
    Borrowed,
    /// The job only waits, and other jobs may only borrow the lease.
    Reserved(Reservation),
    /// The job only waits, and any other job may take the lease.
    Released,
}

/// The facts that a waiting job publishes with its reserved lease.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Reservation {
    /// The addresses of the nodes that may lack data.
    pub incomplete_nodes: BTreeSet<IpAddr>,
}

/// The reason why a job may not borrow a reserved lease.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BorrowRefusal {
    /// The job does more than to start or replace dead nodes.
    OtherWork,
    /// The job would start this node, which may lack data.
    IncompleteTarget(NodeId),
    /// A replacement could stream from this node, which may lack data. The two would then form a
    /// quorum without those rows.
    IncompleteSource(NodeId),
    /// This node may lack data, and may have become a source since the job read the ring.
    PossibleSource(IpAddr),
}

/// Returns the dead node that the change replaces.
pub(crate) fn replaced_node(change: Option<&StageChange>) -> Option<NodeId> {
    change.filter(|change| change.kind == ChangeKind::Replace)?.dead
}

fn is_down(topology: &Topology, node: NodeId) -> bool {
    topology.node(node).status.liveness == Liveness::Down
}

impl Reservation {
    /// Returns a checksum of the nodes. A borrower ignores only the reservation that it checked.
    pub fn checksum(&self) -> u32 {
        let bytes = self.incomplete_nodes.iter().flat_map(|node| node.to_string().into_bytes());
        bytes.fold(0, |sum: u32, byte| sum.wrapping_mul(257).wrapping_add(byte.into()))
    }

    /// Checks that a job with this policy and these targets may borrow the lease.
    ///
    /// # Errors
    /// The first stage's reason against it.
    pub fn check_borrower(
        &self,
        topology: &Topology,
        policy: &Policy,
        targets: &BTreeSet<NodeId>,
    ) -> Result<(), BorrowRefusal> {
        if policy.stages.is_empty() {
            return self.check_starts(topology, targets);
        }
        let stages = policy.stages.iter().zip(policy.predict_stage_nodes(topology, targets));
        for (stage, nodes) in stages.filter(|(stage, _)| stage.affects_clients()) {
            match replaced_node(stage.change.as_ref()) {
                Some(dead) => self.check_sources(topology, policy, stage.change.as_ref(), dead)?,
                None if stage.change.is_some()
                    || stage.planned.risks_data
                    || stage.planned.claims =>
                {
                    return Err(BorrowRefusal::OtherWork);
                }
                None => self.check_starts(topology, &nodes)?,
            }
        }
        Ok(())
    }

    /// Checks the same for a continued job. Its topology may be old, so any node that a
    /// replacement does not name as dead counts as its source.
    ///
    /// # Errors
    /// The first reason against it.
    pub fn check_continued_borrower(
        &self,
        topology: &Topology,
        policy: &Policy,
        targets: &BTreeSet<NodeId>,
    ) -> Result<(), BorrowRefusal> {
        self.check_borrower(topology, policy, targets)?;
        for change in policy.stages.iter().filter_map(|stage| stage.change.as_ref()) {
            if change.dead.is_none_or(|dead| topology.gone.contains(&dead)) {
                continue;
            }
            let named = change.dead.iter().chain(&change.also_dead);
            let named = named.map(|node| topology.node(*node).address.0).collect();
            if let Some(address) = self.incomplete_nodes.difference(&named).next() {
                return Err(BorrowRefusal::PossibleSource(*address));
            }
        }
        Ok(())
    }

    fn lacks_data(&self, topology: &Topology, node: NodeId) -> bool {
        self.incomplete_nodes.contains(&topology.node(node).address.0)
    }

    fn check_starts(
        &self,
        topology: &Topology,
        nodes: &BTreeSet<NodeId>,
    ) -> Result<(), BorrowRefusal> {
        if !nodes.iter().all(|node| is_down(topology, *node)) {
            return Err(BorrowRefusal::OtherWork);
        }
        let incomplete = nodes.iter().find(|node| self.lacks_data(topology, **node));
        incomplete.map_or(Ok(()), |node| Err(BorrowRefusal::IncompleteTarget(*node)))
    }

    fn check_sources(
        &self,
        topology: &Topology,
        policy: &Policy,
        change: Option<&StageChange>,
        dead: NodeId,
    ) -> Result<(), BorrowRefusal> {
        if topology.gone.contains(&dead) {
            return Ok(());
        }
        // A source may be in any data center, and hold a keyspace that the job does not guard.
        let mut widest = Policy::default();
        widest.guarantee.level = Consistency::Quorum;
        widest.guarantee.replications.clone_from(&policy.guarantee.replications);
        let guard = Guard::new(topology, &widest);
        // The topology may be old, and the job notices only the return of a node that it names.
        let is_dead = |node: NodeId| {
            is_down(topology, node) && change.is_some_and(|change| change.also_dead.contains(&node))
        };
        let mut sources = guard.neighbourhood(dead).filter(|node| *node != dead && !is_dead(*node));
        let incomplete = sources.find(|node| self.lacks_data(topology, *node));
        incomplete.map_or(Ok(()), |node| Err(BorrowRefusal::IncompleteSource(node)))
    }
}
