//! Starts or follows a removal. Gossip decides when it has finished, not nodetool's exit status.
use quorate_membership::{
    MembershipHost,
    dead::{check_also_dead, check_removable},
    gossip::{self, GossipState},
    nodes, probe, text,
    wait::Backoff,
};
use quorate_sdk::{Args, Failure, Node, NodeFacts, NodeFactsExt};

/// The time that the end of a removal may need to reach another node through gossip.
const GOSSIP_DELAY_MS: u64 = 3000;
/// Polls in a row that may fail. `removenode status` throws in the last two seconds of a removal.
const MAX_FAILED_POLLS: u32 = 5;

pub(crate) fn host_id(dead: &NodeFacts) -> Result<&str, Failure> {
    dead.host_id.as_deref().ok_or_else(|| {
        let address = &dead.address;
        Failure::new(
            "refused",
            format!("the ring has no host id of {address}, which removenode needs"),
        )
    })
}

/// Returns the dead node's gossip state, or `None` if it is no longer a member.
fn member_state(
    node: &Node<impl MembershipHost>,
    dead: &NodeFacts,
) -> Result<Option<GossipState>, Failure> {
    Ok(gossip::state_of(node, node.facts(), &dead.address)?.filter(|state| !state.has_left()))
}

/// Refuses a node that runs or is being replaced. Returns its gossip state.
pub(crate) fn check(
    node: &Node<impl MembershipHost>,
    args: &Args,
    all: &[NodeFacts],
    dead: &NodeFacts,
) -> Result<GossipState, Failure> {
    let state = gossip::state_of(node, node.facts(), &dead.address)?.unwrap_or_default();
    if !state.has_left() {
        check_removable(node, args, dead, &state)?;
        check_also_dead(node, args, all)?;
    }
    Ok(state)
}

/// Removes the node. Never runs `removenode force`, which gives up on unfinished streams.
pub(crate) fn run(
    node: &Node<impl MembershipHost>,
    args: &Args,
    all: &[NodeFacts],
    dead: &NodeFacts,
) -> Result<(), Failure> {
    // The job may have waited for the operator's consent since the first check.
    let state = check(node, args, all, dead)?;
    if state.has_left() {
        return Ok(());
    }
    node.progress(&format!("removing {}", dead.address));
    if state.status == "removing" {
        let earlier = state.removed_by.and_then(|id| nodes::find(all, &id)).filter(|it| it.is_up());
        if follow(node, earlier.unwrap_or(node.facts()), dead)? {
            return Ok(());
        }
        node.info("an earlier removal was interrupted: starting it again");
    }
    let report = text::nodetool_report(node.nodetool(["removenode", host_id(dead)?]).finish())?;
    if member_state(node, dead)?.is_none() || follow(node, node.facts(), dead)? {
        return Ok(());
    }
    let message = format!(
        "{} was not removed: nodetool removenode: {report}. `quorate continue {} --retry-failed` \
         tries again",
        dead.address,
        node.context().job
    );
    Err(Failure::new("incomplete", message))
}

/// Waits while `coordinator` reports a removal. Returns `true` if the dead node is gone afterwards.
fn follow(
    node: &Node<impl MembershipHost>,
    coordinator: &NodeFacts,
    dead: &NodeFacts,
) -> Result<bool, Failure> {
    let (mut backoff, mut last_status) = (Backoff::starting_at(1000), String::new());
    while let Some(status) = poll_status(node, coordinator)? {
        if status != last_status {
            node.info(&format!("removenode status on {}: {status}", coordinator.address));
            last_status = status;
        }
        node.sleep_ms(backoff.next_ms());
    }
    if coordinator.key != node.facts().key {
        node.sleep_ms(GOSSIP_DELAY_MS);
    }
    Ok(member_state(node, dead)?.is_none())
}

fn poll_status(
    node: &Node<impl MembershipHost>,
    coordinator: &NodeFacts,
) -> Result<Option<String>, Failure> {
    for _ in 0..MAX_FAILED_POLLS {
        if let Ok(status) = probe::removal_status(node, coordinator) {
            return Ok(status);
        }
        node.sleep_ms(GOSSIP_DELAY_MS);
    }
    probe::removal_status(node, coordinator)
        .map_err(|failure| failure.because("the removal may still be running"))
}
