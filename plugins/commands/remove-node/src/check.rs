//! The stage `check`. The host checks replication factors and racks.
use crate::remove;
use quorate_departure::dead_cleanup::check_join;
use quorate_membership::{MembershipHost, cleanup, disk, gossip, nodes};
use quorate_sdk::{Args, Failure, Node, NodeFacts, Outcome, Select};

/// Returns the nodes that may receive the dead node's data.
fn receivers<'a>(all: &'a [NodeFacts], dead: &NodeFacts) -> Vec<&'a NodeFacts> {
    all.iter().filter(|it| nodes::is_normal(it) && it.data_center == dead.data_center).collect()
}

/// Selects the receivers, or else the coordinator alone.
pub(crate) fn select(all: &[NodeFacts], dead: &NodeFacts) -> Select {
    let receivers = receivers(all, dead);
    if receivers.is_empty() { nodes::coordinator(all, dead) } else { nodes::select(receivers) }
}

/// Checks the node's join and its disk. One node of the stage also checks the dead machine.
pub(crate) fn run(
    node: &Node<impl MembershipHost>,
    args: &Args,
    all: &[NodeFacts],
    dead: &NodeFacts,
    disk_margin: u32,
) -> Result<Outcome, Failure> {
    let receivers = receivers(all, dead);
    let is_receiver = nodes::contains(&receivers, node.facts());
    let checks_disk = disk_margin > 0 && is_receiver;
    let checks_dead = !is_receiver || receivers[0].key == node.facts().key;
    if is_receiver && cleanup::departure_stage(args, all, &[dead])?.is_some() {
        check_join(node, node.facts())?;
        if checks_dead {
            check_join(node, dead)?;
        }
    }
    if !checks_disk && !checks_dead {
        return Ok(Outcome::done("found no problem"));
    }
    let mut findings = Vec::new();
    let state = if checks_dead {
        findings.push(format!("{} can be removed", dead.address));
        remove::check(node, args, all, dead)?
    } else {
        gossip::state_of(node, node.facts(), &dead.address)?.unwrap_or_default()
    };
    if state.status == "removing" || state.has_left() {
        // Some of the data has arrived, and would count twice.
        findings.push("the removal has already begun".into());
    } else if checks_disk {
        let load = disk::load_of(&dead.address, Some(&state))?;
        findings.push(disk::check_room(node, args, load, disk_margin)?);
    }
    Ok(Outcome::done(findings.join("; ")))
}
