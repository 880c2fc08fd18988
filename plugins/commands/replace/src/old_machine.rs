//! Keeps a dead node from coming back while another host has its tokens.
use quorate_bootstrap::{BootstrapHost, Installation};
use quorate_lifecycle::Paths;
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

/// Blocks the start of the run's node. A broken machine must not hold up its own replacement, so
/// only a Cassandra that runs is a failure.
pub(crate) fn block_start(
    node: &Node<impl BootstrapHost>,
    args: &Args,
) -> Result<Outcome, Failure> {
    let unblocked = |failure: Failure| {
        node.warn(&format!(
            "cannot block the start of {}, so make sure that it never starts with its old data: \
             {failure}",
            node.facts().address
        ));
        Ok(Outcome::skipped("the start is not blocked"))
    };
    // A query fails at once, whereas an action would wait for the machine.
    let paths = match Paths::find_stopped_on_peer(node, &node.facts().key, args.text("conf-dir")?) {
        Ok(paths) => paths,
        Err(failure) => return unblocked(failure),
    };
    match dead::check_stopped(node, node.facts()) {
        Err(failure) if failure.code == "refused" => Err(failure),
        _ => write_block(node, args, paths).or_else(unblocked),
    }
}

fn write_block(
    node: &Node<impl BootstrapHost>,
    args: &Args,
    paths: Paths,
) -> Result<Outcome, Failure> {
    let Installation { paths, yaml } = Installation::read(node, paths)?;
    // A stopped node shows no host id, and its address may be another machine's by now.
    let name = yaml.scalar("cluster_name").ok().map(|name| name.unwrap_or("Test Cluster"));
    if name != Some(&node.context().cluster) {
        let message = format!("cluster_name in {} is not this cluster's", paths.yaml);
        return Err(Failure::new("refused", message));
    }
    start_block::apply(node, &paths, &Service::read(args)?)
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
