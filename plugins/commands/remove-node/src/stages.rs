//! The manifest and the plan.
use crate::{check, remove};
use quorate_departure::dead_cleanup;
use quorate_lifecycle::Paths;
use quorate_membership::{MembershipHost, cleanup, disk, flags, nodes, seeds, start_block, text};
use quorate_repair::embedded::{self, SegmentHost};
use quorate_sdk::{
    AfterFailure, Args, Arguments, ChangeKind, CommandHelp, Failure, HelpGroup, Impact, Manifest,
    Node, NodeFacts, NodeFactsExt, Outcome, Permission, PlanContext, PlanDocument, ResultNote,
    RingChange, Stage, Stages,
};

#[derive(Arguments)]
struct RemoveOptions {
    /// Dead node to remove (address or host id).
    #[argument(role = Identifier, value_name = "NODE")]
    node: String,
    /// Do not repair afterwards; reads may miss rows until you do.
    no_repair: bool,
    /// Free space that other nodes need, in percent of the leaving load.
    #[argument(default = "100")]
    disk_margin: u32,
}

/// Returns the manifest of `remove-node`.
pub fn manifest() -> Manifest {
    let mut arguments = RemoveOptions::describe();
    arguments.push(cleanup::departure_flag());
    arguments.extend([flags::also_dead(), flags::accept_loss(), flags::allow_rack_change()]);
    arguments.push(flags::accept_fewer_replicas());
    arguments.extend([flags::assume_stopped(), flags::keep_seeds(), flags::stall_after()]);
    arguments.push(Paths::argument());
    arguments.extend(embedded::basic_arguments());
    let summary = "Remove a dead node and restore its replicas";
    Manifest {
        arguments,
        dc_parallel: true,
        dry_run_stages: vec!["check".into()],
        lighter_stages: ["check", cleanup::STAGE, "seeds", start_block::STAGE, "repair"]
            .map(Into::into)
            .into(),
        permissions: vec![Permission::ChangeRing, Permission::ReportRepairs],
        help: help(),
        roles: Some(Vec::new()),
        ..quorate_sdk::manifest("remove-node", env!("CARGO_PKG_VERSION"), summary, Impact::Load)
    }
}

fn help() -> CommandHelp {
    let labels = [("node", "Dead node")];
    let examples =
        ["-c prod --node 10.0.0.4 --dry-run", "-c prod --node 10.0.0.4 --yes-through remove"];
    CommandHelp::new(HelpGroup::Clusters, 50, &examples).with_labels(&labels)
}

/// Plans the stages `check`, `seeds`, `cleanup`, `block-old`, `remove` and `repair`.
///
/// # Errors
/// The arguments are invalid, or the node is up.
pub fn plan(context: &PlanContext) -> Result<PlanDocument, Failure> {
    let (args, all) = (Args::new(context.arguments.clone()), &context.nodes);
    let options = RemoveOptions::read(&args)?;
    Paths::check(&args)?;
    embedded::check_plan(context)?;
    nodes::require_all_targets(context)?;
    if !options.no_repair && !args.texts("also-dead")?.is_empty() {
        return Err(Failure::usage(
            "--also-dead needs --no-repair, because a repair needs all replicas: repair when the \
             last dead node is gone",
        )
        .for_argument("also-dead"));
    }
    let dead = (!all.is_empty()).then(|| dead_node(all, &options.node)).transpose()?;
    let coordinator = dead.map_or(nodes::select([]), |dead| nodes::coordinator(all, dead));
    let mut stages = vec![Stage {
        select: dead.map_or(nodes::select([]), |dead| check::select(all, dead)),
        if_stopped: Some("Nothing was changed.".into()),
        ..Stage::at_once("check", "Check free disk space, and that the node is really dead")
    }];
    stages.extend(seeds::removal_stage(&args, all, dead.as_slice())?);
    let block = Stage {
        no_way_back: Some(format!(
            "the removal follows at once. {} must never start with its old data again, and writes \
             that only it has are lost",
            text::addresses(dead.as_slice())
        )),
        ..start_block::stage(dead)
    };
    let cleanup = cleanup::departure_stage(&args, all, dead.as_slice())?;
    stages.extend(cleanup::with_one_consent(cleanup, block, dead_cleanup::KEEP_COPIES));
    stages.push(Stage {
        select: coordinator,
        notes: Vec::from_iter(
            options.no_repair.then(|| ResultNote::next_step("run `quorate repair`")),
        ),
        accept_fewer_replicas: flags::fewer_replicas(&args)?,
        change: Some(RingChange {
            dead: dead.map(|dead| dead.key.clone()),
            ..flags::ring_change(ChangeKind::Remove, context)?
        }),
        if_stopped: Some(
            "A removal goes on in Cassandra, and cannot be undone. While the node is DL, `quorate \
             remove-node` follows or restarts the removal. Once it is gone, run `quorate repair`."
                .into(),
        ),
        ..Stage::new(
            "remove",
            "Run nodetool removenode; the other replicas stream the data. Until a repair has \
             ended, even QUORUM reads may miss writes",
        )
    });
    // Each range comes from one replica, and Cassandra completes a removal even if streams fail.
    stages.extend((!options.no_repair).then(|| Stage {
        select: nodes::select(all.iter().filter(|node| nodes::is_normal(node))),
        refresh: true,
        claims: true,
        after_failure: AfterFailure::GoOn,
        if_stopped: Some(
            "The node is removed. Reads may miss rows until `quorate repair` has run.".into(),
        ),
        ..Stage::at_once("repair", "Repair each node's primary ranges, one segment per replica")
    }));
    Ok(PlanDocument { stages })
}

fn dead_node<'a>(all: &'a [NodeFacts], name: &str) -> Result<&'a NodeFacts, Failure> {
    let node = nodes::resolve(all, "node", name)
        .map_err(|failure| nodes::if_already_gone(failure, "run `quorate repair`"))?;
    if node.is_up() {
        let message = format!("{} is up: use `quorate shrink` to remove a live node", node.address);
        return Err(Failure::new("refused", message));
    }
    remove::host_id(node)?;
    Ok(node)
}

/// The stages before the repair, which need the dead node.
#[derive(Clone, Copy, PartialEq, Eq, Stages)]
enum RemoveStage {
    Check,
    Seeds,
    Cleanup,
    BlockOld,
    Remove,
}

/// Runs one node's part of a stage.
///
/// # Errors
/// The step that failed, and what to do next.
pub fn run<H: MembershipHost + SegmentHost>(
    node: &Node<H>,
    args: &Args,
) -> Result<Outcome, Failure> {
    let (options, stage) = (RemoveOptions::read(args)?, node.context().stage.as_str());
    if stage == "repair" {
        return embedded::all_primary_ranges(node);
    }
    let all = node.host().topology()?.nodes;
    let dead = nodes::resolve(&all, "node", &options.node)?;
    match node.stage()? {
        RemoveStage::Cleanup => dead_cleanup::clean(node, args),
        RemoveStage::Seeds => seeds::run_removal(node, args, &all, &[dead]),
        RemoveStage::BlockOld => start_block::block_dead(node, args),
        RemoveStage::Remove => {
            disk::check_receivers(node, args, &all, dead, options.disk_margin)?;
            remove::run(node, args, &all, dead)?;
            let todo = if options.no_repair { "; now run `quorate repair`" } else { "" };
            Ok(Outcome::done(format!("removed {}{todo}", dead.address)))
        }
        RemoveStage::Check => check::run(node, args, &all, dead, options.disk_margin),
    }
}
