//! The manifest and the plan.
use crate::steps;
use quorate_bootstrap::BootstrapHost;
use quorate_lifecycle::Paths;
use quorate_membership::{clients, machines, nodes, start_block};
use quorate_sdk::{
    Args, ArgumentKind, ArgumentRole, ClusterChange, CommandHelp, Failure, HelpGroup, Impact,
    Machines, Manifest, Node, Outcome, PlanContext, PlanDocument, Select, Stage, argument,
};
use quorate_service::Service;

/// Returns the manifest of `delete`.
pub fn manifest() -> Manifest {
    let stages = [machines::FIND, "check", "stop", "rename", "purge", machines::DELETE];
    let summary = "Stop a whole cluster for good, and rename or remove its data";
    Manifest {
        arguments: vec![
            argument("confirm", ArgumentKind::Text, "The cluster's name (asked for on a terminal)")
                .with_role(ArgumentRole::Confirmation),
            argument("purge", ArgumentKind::Flag, "Remove the renamed data, with all snapshots")
                .with_role(ArgumentRole::PurgesData)
                .with_role(ArgumentRole::NeverSaved),
            machines::delete_machines_flag().with_role(ArgumentRole::NeverSaved),
            clients::ignore_flag().with_role(ArgumentRole::NeverSaved),
            Service::argument(),
            Paths::argument(),
        ],
        dc_parallel: true,
        cluster_change: Some(ClusterChange::Delete),
        dry_run_stages: vec!["preview".into()],
        lighter_stages: stages.map(Into::into).into(),
        programs: vec!["service".into(), "systemctl".into()],
        help: help(),
        roles: Some(Vec::new()),
        ..quorate_sdk::manifest("delete", env!("CARGO_PKG_VERSION"), summary, Impact::Down)
    }
}

fn help() -> CommandHelp {
    let examples = ["-c test --dry-run", "-c test --confirm test --delete-machines"];
    CommandHelp::new(HelpGroup::Clusters, 130, &examples)
}

/// Plans the stages that can be undone, and then those that remove data.
///
/// # Errors
/// The arguments are invalid.
pub fn plan(context: &PlanContext) -> Result<PlanDocument, Failure> {
    let args = Args::new(context.arguments.clone());
    Service::read(&args)?;
    Paths::check(&args)?;
    nodes::require_all_targets(context)?;
    if context.dry_run {
        let summary = "Check for clients, and check the service and the directories";
        return Ok(PlanDocument { stages: vec![Stage::at_once("preview", summary)] });
    }
    let all = Vec::from_iter(&context.nodes);
    let done_of = |stage: &str| Select { done_of: Some(stage.into()), ..Select::default() };
    let key = start_block::KEY;
    let restart = format!("remove {key} from cassandra.yaml, and enable and start the service");
    let mut stages = Vec::from_iter(machines::find_stage(&args, &all)?);
    stages.push(Stage {
        if_stopped: Some("no node was stopped, and no data was changed".into()),
        ..Stage::at_once("check", "Check for clients, and check the service and the directories")
    });
    stages.push(Stage {
        select: done_of("check"),
        cluster_change: Some(ClusterChange::Delete),
        if_stopped: Some(format!("nodes may be stopped, with all their data. To undo, {restart}")),
        ..Stage::at_once("stop", "Check for clients again, then stop and disable Cassandra")
    });
    stages.push(Stage {
        select: done_of("stop"),
        if_stopped: Some(format!(
            "the nodes are stopped, and no data is deleted. To undo, first move the data back on \
             every node; then {restart}"
        )),
        ..Stage::at_once("rename", "Move data, commit log, hints and caches aside")
    });
    let first_irreversible = stages.len();
    if args.flag("purge")? {
        stages.push(Stage {
            select: done_of("rename"),
            if_stopped: Some(
                "the nodes are stopped, and some or all of their data is deleted; the rest is in \
                 the renamed directories"
                    .into(),
            ),
            ..Stage::at_once("purge", "Remove the renamed data")
        });
    }
    let deletion = machines::delete_stage(&args, &all)?;
    let machines = if deletion.is_some() { ", and so are its machines" } else { "" };
    stages.extend(deletion.map(|stage| Stage { select: done_of(machines::FIND), ..stage }));
    if let Some(stage) = stages.get_mut(first_irreversible) {
        stage.no_way_back =
            Some(format!("the cluster's data and snapshots are deleted for good{machines}"));
    }
    Ok(PlanDocument { stages })
}

/// Runs one node's part of a stage.
///
/// # Errors
/// The step that failed.
pub fn run<H: BootstrapHost + Machines>(node: &Node<H>, args: &Args) -> Result<Outcome, Failure> {
    match node.context().stage.as_str() {
        machines::FIND => steps::find_machine(node),
        "check" | "preview" => steps::check(node, args),
        "stop" => steps::stop(node, args),
        "rename" => steps::rename(node),
        "purge" => steps::purge(node),
        machines::DELETE => steps::delete_machine(node),
        other => Err(Failure::usage(format!("unknown stage {other}"))),
    }
}
