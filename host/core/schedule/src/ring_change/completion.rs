//! Decides from a round whether a change of the ring is done.
use super::StageChange;
use crate::{GateFailure, Round};
use quorate_contract::ChangeKind;
use quorate_ring::{NodeId, Token, Topology};

fn tokens_of(topology: &Topology, node: NodeId) -> impl Iterator<Item = &Token> {
    topology.ring.owned().iter().filter(move |(_, owner)| *owner == node).map(|(token, _)| token)
}

/// Checks that neither the topology nor any observer has `node`.
fn check_gone(topology: &Topology, round: &Round, node: NodeId) -> Result<(), GateFailure> {
    let address = topology.node(node).address;
    match round.views.iter().find(|view| view.shape.contains(address)) {
        Some(view) => Err(GateFailure::StillInRing { node, observer: view.observer }),
        None if round.views.is_empty() => Err(GateFailure::NotQueried),
        None if !topology.gone.contains(&node) => Err(GateFailure::TopologyOutdated),
        None => Ok(()),
    }
}

/// Checks that every observer shows `node` as down.
fn check_down(round: &Round, node: NodeId) -> Result<(), GateFailure> {
    match round.observed_up(node) {
        Some((observer, _)) => Err(GateFailure::StillUp { observer }),
        None if !round.views.is_empty() && round.is_down_for_all(node) => Ok(()),
        None => Err(GateFailure::NotQueried),
    }
}

/// Checks that the run on `node` has stopped it. After a run that failed or did nothing
/// (`is_abandoned`), the node may also be up.
pub(crate) fn check_stop(
    round: &Round,
    node: NodeId,
    is_abandoned: bool,
) -> Result<(), GateFailure> {
    if is_abandoned && stays_up(round, node) { Ok(()) } else { check_down(round, node) }
}

fn stays_up(round: &Round, node: NodeId) -> bool {
    !round.views.is_empty() && round.worst_observed_status(node).is_none()
}

impl StageChange {
    /// Checks that the run on `node` has taken its node out of the ring. After a run that failed or
    /// did nothing (`is_abandoned`), it is enough that `node` is up and stays.
    pub(crate) fn check_departure(
        &self,
        topology: &Topology,
        round: &Round,
        node: NodeId,
        is_abandoned: bool,
    ) -> Result<(), GateFailure> {
        if self.kind == ChangeKind::Stop {
            return check_stop(round, node, is_abandoned);
        }
        let stays = stays_up(round, node);
        match self.departing_node(node) {
            Some(departing) if !(is_abandoned && stays) => check_gone(topology, round, departing),
            Some(_) | None => Ok(()),
        }
    }

    /// Checks that `node`, which is healthy, has taken its place in the ring. `before` is the
    /// topology at the job's start.
    pub(crate) fn check_arrival(
        &self,
        before: &Topology,
        topology: &Topology,
        round: &Round,
        node: NodeId,
    ) -> Result<(), GateFailure> {
        if topology.new_hosts.contains(&node) {
            return Err(GateFailure::TopologyOutdated);
        }
        let is_replaced = |dead: &NodeId| self.kind == ChangeKind::Replace && *dead != node;
        let Some(dead) = self.dead.filter(is_replaced) else { return Ok(()) };
        if !tokens_of(topology, node).eq(tokens_of(before, dead)) {
            return Err(GateFailure::OtherTokens { dead });
        }
        check_gone(topology, round, dead)
    }
}
