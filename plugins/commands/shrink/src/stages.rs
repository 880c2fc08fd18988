//! The manifest and the plan.
use crate::{check, leave, stop, wipe::Wipe};
use quorate_lifecycle::Paths;
use quorate_membership::{MembershipHost, flags, nodes, seeds, text};
use quorate_sdk::{
    Args, Arguments, ChangeKind, Failure, Impact, Manifest, Node, NodeFacts, NodeFactsExt, Outcome,
    PlanContext, PlanDocument, Shell, Stage,
};
use quorate_service::Service;

#[derive(Arguments)]
struct ShrinkOptions {
    /// Node to decommission (address or host id).
    node: Vec<String>,
    /// Afterwards, move the node's data aside; nothing is deleted.
    wipe: bool,
    /// Free space that other nodes need, in percent of the leaving load.
    #[argument(default = "100")]
    disk_margin: u32,
}

/// Returns the manifest of `shrink`.
pub fn manifest() -> Manifest {
    let mut arguments = ShrinkOptions::describe();
    arguments.iter_mut().for_each(|argument| argument.required |= argument.name == "node");
    arguments.extend([flags::allow_rack_change(), flags::keep_seeds(), flags::stall_after()]);
    arguments.extend([Service::argument(), Paths::argument()]);
    let summary = "Decommission live nodes";
    Manifest {
        arguments,
        dc_parallel: true,
        lighter_stages: ["check", "seeds", "stop"].map(Into::into).into(),
        programs: vec!["service".into(), "systemctl".into()],
        ..quorate_sdk::manifest("shrink", env!("CARGO_PKG_VERSION"), summary, Impact::Load)
    }
}

/// Plans the stages `check`, `seeds`, `leave` and `stop`.
///
/// # Errors
/// The arguments are invalid, or a node is down.
pub fn plan(context: &PlanContext) -> Result<PlanDocument, Failure> {
    let args = Args::new(context.arguments.clone());
    let options = ShrinkOptions::read(&args)?;
    Service::read(&args)?;
    Paths::check(&args)?;
    nodes::require_all_targets(context)?;
    if options.wipe && args.flag("keep-seeds")? {
        return Err(Failure::usage(
            "--wipe cannot be used with --keep-seeds: a wiped node that is its own seed would join \
             without data at its next start",
        ));
    }
    let leavers = leavers(&context.nodes, &options.node)?;
    let is_checked = |node: &&NodeFacts| match options.disk_margin {
        0 => nodes::contains(&leavers, node),
        _ => leavers.iter().any(|leaver| leaver.data_center == node.data_center),
    };
    let check = Stage {
        select: nodes::select(context.nodes.iter().filter(is_checked)),
        if_stopped: Some("Nothing was changed.".into()),
        ..Stage::at_once("check", "Check free disk space, running repairs and the service")
    };
    let leave = Stage {
        select: nodes::select(leavers.iter().copied()),
        change: Some(flags::ring_change(ChangeKind::Leave, context)?),
        no_way_back: Some(format!(
            "after leaving the ring, {} can only join again without any data",
            text::addresses(&leavers)
        )),
        if_stopped: Some(
            "A decommission goes on in Cassandra. To undo it while the node is UL, restart its \
             Cassandra and run `quorate cleanup`. A node that has left still runs: stop and \
             disable its service. To add it again, empty it and run `quorate grow`."
                .into(),
        ),
        ..Stage::new("leave", "Run nodetool decommission, and wait until other nodes show LEFT")
    };
    let wipe = if options.wipe { ", and move the data aside" } else { "" };
    let stop = Stage {
        select: leave.select.clone(),
        if_stopped: Some(
            "The nodes have left the ring, but may still run: stop and disable their service. To \
             add one again, empty it and run `quorate grow`."
                .into(),
        ),
        ..Stage::at_once("stop", &format!("Stop and disable the service{wipe}"))
    };
    let seeds = seeds::removal_stage(&args, &context.nodes, &leavers)?;
    Ok(PlanDocument { stages: [check].into_iter().chain(seeds).chain([leave, stop]).collect() })
}

/// Finds the nodes of `--node`. Returns none if the ring has not been read yet.
fn leavers<'a>(all: &'a [NodeFacts], names: &[String]) -> Result<Vec<&'a NodeFacts>, Failure> {
    if names.is_empty() {
        return Err(Failure::usage("--node is missing"));
    }
    if all.is_empty() {
        return Ok(Vec::new());
    }
    let mut leavers = nodes::resolve_all(all, "node", names)?;
    if let Some(down) = leavers.iter().find(|node| !node.is_up()) {
        let message = format!(
            "{} is down, so it cannot stream its data: start it, or use `quorate remove-node`",
            down.address
        );
        return Err(Failure::new("refused", message));
    }
    // A decommission that has begun holds all others, so it has to finish first.
    if let Some(index) = leavers.iter().position(|node| node.state.0 == "UL") {
        leavers[..=index].rotate_right(1);
    }
    Ok(leavers)
}

/// Runs one node's part of a stage.
///
/// # Errors
/// The step that failed, and the state in which it leaves the node.
pub fn run<H: MembershipHost + Shell>(node: &Node<H>, args: &Args) -> Result<Outcome, Failure> {
    let (options, stage) = (ShrinkOptions::read(args)?, node.context().stage.as_str());
    let all = node.host().topology()?.nodes;
    let leavers = nodes::resolve_all(&all, "node", &options.node)?;
    let wipe = || options.wipe.then(|| Wipe::prepare(node, args, &all, &leavers)).transpose();
    match stage {
        "stop" => stop::run(node, args, wipe()?),
        "leave" => {
            let mut observers = nodes::observers(&all, node.facts());
            observers.retain(|observer| !nodes::contains(&leavers, observer));
            leave::check_start(node)?;
            leave::run(node, &observers)
        }
        "seeds" => seeds::run_removal(node, args, &all, &leavers),
        _ if nodes::contains(&leavers, node.facts()) => {
            wipe().and_then(|_| check::leaver(node, args))
        }
        _ => check::disk(node, args, &leavers, options.disk_margin),
    }
}
