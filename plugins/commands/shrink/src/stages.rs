//! The manifest and the plan.
use crate::check;
use quorate_departure as departure;
use quorate_lifecycle::Paths;
use quorate_membership::{MembershipHost, cleanup, disk, flags, machines, nodes, seeds, text};
use quorate_sdk::{
    Args, Argument, Arguments, ChangeKind, CommandHelp, Cql, CqlChange, Failure, HelpGroup, Impact,
    Machines, Manifest, Node, NodeFacts, NodeFactsExt, Outcome, Permission, PlanContext,
    PlanDocument, Shell, Stage, Stages,
};
use quorate_service::Service;

#[derive(Arguments)]
struct ShrinkOptions {
    /// Node to decommission (address or host id).
    #[argument(role = Identifier, value_name = "NODE")]
    node: Vec<String>,
    /// Free space that other nodes need, in percent of the leaving load.
    #[argument(default = "100")]
    disk_margin: u32,
}

/// Returns the manifest of `shrink`.
pub fn manifest() -> Manifest {
    let mut arguments = ShrinkOptions::describe();
    arguments.iter_mut().for_each(|argument| argument.required |= argument.name == "node");
    arguments.insert(1, departure::wipe_flag());
    arguments
        .insert(2, Argument { conflicts: vec!["wipe".into()], ..machines::delete_machines_flag() });
    arguments.push(cleanup::departure_flag());
    arguments.extend([flags::allow_rack_change(), flags::keep_seeds(), flags::stall_after()]);
    arguments.extend([Service::argument(), Paths::argument()]);
    let summary = "Decommission live nodes";
    Manifest {
        arguments,
        dc_parallel: true,
        dry_run_stages: vec!["preview".into()],
        lighter_stages: [
            machines::FIND,
            "check",
            cleanup::STAGE,
            "seeds",
            "stop",
            machines::DELETE,
        ]
        .map(Into::into)
        .into(),
        programs: vec!["service".into(), "systemctl".into()],
        permissions: vec![Permission::ChangeRing],
        optional_cql: true,
        help: help(),
        roles: Some(Vec::new()),
        ..quorate_sdk::manifest("shrink", env!("CARGO_PKG_VERSION"), summary, Impact::Load)
    }
}

fn help() -> CommandHelp {
    let labels = [
        ("node", "Nodes to decommission"),
        ("wipe", "Move the data aside"),
        ("delete-machines", "Delete the machines"),
    ];
    let examples =
        ["-c prod --node 10.0.0.4 --dry-run", "-c prod --node 10.0.0.4 --yes-through leave"];
    CommandHelp {
        suggest_for: vec!["decommission".into()],
        ..CommandHelp::new(HelpGroup::Clusters, 30, &examples).with_labels(&labels)
    }
}

/// Plans `check`, `seeds`, `cleanup`, `leave` and `stop`, between those of `--delete-machines`.
///
/// # Errors
/// The arguments are invalid, or a node is down.
pub fn plan(context: &PlanContext) -> Result<PlanDocument, Failure> {
    let args = Args::new(context.arguments.clone());
    let options = ShrinkOptions::read(&args)?;
    departure::check_arguments(&args)?;
    nodes::require_all_targets(context)?;
    let leavers = leavers(&context.nodes, &options.node)?;
    let cleanup = cleanup::departure_stage(&args, &context.nodes, &leavers)?;
    let is_checked = |node: &&NodeFacts| match options.disk_margin {
        0 if cleanup.is_none() => nodes::contains(&leavers, node),
        _ => leavers.iter().any(|leaver| leaver.data_center == node.data_center),
    };
    let first = if context.dry_run { "preview" } else { "check" };
    let check = Stage {
        select: nodes::select(context.nodes.iter().filter(is_checked)),
        if_stopped: Some("Nothing was changed.".into()),
        ..Stage::at_once(first, "Check free disk space, running repairs and the service")
    };
    let fate = match args.flag("delete-machines")? {
        true => "will be deleted by the provider",
        false => "can only join again without any data",
    };
    let leave = Stage {
        select: nodes::select(leavers.iter().copied()),
        change: Some(flags::ring_change(ChangeKind::Leave, context)?),
        no_way_back: Some(format!("after leaving the ring, {} {fate}", text::addresses(&leavers))),
        if_stopped: Some(
            "A decommission goes on in Cassandra. To undo it while the node is UL, restart its \
             Cassandra and run `quorate cleanup`. After a restart, remove it only with `quorate \
             shrink`, because `nodetool decommission` would skip data. A node that has left still \
             runs: stop and disable its service. To add it again, empty it and run `quorate grow`."
                .into(),
        ),
        ..Stage::new("leave", "Run nodetool decommission, and wait until other nodes show LEFT")
    };
    let advice = "run `quorate repair` first";
    let mut stages = Vec::from_iter(machines::find_stage(&args, &leavers)?);
    stages.push(check);
    stages.extend(seeds::removal_stage(&args, &context.nodes, &leavers)?);
    stages.extend(cleanup::with_one_consent(cleanup, leave, advice));
    stages.push(departure::stop_stage(&args, &leavers)?);
    stages.extend(machines::delete_stage(&args, &leavers)?);
    Ok(PlanDocument { stages })
}

