//! Flags and stages for the machines of a cluster's provider.
//!
//! The host calls the provider, and refuses a machine that the cluster does not own or still needs.
mod placement;

pub use placement::Placement;

use crate::{nodes, probe};
use quorate_sdk::{
    Args, Argument, ArgumentKind, ArgumentRole, Failure, Host, Machine, Machines, NewMachine, Node,
    NodeFacts, Outcome, PeerScript, PlanContext, PlanDocument, Select, Stage, UsageHint, argument,
};

/// The name of [`create_stage`].
pub const CREATE: &str = "machines";
/// The name of [`find_stage`].
pub const FIND: &str = "find-machines";
/// The name of [`delete_stage`].
pub const DELETE: &str = "delete-machines";
/// Clouds limit the rate of requests, and each call is a process on the operator's machine.
const MAX_CONCURRENT_CALLS: u32 = 8;

/// Describes `--new-machines`. The command must also have `--new-hosts` and `--new-host`.
pub fn new_machines_flag() -> Argument {
    let help = "Get hosts from the provider: 'COUNT [dc=NAME] [zones=A,B,C]'";
    Argument {
        repeated: true,
        conflicts: vec!["new-hosts".into(), "new-host".into()],
        ..argument("new-machines", ArgumentKind::Text, help)
            .with_value_name("GROUP")
            .with_role(ArgumentRole::NewMachines)
    }
}

/// Returns the hint for a value of `--new-machines` that the shell has split.
pub fn quoting_hint() -> UsageHint {
    UsageHint::new(&["--new-machines"], "put the value in quotes: --new-machines '3 zones=a,b,c'")
}

/// Describes `--delete-machines`.
pub fn delete_machines_flag() -> Argument {
    let help = "Afterwards, have the provider delete the machines of the removed nodes";
    argument("delete-machines", ArgumentKind::Flag, help).with_role(ArgumentRole::DeletesMachines)
}

/// Returns `true` if `--new-machines` is given.
pub fn are_requested(args: &Args) -> Result<bool, Failure> {
    Ok(!args.texts("new-machines")?.is_empty())
}

/// Checks `--new-machines`, and returns the plan that asks the host for them. Returns `None`
/// without the flag, in the argument check, and once the host has added the new hosts.
///
/// # Errors
/// Code `usage`: a value is invalid, or does not fit the ring.
pub fn first_pass(
    context: &PlanContext,
    placement: Placement,
) -> Result<Option<PlanDocument>, Failure> {
    let values = Args::new(context.arguments.clone()).texts("new-machines")?;
    let groups = placement::parse(&values, placement)?;
    if groups.is_empty() || context.cluster.is_empty() || !context.new_hosts.is_empty() {
        return Ok(None);
    }
    placement::place(&groups, &context.nodes, placement).map(|machines| Some(request(machines)))
}

/// Returns the plan that asks the host for one machine in the rack of each of these nodes.
pub fn request_successors(old: &[&NodeFacts]) -> PlanDocument {
    let successor = |old: &&NodeFacts| NewMachine {
        data_center: old.data_center.clone(),
        rack: old.rack.clone(),
    };
    request(old.iter().map(successor).collect())
}

fn request(new_machines: Vec<NewMachine>) -> PlanDocument {
    PlanDocument { stages: vec![Stage { new_machines, ..creation(Select::default()) }] }
}

/// Plans the creation of the new hosts' machines. Returns `None` without `--new-machines`.
pub fn create_stage(args: &Args, hosts: &Select) -> Result<Option<Stage>, Failure> {
    Ok(are_requested(args)?.then(|| creation(hosts.clone())))
}

/// Plans the stage [`CREATE`] on these new hosts.
pub fn creation(hosts: Select) -> Stage {
    let if_stopped = "new machines may exist, but are not in the ring: continue the job, or cancel \
                      it and run `quorate machines delete --job JOB`";
    stage(CREATE, "Create the machines, and wait for SSH", hosts, if_stopped)
}

