//! Decides whether an endpoint may be assassinated.
use quorate_departure::dead_cleanup::check_join;
use quorate_membership::{
    MembershipHost, cleanup,
    dead::check_removable,
    gossip::{self, GossipState},
    nodes,
    text::utc,
};
use quorate_sdk::{Args, Failure, Host, Node, NodeFacts, Outcome};

/// Gossip keeps an endpoint that has left for 72 hours, so that every node learns of it.
const RETENTION_MS: u64 = 259_200_000;

/// Returns the future time at which gossip drops an endpoint that has left, if there is one.
pub(crate) fn pending_expiry(node: &Node<impl Host>, state: &GossipState) -> Option<u64> {
    state.expires_ms.filter(|ms| state.has_left() && *ms > node.host().now_ms())
}

/// Runs the stage `check`. A node that does not know a ghost is skipped.
pub(crate) fn run(
    node: &Node<impl MembershipHost>,
    args: &Args,
    address: &str,
    member: Option<&NodeFacts>,
) -> Result<Outcome, Failure> {
    let state = gossip::state_of(node, node.facts(), address)?;
    if state.is_none() && member.is_none() {
        return Ok(Outcome::skipped(format!("{address} is not in this node's gossip")));
    }
    let state = state.unwrap_or_default();
    if let Some(expires_ms) = pending_expiry(node, &state) {
        let message = format!(
            "{address} left the ring at {}, and gossip drops it by itself after 72 hours. If it is \
             still there, assassinate is allowed from {}",
            utc(expires_ms.saturating_sub(RETENTION_MS)),
            utc(expires_ms.saturating_add(999))
        );
        return Err(Failure::new("refused", message));
    }
    require_dead(node, args, address, member, &state)?;
    if let Some(dead) = member {
        check_joins(node, args, &node.host().topology()?.nodes, dead)?;
    }
    Ok(Outcome::done(format!("{address} is dead; its gossip status is {:?}", state.status)))
}

/// Refuses the job's cleanup, if it has one, after an unfinished join in the data center.
pub(crate) fn check_joins(
    node: &Node<impl MembershipHost>,
    args: &Args,
    all: &[NodeFacts],
    dead: &NodeFacts,
) -> Result<(), Failure> {
    if cleanup::departure_stage(args, all, &[dead])?.is_none() {
        return Ok(());
    }
    let local = all.iter().filter(|member| member.data_center == dead.data_center);
    let receivers = local.filter(|member| nodes::is_normal(member));
    receivers.chain([dead]).try_for_each(|member| check_join(node, member))
}

/// Refuses an endpoint that runs or is being replaced. A ghost is not a target of the job, so only
/// its heartbeat can be checked.
pub(crate) fn require_dead(
    node: &Node<impl MembershipHost>,
    args: &Args,
    address: &str,
    member: Option<&NodeFacts>,
    state: &GossipState,
) -> Result<(), Failure> {
    if let Some(member) = member {
        return check_removable(node, args, member, state);
    }
    let message = if let Some(other) = &state.replaced_by {
        format!("{address} is being replaced by {other}: wait until that has finished")
    } else if !state.has_left() && gossip::has_new_heartbeat(node, node.facts(), address, state)? {
        format!("{address} is alive, since its gossip heartbeat rises: stop its Cassandra first")
    } else {
        return Ok(());
    };
    Err(Failure::new("refused", message))
}
