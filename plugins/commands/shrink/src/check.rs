//! The stage `check`. The host checks replication factors and racks.
use quorate_membership::{MembershipHost, disk, gossip};
use quorate_sdk::{Args, Failure, Node, NodeFacts, Outcome};

/// Checks that a node has room for `percent` of the data that leaves its data center while it is a
/// member. `leavers` are in the order in which they leave.
pub(crate) fn disk(
    node: &Node<impl MembershipHost>,
    args: &Args,
    leavers: &[&NodeFacts],
    percent: u32,
) -> Result<Outcome, Failure> {
    let earlier = leavers.iter().take_while(|leaver| leaver.key != node.facts().key);
    let local = earlier.filter(|leaver| leaver.data_center == node.facts().data_center);
    let addresses: Vec<_> = local.map(|leaver| leaver.address.as_str()).collect();
    if addresses.is_empty() || percent == 0 {
        return Ok(Outcome::done("needs no free space"));
    }
    let mut load = 0_u64;
    for (state, address) in gossip::states_of(node, node.facts(), &addresses)?.iter().zip(addresses)
    {
        load = load.saturating_add(disk::load_of(address, state.as_ref())?);
    }
    disk::check_room(node, args, load, percent).map(Outcome::done)
}
