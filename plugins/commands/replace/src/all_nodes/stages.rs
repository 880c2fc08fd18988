//! The plan of `--all`.
use super::pairs::{self, Pair};
use crate::join;
use quorate_bootstrap::prepare;
use quorate_membership::{flags, machines, nodes, seeds, start_block};
use quorate_sdk::{
    Args, ChangeKind, Failure, Impact, NodeFacts, NodeFactsExt, PlanContext, PlanDocument, Stage,
};

/// The host's limit for a plan.
const MAX_STAGES: usize = 1000;
/// `find-machines`, `check`, `seeds` and `seeds-again`.
const UNNUMBERED_STAGES: usize = 4;

pub(crate) fn plan(context: &PlanContext, args: &Args) -> Result<PlanDocument, Failure> {
    prepare::check_arguments(args)?;
    let old = pairs::old_nodes(&context.nodes, &context.new_hosts, args)?;
    let new = pairs::new_nodes(&context.nodes, &context.new_hosts);
    let (racks, has_machines) = (pairs::one_per_rack(&old).len(), args.flag("new-machine")?);
    let repairs_first = !args.flag("no-repair-first")?;
    let per_node = 3 + usize::from(has_machines) + usize::from(repairs_first);
    check_old_nodes(&old, racks, per_node)?;
    if has_machines && new.is_empty() && !old.is_empty() {
        return Ok(machines::request_successors(&old));
    }
    pairs::require_match(&old, &new)?;
    let listed = new.iter().filter(|_| !has_machines);
    let mut stages = Vec::from_iter(machines::find_stage(args, &old)?);
    stages.push(Stage {
        select: nodes::select(old.iter().chain(listed).copied()),
        // New hosts share a donor, on which each of them runs nodetool.
        max_concurrency: Some(4),
        if_stopped: Some("nothing has changed".into()),
        ..Stage::at_once("check", "Check the services, and any listed hosts")
    });
    stages.extend(seeds::removal_stage(args, &context.nodes, old.first().copied().as_slice())?);
    let (pairs, first_numbered) = (pairs::pair(&old, new), stages.len());
    // The argument check has no nodes, and gets the stages of one.
    let count = pairs.len().max(1);
    for number in 1..=count {
        for stage in replacement_stages(context, args, pairs.get(number - 1))? {
            stages.push(Stage { name: format!("{}-{number}", stage.name), ..stage });
        }
        // Racks take turns, so the first replacements are in different racks.
        if (number <= racks || number == count) && !args.flag("keep-seeds")? {
            stages.push(seed_stage(&context.nodes, &pairs, number));
        }
    }
    let fate = match args.flag("delete-machines")? {
        true => "Each old machine is deleted",
        false => "A replaced node must never start with its old data again",
    };
    let risk = match repairs_first {
        true => "",
        false => ". With --no-repair-first, writes that only an old node has are lost",
    };
    stages[first_numbered].no_way_back = Some(format!(
        "the job stops and replaces one node after the other ({count} in all), and does not ask \
         again. {fate}{risk}"
    ));
    Ok(PlanDocument { stages })
}

fn check_old_nodes(old: &[&NodeFacts], racks: usize, per_node: usize) -> Result<(), Failure> {
    if let Some(down) = old.iter().find(|node| !node.is_up()) {
        let message = format!(
            "{0} is down: start it (see `quorate node show {0}`), or first run \
             `quorate replace --node {0}`",
            down.address
        );
        return Err(Failure::new("refused", message));
    }
    let max_nodes = MAX_STAGES.saturating_sub(UNNUMBERED_STAGES + racks) / per_node;
    if old.len() > max_nodes {
        return Err(Failure::usage(format!(
            "--all would replace {} nodes, but the {MAX_STAGES} stages of a job allow {max_nodes}: \
             replace one part at a time with --dc, --rack or --except",
            old.len()
        ))
        .for_argument("all"));
    }
    Ok(())
}

/// Plans the stages of one pair, without their number.
fn replacement_stages(
    context: &PlanContext,
    args: &Args,
    pair: Option<&Pair<'_>>,
) -> Result<Vec<Stage>, Failure> {
    let (old, new) = pair.map(|pair| (pair.old, pair.new)).unzip();
    let address = old.map_or("the old node", |old| &old.address);
    let machine = Stage {
        name: "machine".into(),
        summary: format!("Create the machine that replaces {address}"),
        if_stopped: Some(format!(
            "{address} still serves. Its new machine may exist: continue the job, or cancel it and \
             run `quorate machines delete --job JOB`"
        )),
        ..machines::creation(nodes::select(new))
    };
    let prepare = Stage {
        select: nodes::select(new),
        refresh: true,
        if_stopped: Some(format!(
            "{address} still serves. Keep Cassandra on its new host from starting: that host may \
             be configured to replace it"
        )),
        ..Stage::at_once("prepare", &format!("Check, install and configure the host for {address}"))
    };
    // This comes last before the stop, because it does not cover later writes.
    let repair = Stage {
        select: nodes::select(old),
        refresh: true,
        claims: true,
        all_ranges: true,
        if_stopped: prepare.if_stopped.clone(),
        ..Stage::at_once("repair", &format!("Repair all ranges of {address}"))
    };
    let stop = Stage {
        select: nodes::select(old),
        impact: Some(Impact::Down),
        // Each hint is a write that a source of the streams may lack. The old node's would be lost.
        gates: vec!["hints<1".into(), "no-repair".into()],
        change: Some(flags::ring_change(ChangeKind::Stop, context)?),
        if_stopped: Some(format!(
            "{address} may be down, with all its data: continue the job soon. To keep that node \
             instead, cancel the job, remove {} from its cassandra.yaml, and enable and restart \
             its service",
            start_block::KEY
        )),
        ..Stage::new("stop", &format!("Drain, stop and disable {address}"))
    };
    let mut stages = Vec::from_iter(args.flag("new-machine")?.then_some(machine));
    stages.push(prepare);
    stages.extend((!args.flag("no-repair-first")?).then_some(repair));
    stages.extend([stop, join::stage(context, args, new, old)?]);
    Ok(stages)
}

/// Plans the update of the seed lists on all that are members after `done` replacements.
fn seed_stage(all: &[NodeFacts], pairs: &[Pair<'_>], done: usize) -> Stage {
    let outside = pairs.iter().enumerate().map(|(at, it)| if at < done { it.old } else { it.new });
    let outside = Vec::from_iter(outside);
    let name = if done < pairs.len() { format!("seeds-{done}") } else { "seeds-again".into() };
    Stage {
        select: nodes::select(all.iter().filter(|node| !nodes::contains(&outside, node))),
        refresh: true,
        if_stopped: Some("no node is being replaced; `quorate seeds` sets the seed lists".into()),
        ..Stage::at_once(&name, "Make new nodes the seeds of their racks")
    }
}
