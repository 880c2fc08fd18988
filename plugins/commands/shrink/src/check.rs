//! The stage `check`. The host checks replication factors and racks.
use quorate_membership::{MembershipHost, disk, gossip};
use quorate_sdk::{Args, Condition, Failure, Node, NodeFacts, Outcome};
use quorate_service::Service;

/// Checks that a node can leave now, and can be stopped afterwards.
pub(crate) fn leaver(node: &Node<impl MembershipHost>, args: &Args) -> Result<Outcome, Failure> {
    Service::read(args)?.check(node)?;
    no_repair(node)?;
    Ok(Outcome::done("no repair is running"))
}

/// Fails if a repair runs on the node, since a change of its ranges would break that repair.
pub(crate) fn no_repair(node: &Node<impl MembershipHost>) -> Result<(), Failure> {
    let waited = node.wait(Condition::NoRepair {}, Some(0)).map(drop);
    waited.map_err(|failure| failure.because("a repair is running, or the node is not responding"))
}

/// Checks that a remaining node has room for `percent` of the data that leaves its data center.
pub(crate) fn disk(
    node: &Node<impl MembershipHost>,
    args: &Args,
    leavers: &[&NodeFacts],
    percent: u32,
) -> Result<Outcome, Failure> {
    let local = leavers.iter().filter(|leaver| leaver.data_center == node.facts().data_center);
    let addresses: Vec<_> = local.map(|leaver| leaver.address.as_str()).collect();
    let mut load = 0_u64;
    for (state, address) in gossip::states_of(node, node.facts(), &addresses)?.iter().zip(addresses)
    {
        load = load.saturating_add(disk::load_of(address, state.as_ref())?);
    }
    disk::check_room(node, args, load, percent).map(Outcome::done)
}
