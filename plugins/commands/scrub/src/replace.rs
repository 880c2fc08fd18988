//! The mode `replace`: moves all data of a node aside, and streams it again from the other
//! replicas.
use quorate_bootstrap::{
    BootstrapHost, Installation, Join, JoinKind, keep_out_on_retry, temporary_seed,
};
use quorate_lifecycle::Paths;
use quorate_membership::{flags, nodes};
use quorate_repair::embedded::{NodeRepair, SegmentHost};
use quorate_sdk::{Args, ChangeKind, Failure, Node, Outcome, PlanContext, Stage};

pub(crate) fn stages(context: &PlanContext, name: &str) -> Result<Vec<Stage>, Failure> {
    nodes::require_all_targets(context)?;
    let all = &context.nodes;
    let target = (!all.is_empty()).then(|| nodes::resolve(all, "node", name)).transpose()?;
    let select = nodes::select(target);
    let check = Stage {
        select: select.clone(),
        if_stopped: Some("nothing has changed".into()),
        ..Stage::at_once("check", "Check the service, the configuration and the disk space")
    };
    let replace = Stage {
        select,
        change: Some(flags::ring_change(ChangeKind::Replace, context)?),
        // Each hint is a write that a source of the streams may lack. The node's own would be lost.
        gates: vec!["hints<1".into(), "no-repair".into()],
        risks_data: true,
        without_clients: true,
        all_ranges: true,
        no_way_back: Some(
            "writes to any table that reached no other replica are lost, and even QUORUM reads \
             may miss rows until the node is repaired: it accepts no clients, but other \
             nodes read from it"
                .into(),
        ),
        if_stopped: Some(
            "the node may be stopped, streaming or not yet repaired, and its old data is kept; \
             `quorate continue JOB --retry-failed` finishes the work"
                .into(),
        ),
        ..Stage::new("replace", "Drain, stop, move all data aside, stream it again, repair")
    };
    let [before, after] = temporary_seed::stages(all, target);
    Ok(vec![check, before, replace, after])
}

pub(crate) fn run(
    node: &Node<impl BootstrapHost + SegmentHost>,
    args: &Args,
    name: &str,
) -> Result<Outcome, Failure> {
    let nodes = node.host().topology()?.nodes;
    if node.context().stage.starts_with("seeds") {
        return temporary_seed::run(node, args, &nodes, nodes::resolve(&nodes, "node", name)?);
    }
    let join = Paths::find(node, args)
        .and_then(|paths| Installation::read(node, paths))
        .and_then(|own| Join::open(node, args, &nodes, JoinKind::Rebuild, own));
    if node.context().stage == "check" {
        join?.check_rebuild()?;
        return Ok(Outcome::done("found no problem"));
    }
    let mut join = join.map_err(|failure| keep_out_on_retry(node, failure))?;
    let result = join.run_closed().and_then(|()| {
        let members = node.host().topology()?.nodes;
        let repaired = NodeRepair::new(node, "joined").among_live(&members).all_keyspaces()?;
        join.open_to_clients(&members).map(|()| repaired)
    });
    let repaired = result.map_err(|failure| join.keep_out(failure))?;
    Ok(Outcome::done(format!("replaced and {repaired}; the old data is in {}", join.moved_data())))
}