/// Plans the check that the cluster owns the machines of these nodes. Returns `None` without
/// `--delete-machines`.
pub fn find_stage(args: &Args, nodes: &[&NodeFacts]) -> Result<Option<Stage>, Failure> {
    let summary = "Check that the cluster owns the machines";
    let find = stage(FIND, summary, nodes::select(nodes.iter().copied()), "nothing has changed");
    Ok(args.flag("delete-machines")?.then_some(find))
}

/// Plans the deletion of the machines that [`find_stage`] has found. Returns `None` without
/// `--delete-machines`. The caller asks for consent.
pub fn delete_stage(args: &Args, nodes: &[&NodeFacts]) -> Result<Option<Stage>, Failure> {
    let if_stopped = "the nodes are removed, but some of their machines may still exist: continue \
                      the job, or delete them at your provider";
    let select = nodes::select(nodes.iter().copied());
    let delete = stage(DELETE, "Delete the machines, with their data", select, if_stopped);
    Ok(args.flag("delete-machines")?.then_some(delete))
}

fn stage(name: &str, summary: &str, select: Select, if_stopped: &str) -> Stage {
    Stage {
        select,
        needs_provider: true,
        max_concurrency: Some(MAX_CONCURRENT_CALLS),
        if_stopped: Some(if_stopped.into()),
        ..Stage::at_once(name, summary)
    }
}

/// Runs the stage [`CREATE`], [`FIND`] or [`DELETE`] on one node.
///
/// # Errors
/// The provider fails, or the cluster does not own the machine.
pub fn run<H: Host + Machines>(node: &Node<H>) -> Result<Outcome, Failure> {
    match node.context().stage.as_str() {
        CREATE => create(node),
        FIND => find(node),
        DELETE => delete(node, node.facts()).map(|()| Outcome::done("deleted the machine")),
        other => Err(Failure::usage(format!("unknown stage {other}"))),
    }
}

/// Creates the machine of the run's node.
pub fn create<H: Host + Machines>(node: &Node<H>) -> Result<Outcome, Failure> {
    let machine = node.host().create_machine()?;
    Ok(Outcome::done(format!("created {} at {}", describe(&machine), machine.address)))
}

fn find<H: Host + Machines>(node: &Node<H>) -> Result<Outcome, Failure> {
    let machine = node.host().find_machine(&node.facts().key)?;
    let machine = machine.ok_or_else(|| not_owned(node.facts()))?;
    Ok(Outcome::done(format!("found {}", describe(&machine))))
}

/// Finds the machine of a node that is down. The run is skipped if the cluster owns none: a cloud
/// may have destroyed it.
///
/// # Errors
/// The provider fails, or a machine that `will_be_deleted` answers but is not the cluster's.
pub fn find_dead<H: Host + Machines + PeerScript>(
    node: &Node<H>,
    dead: &NodeFacts,
    will_be_deleted: bool,
) -> Result<Outcome, Failure> {
    match node.host().find_machine(&dead.key)? {
        Some(machine) => Ok(Outcome::done(format!("found {}", describe(&machine)))),
        None if will_be_deleted && !probe::is_unreachable(node, dead) => Err(not_owned(dead)),
        None => Ok(Outcome::skipped(format!(
            "the machine of {} is gone, or is not this cluster's",
            dead.address
        ))),
    }
}

/// Deletes the machine of `old`, which an earlier stage has found.
pub fn delete<H: Host + Machines>(node: &Node<H>, old: &NodeFacts) -> Result<(), Failure> {
    Ok(node.host().delete_machine(&old.key)?)
}

/// Returns the refusal of `--delete-machines` for a node whose machine the provider does not list.
fn not_owned(node: &NodeFacts) -> Failure {
    let message = format!(
        "the provider has no machine at {} with this cluster's tag: check --provider-tag, or start \
         a job without --delete-machines",
        node.address
    );
    Failure::new("refused", message)
}

/// Names a machine for a message.
pub fn describe(machine: &Machine) -> String {
    format!("machine {} ({})", machine.name, machine.id)
}
