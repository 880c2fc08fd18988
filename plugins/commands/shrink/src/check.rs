//! The stage `check`. The host checks replication factors and racks.
use quorate_lifecycle::Paths;
use quorate_membership::{MembershipHost, gossip, probe, text::bytes};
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
/// With few tokens or small racks, one node may receive all of that data.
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
        let unknown = format!(
            "gossip does not show the load of {address}: try again in a minute, or skip this check \
             with --disk-margin 0"
        );
        let known = state.as_ref().and_then(|state| state.load_bytes);
        load = load.saturating_add(known.ok_or_else(|| Failure::new("disk", unknown))?);
    }
    let settings = Paths::find(node, args)?.directory_settings(node)?;
    let free = probe::total_free_bytes(node, &settings.with_working_directory(node)?.data()?)?;
    let needed = load.saturating_mul(percent.into()) / 100;
    let space = format!("{} free, {} needed", bytes(free), bytes(needed));
    if free < needed {
        let message = format!(
            "not enough disk space: {space} ({percent}% of the leaving load); free some space, or \
             start a job with a lower --disk-margin"
        );
        return Err(Failure::new("disk", message));
    }
    Ok(Outcome::done(space))
}
