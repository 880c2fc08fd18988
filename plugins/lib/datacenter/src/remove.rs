//! The command `remove-dc`.
mod clients;
pub(crate) mod stages;
pub(crate) mod steps;

use crate::{
    cluster::{Cluster, DataCenterHost},
    planning,
};
use quorate_membership::machines;
use quorate_sdk::{
    Args, CommandHelp, Failure, HelpGroup, Manifest, Node, Outcome, PlanContext, PlanDocument,
};
use stages::Removal;
use steps::RemoveSteps;

/// Returns the manifest of `remove-dc`.
pub fn full_manifest() -> Manifest {
    planning::manifest(
        "remove-dc",
        "Remove a data center",
        stages::arguments(),
        &stages::LIGHTER,
        help(),
    )
}

/// Returns [`full_manifest`] without roles and examples, for a plugin that adapts it. Roles would
/// ask for grants, and examples may not fit its flags.
pub fn manifest() -> Manifest {
    Manifest {
        roles: None,
        dry_run_stages: Vec::new(),
        help: CommandHelp::default(),
        ..full_manifest()
    }
}

fn help() -> CommandHelp {
    let labels = [
        ("from", "Data center to remove"),
        ("wipe", "Move the data aside"),
        ("delete-machines", "Delete the machines"),
    ];
    let examples = ["-c prod --dc dc1 --dry-run", "-c prod --dc dc1 --delete-machines"];
    CommandHelp {
        hints: vec![planning::from_hint()],
        ..CommandHelp::new(HelpGroup::Clusters, 100, &examples).with_labels(&labels)
    }
}

/// Plans the checks, the final repair, the change of the keyspaces and the leaves.
///
/// # Errors
/// The arguments are invalid, or do not fit the ring.
pub fn plan(context: &PlanContext) -> Result<PlanDocument, Failure> {
    let args = planning::checked_arguments(context)?;
    let removal = Removal::new(context, &args)?;
    let mut stages = Vec::from_iter(machines::find_stage(&args, &removal.leavers)?);
    stages.extend(planning::checks(context, removal.center));
    stages.push(removal.clients_stage());
    stages.extend(removal.later_stages()?);
    Ok(PlanDocument { stages })
}

/// Runs one node's part of a stage.
///
/// # Errors
/// The step that failed.
pub fn run<H: DataCenterHost>(node: &Node<H>, args: &Args) -> Result<Outcome, Failure> {
    match node.context().stage.as_str() {
        machines::FIND | machines::DELETE => machines::run(node),
        _ => RemoveSteps::new(&Cluster::read(node, args)?, Vec::new())?.run(),
    }
}
