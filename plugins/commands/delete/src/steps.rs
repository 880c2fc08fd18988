//! A node's run in each stage.
use crate::record;
use quorate_bootstrap::{BootstrapHost, Installation};
use quorate_lifecycle::Paths;
use quorate_membership::{clients, dead, machines, probe, start_block};
use quorate_sdk::{Args, Failure, Machines, Node, NodeFactsExt, Outcome};
use quorate_service::Service;

pub(crate) fn find_machine(node: &Node<impl BootstrapHost + Machines>) -> Result<Outcome, Failure> {
    match node.facts().is_up() {
        true => machines::run(node),
        false => machines::find_dead(node, node.facts(), true),
    }
}

/// Checks everything that the later stages need. Records what was checked, except in a dry run.
pub(crate) fn check(node: &Node<impl BootstrapHost>, args: &Args) -> Result<Outcome, Failure> {
    if !node.facts().is_up() && probe::is_unreachable(node, node.facts()) {
        if args.flag("delete-machines")? {
            return Ok(Outcome::skipped("the node is down and unreachable"));
        }
        let message = format!(
            "the node is down and unreachable, so it would keep its data and could start again. \
             Start its machine and retry, or leave it out with `quorate skip {} {}`",
            node.context().job,
            node.facts().key
        );
        return Err(Failure::new("refused", message));
    }
    require_no_clients(node, args, "start a job with --ignore-clients")?;
    let own = Installation::read(node, Paths::find(node, args)?)?;
    let yaml = &own.paths.yaml;
    // A stopped node shows no host id, and its machine may belong to another cluster by now.
    let name = own.yaml.scalar("cluster_name").ok().map(|name| name.unwrap_or("Test Cluster"));
    if name != Some(&node.context().cluster) {
        let message = format!("cluster_name in {yaml} is not this cluster's");
        return Err(Failure::new("refused", message));
    }
    Service::read(args)?.check(node)?;
    start_block::check(node, &own.paths)?;
    let locked = probe::locked_directories(node, &own.directories()?)?;
    if !locked.is_empty() {
        let message = format!("cannot change {} (try --sudo)", locked.join(", "));
        return Err(Failure::new("refused", message));
    }
    if node.context().stage != "preview" {
        record::write(node, &own)?;
    }
    Ok(Outcome::done("found no problem"))
}

/// Passes only if Cassandra lists no client, or is certain to be stopped.
fn require_no_clients(
    node: &Node<impl BootstrapHost>,
    args: &Args,
    way_out: &str,
) -> Result<(), Failure> {
    if args.flag("ignore-clients")? {
        return Ok(());
    }
    let Err(mut failure) = clients::require_none(node, args) else { return Ok(()) };
    if failure.code != clients::CONNECTED
        && dead::check_stopped(node, node.facts()) == Ok(dead::Machine::Stopped)
    {
        return Ok(());
    }
    failure.message += &format!("; to delete the cluster anyway, {way_out}");
    Err(failure)
}

pub(crate) fn stop(node: &Node<impl BootstrapHost>, args: &Args) -> Result<Outcome, Failure> {
    let (own, service) = (record::verified_installation(node)?, Service::read(args)?);
    require_no_clients(node, args, "stop this node yourself and retry")?;
    service.halt(node)?;
    start_block::apply(node, &own.paths, &service)
}

pub(crate) fn rename(node: &Node<impl BootstrapHost>) -> Result<Outcome, Failure> {
    let own = record::verified_installation(node)?;
    // Without its data, a node would start as a new cluster that has the default password.
    if !own.yaml.has(start_block::KEY) {
        let message = format!(
            "the line `{}: {}` was removed from {}, so the data was not moved. To go on, stop \
             Cassandra, add the line again, and retry",
            start_block::KEY,
            node.context().job,
            own.paths.yaml
        );
        return Err(Failure::new("refused", message));
    }
    own.move_data_aside(node)?;
    Ok(Outcome::done(match record::renamed_directories(node)?.as_str() {
        "" => "the node had no data".into(),
        places => format!("the data is now in {places}"),
    }))
}

pub(crate) fn purge(node: &Node<impl BootstrapHost>) -> Result<Outcome, Failure> {
    node.progress("purging the data");
    let kept = record::purge(node)?;
    if kept.is_empty() {
        return Ok(Outcome::done("purged the data"));
    }
    node.warn(&format!("symbolic links or files that are not Cassandra's remain in {kept}"));
    Ok(Outcome::done("purged the data, except links and unknown files"))
}

/// Deletes the machine, unless somebody has undone the delete while the job waited for consent.
pub(crate) fn delete_machine(
    node: &Node<impl BootstrapHost + Machines>,
) -> Result<Outcome, Failure> {
    match record::require_unused(node) {
        Ok(()) => {}
        // The machine is dead, or an earlier attempt has deleted it.
        Err(failure) if failure.code == "unreachable" => node.warn(&failure.message),
        Err(failure) => return Err(failure),
    }
    machines::run(node)
}
