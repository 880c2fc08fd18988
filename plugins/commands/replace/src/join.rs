//! The stage in which a host takes over a stopped node's tokens.
use quorate_bootstrap::{BootstrapHost, Join, JoinKind, keep_out_on_retry, prepare};
use quorate_membership::{flags, machines, nodes, repair};
use quorate_repair::embedded::{NodeRepair, SegmentHost};
use quorate_sdk::{
    Args, ChangeKind, Failure, Machines, Node, NodeFacts, Outcome, PlanContext, RingChange, Stage,
};

/// Each range streams from one replica, which may not be among those that acknowledged a write.
const STALE_READS: &str = "until the repair ends, even QUORUM reads may miss writes";

/// Plans the stage `join`. The nodes are `None` in the argument check.
pub(crate) fn stage(
    context: &PlanContext,
    args: &Args,
    host: Option<&NodeFacts>,
    dead: Option<&NodeFacts>,
) -> Result<Stage, Failure> {
    let change = flags::ring_change(ChangeKind::Replace, context)?;
    let is_in_place = dead.is_some() && host == dead;
    let summary = match args.flag("delete-machines")? {
        true => "Stream the old node's data, repair it, and delete the old machine",
        false if is_in_place => "Stream the old node's data, repair it, and then accept clients",
        false if args.flag("no-repair")? => "Stream the old node's data",
        false => "Stream the old node's data, and repair it",
    };
    Ok(Stage {
        select: nodes::select(host),
        change: Some(RingChange { dead: dead.map(|dead| dead.key.clone()), ..change }),
        risks_data: true,
        without_clients: is_in_place,
        all_ranges: true,
        needs_provider: args.flag("delete-machines")?,
        if_stopped: Some(
            "an unfinished join continues without quorate, but the node may miss writes until it \
             is repaired, and cassandra-env.sh keeps the replace flag; `quorate continue JOB \
             --retry-failed` finishes both"
                .into(),
        ),
        ..Stage::new("join", &format!("{summary}; {STALE_READS}"))
    })
}

/// Joins and repairs the run's node, and only then applies `--delete-machines`.
pub(crate) fn run(
    node: &Node<impl BootstrapHost + Machines + SegmentHost>,
    args: &Args,
    nodes: &[NodeFacts],
    dead: &NodeFacts,
) -> Result<Outcome, Failure> {
    let mut join = prepare::find_installation(node, args)
        .and_then(|own| Join::open(node, args, nodes, JoinKind::Replace(dead), own))
        .map_err(|failure| keep_out_on_retry(node, failure))?;
    join.run_closed().map_err(|failure| join.keep_out(failure))?;
    let mut summary = format!("replaced {}", dead.address);
    // At another address the node gets none of the old one's hints, and at the same address no
    // writes while it streams. So a short downtime does not make the repair needless.
    if args.flag("no-repair")? {
        summary += "; it may miss writes until it is repaired";
        node.note(repair::next_step(node.facts()));
    } else {
        let members = node.host().topology().map_err(|error| join.keep_out(error.into()))?.nodes;
        let repaired = NodeRepair::new(node, "joined")
            .among_live(&members)
            .all_keyspaces()
            .map_err(|failure| join.keep_out(failure))?;
        join.open_to_clients(&members).map_err(|failure| join.keep_out(failure))?;
        summary += &format!(" and {repaired}");
        if args.flag("delete-machines")? {
            let deleted = delete_machine(node, dead, repaired == repair::REPAIRED);
            let context = format!("{summary}, but cannot delete the old machine");
            summary += &format!("; {}", deleted.map_err(|failure| failure.because(context))?);
        }
    }
    if !join.moved_data().is_empty() {
        summary += &format!("; the data of the failed join is in {}", join.moved_data());
    }
    Ok(Outcome::done(summary))
}

fn delete_machine(
    node: &Node<impl BootstrapHost + Machines>,
    dead: &NodeFacts,
    is_repaired: bool,
) -> Result<String, Failure> {
    let Some(machine) = node.host().find_machine(&dead.key)? else {
        return Ok("there was no old machine to delete".into());
    };
    let machine = machines::describe(&machine);
    if !is_repaired {
        node.warn(&format!("{machine} may have the only copy of some data: delete it yourself"));
        return Ok(format!("kept {machine}"));
    }
    machines::delete(node, dead)?;
    Ok(format!("deleted {machine}"))
}