/// Finds the nodes of `--node`. Returns none if the ring has not been read yet.
fn leavers<'a>(all: &'a [NodeFacts], names: &[String]) -> Result<Vec<&'a NodeFacts>, Failure> {
    if names.is_empty() {
        return Err(Failure::usage("--node is missing").for_argument("node"));
    }
    if all.is_empty() {
        return Ok(Vec::new());
    }
    for name in names {
        nodes::resolve(all, "node", name)
            .map_err(|failure| nodes::if_already_gone(failure, "stop and disable its service"))?;
    }
    let mut leavers = nodes::resolve_all(all, "node", names)?;
    if let Some(down) = leavers.iter().find(|node| !node.is_up()) {
        let message = format!(
            "{0} is down, so it cannot stream its data: start it (see `quorate node show {0}`), \
             or use `quorate remove-node`",
            down.address
        );
        return Err(Failure::new("refused", message));
    }
    put_running_first(&mut leavers);
    Ok(leavers)
}

/// A decommission that has begun holds all others, so it has to finish first.
fn put_running_first(leavers: &mut [&NodeFacts]) {
    if let Some(index) = leavers.iter().position(|node| node.state.0 == "UL") {
        leavers[..=index].rotate_right(1);
    }
}

/// The stages that need the ring.
#[derive(Clone, Copy, PartialEq, Eq, Stages)]
enum ShrinkStage {
    Preview,
    Check,
    Seeds,
    Cleanup,
    Leave,
    Stop,
}

/// Runs one node's part of a stage.
///
/// # Errors
/// The step that failed, and the state in which it leaves the node.
pub fn run<H: MembershipHost + Shell + Machines + Cql + CqlChange>(
    node: &Node<H>,
    args: &Args,
) -> Result<Outcome, Failure> {
    let (options, stage) = (ShrinkOptions::read(args)?, node.context().stage.as_str());
    if let machines::FIND | machines::DELETE = stage {
        return machines::run(node);
    }
    let all = node.host().topology()?.nodes;
    let mut leavers = nodes::resolve_all(&all, "node", &options.node)?;
    put_running_first(&mut leavers);
    match node.stage()? {
        ShrinkStage::Stop => departure::stop(node, args, &all, &leavers),
        ShrinkStage::Cleanup => departure::clean_receiver(node, &leavers),
        ShrinkStage::Leave => {
            if node.context().attempt > 1 && !args.flag("no-cleanup")? {
                departure::check_retry(node)?;
            }
            disk::check_receivers(node, args, &all, node.facts(), options.disk_margin)?;
            let left = departure::leave_with_cql(node, &all, &leavers)?;
            departure::check_announcement(node, args).map(|()| left)
        }
        ShrinkStage::Seeds => seeds::run_removal(node, args, &all, &leavers),
        ShrinkStage::Preview | ShrinkStage::Check if nodes::contains(&leavers, node.facts()) => {
            check::disk(node, args, &leavers, options.disk_margin)?;
            // This may flush a system table, which a dry run must not do.
            if node.stage() == Ok(ShrinkStage::Check) {
                departure::check_transfers(node)?;
            }
            departure::check_leaver(node, args, &all, &leavers)
        }
        ShrinkStage::Preview | ShrinkStage::Check => {
            if cleanup::departure_stage(args, &all, &leavers)?.is_some() {
                departure::check_receiver(node)?;
            }
            check::disk(node, args, &leavers, options.disk_margin)
        }
    }
}
