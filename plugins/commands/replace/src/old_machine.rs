//! Keeps a dead node from coming back while another host has its tokens.
use quorate_bootstrap::BootstrapHost;
use quorate_membership::{dead, gossip, machines, start_block};
use quorate_sdk::{Args, Failure, Machines, Node, NodeFacts, Outcome};
use quorate_service::Service;

/// Refuses a node that runs. Peers also show a node as down while it replays its commit log, or is
/// cut off from them.
pub(crate) fn check_dead(
    node: &Node<impl BootstrapHost>,
    args: &Args,
    old: &NodeFacts,
) -> Result<(), Failure> {
    let state = gossip::state_of(node, node.facts(), &old.address)?.unwrap_or_default();
    dead::check_removable(node, args, old, &state)
}

/// Blocks the start of the run's node, and disables its service.
pub(crate) fn block_start(
    node: &Node<impl BootstrapHost>,
    args: &Args,
) -> Result<Outcome, Failure> {
    start_block::block_dead_with(node, args, |paths| {
        start_block::apply(node, paths, &Service::read(args)?)
    })
}

/// Powers the machine off, unless its Cassandra has started since the first check.
pub(crate) fn power_off(
    node: &Node<impl BootstrapHost + Machines>,
    args: &Args,
    old: &NodeFacts,
) -> Result<Outcome, Failure> {
    let Some(machine) = node.host().find_machine(&old.key)? else {
        return Ok(Outcome::skipped(format!("the cluster owns no machine at {}", old.address)));
    };
    check_dead(node, args, old)?;
    node.progress(&format!("powering off {}", old.address));
    node.host().stop_machine(&old.key)?;
    Ok(Outcome::done(format!("powered off {} of {}", machines::describe(&machine), old.address)))
}
