//! A node's run in each stage of `--all`.
use super::pairs::{self, Pair, share_rack};
use crate::join;
use quorate_bootstrap::{BootstrapHost, prepare};
use quorate_lifecycle::Paths;
use quorate_membership::{gossip, machines, nodes, probe, seeds, start_block};
use quorate_repair::embedded::{NodeRepair, SegmentHost};
use quorate_sdk::{Args, Failure, Machines, NOT_IN_RING, Node, NodeFacts, Outcome, PeerFiles};
use quorate_service::Service;

pub(crate) fn run<H: BootstrapHost + PeerFiles + Machines + SegmentHost>(
    node: &Node<H>,
    args: &Args,
) -> Result<Outcome, Failure> {
    let (stage, new_hosts) = (node.context().stage.as_str(), &node.context().new_hosts);
    let numbered = stage.split_once('-').and_then(|(name, it)| Some((name, it.parse().ok()?)));
    let (name, number): (_, usize) = numbered.unwrap_or((stage, 0));
    match name {
        machines::FIND => return machines::run(node),
        "machine" => return machines::create(node),
        "check" if !new_hosts.contains(&node.facts().key) => return check_old_node(node, args),
        "repair" => {
            return NodeRepair::new(node, "old").with_claims().all_keyspaces().map(Outcome::done);
        }
        "stop" => return stop(node, args),
        _ => {}
    }
    let all = node.host().topology()?.nodes;
    let old_nodes = pairs::old_nodes(&all, new_hosts, args)?;
    let pairs = pairs::pair(&old_nodes, pairs::new_nodes(&all, new_hosts));
    let old = pairs.iter().find(|pair| pair.new.key == node.facts().key).map(|pair| pair.old);
    let spread = |done| {
        let rule = seeds::Rule::Spread { per_dc: None };
        seeds::update(node, args, &seed_candidates(&all, &pairs, done), &rule)
    };
    match (name, old) {
        ("seeds", _) if number == 0 => {
            seeds::run_removal(node, args, &all, old_nodes.first().copied().as_slice())
        }
        ("seeds", _) => spread(number),
        ("seeds-again", _) => spread(pairs.len()),
        ("check", Some(old)) => prepare::check_host(node, args, &all, old),
        ("prepare", Some(old)) => prepare::all_steps(node, args, &all, old),
        ("join", Some(old)) => {
            join::run(node, args, &all, old).inspect_err(|_| offer_old_node(node, &all, old))
        }
        _ => Err(Failure::new("refused", format!("this host replaces no node in stage {stage}"))),
    }
}

/// Returns the ring from which seeds are chosen after `done` replacements. In a rack that has had
/// its first turn, the nodes that will be replaced count as gone. So after the first turn of all
/// racks, the job stops no seed any more.
pub(super) fn seed_candidates(
    all: &[NodeFacts],
    pairs: &[Pair<'_>],
    done: usize,
) -> Vec<NodeFacts> {
    let (past, future) = pairs.split_at(done.min(pairs.len()));
    let has_had_turn = |old: &&NodeFacts| past.iter().any(|pair| share_rack(pair.old, old));
    let leaving = Vec::from_iter(future.iter().map(|pair| pair.old).filter(has_had_turn));
    // A seed at a reused address must not also count for the rack of its former node.
    let owns_address = |node: &&NodeFacts| {
        nodes::is_member(node)
            || !past.iter().any(|it| nodes::is_member(it.new) && it.new.address == node.address)
    };
    let mut ring = Vec::from_iter(all.iter().filter(owns_address).cloned());
    for node in ring.iter_mut().filter(|node| nodes::contains(&leaving, node)) {
        node.state.0 = NOT_IN_RING.into();
    }
    ring
}

/// Says how to get the old node back, if its replacement has failed and no member knows of it.
/// A supervisor may still make the replacement join, so the operator has to look again.
fn offer_old_node(node: &Node<impl BootstrapHost>, all: &[NodeFacts], old: &NodeFacts) {
    let Some(peer) =
        nodes::observers(all, node.facts()).into_iter().find(|peer| peer.key != old.key)
    else {
        return;
    };
    if gossip::state_of(node, peer, &node.facts().address) == Ok(None) {
        node.warn(&format!(
            "{old} is down, and still has its tokens and its data. If you cannot retry soon: (1) \
             stop and disable Cassandra on {new}; (2) wait a minute, and go on only if `nodetool \
             status` on a member lists {old} and not {new}; (3) run `quorate cancel {job}`; (4) on \
             {old}, remove {key} from cassandra.yaml, and enable and start the service; (5) run \
             `quorate repair --node {old}`",
            old = old.address,
            new = node.facts().address,
            job = node.context().job,
            key = start_block::KEY
        ));
    }
}

fn check_old_node(node: &Node<impl BootstrapHost>, args: &Args) -> Result<Outcome, Failure> {
    Service::read(args)?.check(node)?;
    start_block::check(node, &Paths::find(node, args)?)?;
    Ok(Outcome::done("found no problem"))
}

/// Stops the old node for good. If it started again, it would claim its successor's tokens.
fn stop(node: &Node<impl BootstrapHost>, args: &Args) -> Result<Outcome, Failure> {
    let (service, paths) = (Service::read(args)?, Paths::find(node, args)?);
    // An earlier attempt may have drained or stopped the node.
    let is_first = node.context().attempt == 1;
    match is_first || probe::mode(node, node.facts())?.as_deref() == Some("NORMAL") {
        true => service.take_down(node, true)?,
        false => service.halt(node)?,
    }
    start_block::apply(node, &paths, &service)
}
