//! The arguments, and a leaving node's run in each stage. `all` is the job's topology.
use crate::{
    transfers::{TableAccess, TransferTable},
    wipe::Wipe,
};
use quorate_bootstrap::BootstrapHost;
use quorate_lifecycle::Paths;
use quorate_membership::{MembershipHost, nodes, repair};
use quorate_sdk::{
    Args, Argument, ArgumentKind, Cql, CqlChange, Failure, Node, NodeFacts, Outcome, Stage,
    argument,
};
use quorate_service::Service;

/// Describes `--wipe`.
pub fn wipe_flag() -> Argument {
    let help = "Afterwards, move the node's data aside; nothing is deleted";
    argument("wipe", ArgumentKind::Flag, help)
}

/// Checks the arguments that this crate reads.
pub fn check_arguments(args: &Args) -> Result<(), Failure> {
    Service::read(args)?;
    Paths::check(args)?;
    if args.flag("wipe")? && args.flag("keep-seeds")? {
        return Err(Failure::usage(
            "--wipe cannot be used with --keep-seeds: a wiped node that is its own seed would join \
             without data at its next start",
        )
        .for_argument("wipe"));
    }
    Ok(())
}

/// Plans the stage `stop`, which runs [`stop`].
pub fn stop_stage(args: &Args, leavers: &[&NodeFacts]) -> Result<Stage, Failure> {
    let wipe = if args.flag("wipe")? { ", and move the data aside" } else { "" };
    Ok(Stage {
        select: nodes::select(leavers.iter().copied()),
        if_stopped: Some(
            "The nodes have left the ring, but may still run: stop and disable their service. To \
             add one again, empty it and run `quorate grow`."
                .into(),
        ),
        ..Stage::at_once("stop", &format!("Stop and disable the service{wipe}"))
    })
}

/// Checks that the node can leave now, and can be stopped and wiped afterwards.
pub fn check_leaver(
    node: &Node<impl BootstrapHost>,
    args: &Args,
    all: &[NodeFacts],
    leavers: &[&NodeFacts],
) -> Result<Outcome, Failure> {
    if args.flag("wipe")? {
        Wipe::prepare(node, args, all, leavers)?;
    }
    Service::read(args)?.check(node)?;
    repair::require_none(node)?;
    Ok(Outcome::done("no repair is running"))
}

/// Checks that [`leave_with_cql`] can read what an aborted decommission has left on the node.
pub fn check_transfers(node: &Node<impl MembershipHost + Cql>) -> Result<(), Failure> {
    if !nodes::is_normal(node.facts()) {
        return Ok(());
    }
    TransferTable::find_used(node)?.map_or(Ok(()), |table| table.check(node.host()))
}

/// Decommissions the node, and confirms that with nodes that stay. Refuses a node that would skip
/// the ranges of an earlier, aborted decommission.
pub fn leave(
    node: &Node<impl MembershipHost>,
    all: &[NodeFacts],
    leavers: &[&NodeFacts],
) -> Result<Outcome, Failure> {
    check_and_leave(node, &observers(node.facts(), all, leavers), TableAccess::Unavailable)
}

/// Like [`leave`], but makes such a node stream all ranges again. Only that case uses CQL.
pub fn leave_with_cql(
    node: &Node<impl MembershipHost + Cql + CqlChange>,
    all: &[NodeFacts],
    leavers: &[&NodeFacts],
) -> Result<Outcome, Failure> {
    let access = TableAccess::Own(node.host(), node.host());
    check_and_leave(node, &observers(node.facts(), all, leavers), access)
}

/// Like [`leave_with_cql`], for a node whose CQL port is closed.
pub fn leave_closed(
    node: &Node<impl MembershipHost + CqlChange>,
    all: &[NodeFacts],
    leavers: &[&NodeFacts],
) -> Result<Outcome, Failure> {
    let observers = observers(node.facts(), all, leavers);
    let access = observers.first().map(|peer| TableAccess::Peer(node.host(), peer));
    check_and_leave(node, &observers, access.unwrap_or(TableAccess::Unavailable))
}

fn observers<'a>(
    own: &NodeFacts,
    all: &'a [NodeFacts],
    leavers: &[&NodeFacts],
) -> Vec<&'a NodeFacts> {
    let mut observers = nodes::observers(all, own);
    observers.retain(|observer| !nodes::contains(leavers, observer));
    observers
}

fn check_and_leave(
    node: &Node<impl MembershipHost>,
    observers: &[&NodeFacts],
    access: TableAccess,
) -> Result<Outcome, Failure> {
    crate::leave::check_start(node)?;
    let checked = crate::leave::forget_aborted_streams(node, access);
    crate::leave::run(node, observers, crate::skip_marker::apply(node, checked)?)
}

/// Stops and disables the service of a node that has left, and applies `--wipe`.
pub fn stop(
    node: &Node<impl BootstrapHost>,
    args: &Args,
    all: &[NodeFacts],
    leavers: &[&NodeFacts],
) -> Result<Outcome, Failure> {
    let wipe = args.flag("wipe")?.then(|| Wipe::prepare(node, args, all, leavers)).transpose()?;
    crate::stop::run(node, args, wipe)
}
