//! The parts of a manifest and a plan that all three commands have.
use crate::factors;
use quorate_lifecycle::check_repairable;
use quorate_membership::{flags, nodes, text};
use quorate_sdk::{
    Args, Argument, ChangeKind, CommandHelp, Failure, Impact, Manifest, NodeFacts, Permission,
    PlanContext, RingChange, Select, Stage, UsageHint,
};

/// Creates a manifest. Of two arguments with one name, the first counts.
pub(crate) fn manifest(
    name: &str,
    summary: &str,
    own: Vec<Argument>,
    lighter: &[&str],
    help: CommandHelp,
) -> Manifest {
    let mut arguments: Vec<Argument> = Vec::new();
    let shared = [flags::keep_seeds(), flags::stall_after()];
    for argument in own.into_iter().chain(shared).chain(quorate_repair::embedded::arguments()) {
        if arguments.iter().all(|other| other.name != argument.name) {
            arguments.push(argument);
        }
    }
    Manifest {
        arguments,
        dc_parallel: true,
        // The stage `keyspaces` tries an ALTER.
        dry_run_stages: vec!["nodes".into()],
        lighter_stages: ["nodes", "keyspaces"].iter().chain(lighter).map(|&it| it.into()).collect(),
        programs: vec!["service".into(), "systemctl".into()],
        permissions: vec![Permission::ChangeRing, Permission::ReportRepairs],
        help,
        roles: Some(Vec::new()),
        ..quorate_sdk::manifest(name, env!("CARGO_PKG_VERSION"), summary, Impact::Load)
    }
}

/// Returns the hint for the flags with which other tools name a data center.
pub(crate) fn from_hint() -> UsageHint {
    UsageHint::new(&["--source-dc", "--datacenter", "--data-center"], "did you mean --dc?")
}

/// Returns the nodes that were in the ring before the job.
pub(crate) fn old_nodes<'a>(nodes: &'a [NodeFacts], new_hosts: &[String]) -> Vec<&'a NodeFacts> {
    nodes.iter().filter(|node| !new_hosts.contains(&node.key)).collect()
}

/// Checks what a repair of the whole cluster needs, and returns the arguments.
pub(crate) fn checked_arguments(context: &PlanContext) -> Result<Args, Failure> {
    let args = Args::new(context.arguments.clone());
    quorate_repair::embedded::check_arguments(&args)?;
    nodes::require_all_targets(context)?;
    check_repairable(&context.nodes)?;
    let mut unready = old_nodes(&context.nodes, &context.new_hosts);
    unready.retain(|node| nodes::is_member(node) && !nodes::is_normal(node));
    if !unready.is_empty() {
        let message = format!(
            "the repair needs all nodes, but these are not up and normal: {}",
            text::addresses(&unready)
        );
        return Err(Failure::new("refused", message));
    }
    Ok(args)
}

/// Refuses a flag whose value is not a data center of these nodes.
pub(crate) fn check_exists(flag: &str, center: &str, nodes: &[&NodeFacts]) -> Result<(), Failure> {
    let centers = Vec::from_iter(factors::sizes(nodes).into_keys());
    if centers.contains(&center) {
        return Ok(());
    }
    let choices = centers.join(", ");
    Err(Failure::usage(format!("there is no data center {center}; choose from: {choices}"))
        .for_argument(flag))
}

/// Plans the stages that can refuse the job. `closed` is the data center that cannot answer CQL.
pub(crate) fn checks(context: &PlanContext, closed: &str) -> [Stage; 2] {
    const UNCHANGED: &str = "Nothing was changed.";
    let old = old_nodes(&context.nodes, &context.new_hosts);
    let open = nodes::select(old.iter().copied().filter(|node| node.data_center != closed));
    let old = nodes::select(old);
    [
        each("nodes", "Check the configuration, and that no repair runs", &old, UNCHANGED),
        once("keyspaces", "Check the replication, and the right to alter it", &open, UNCHANGED),
    ]
}

/// Plans a stage without an impact, on all selected nodes at once.
pub(crate) fn each(name: &str, summary: &str, select: &Select, if_stopped: &str) -> Stage {
    Stage {
        select: select.clone(),
        if_stopped: Some(if_stopped.into()),
        without_clients: true,
        ..Stage::at_once(name, summary)
    }
}

/// Plans a stage on one node, which sees the present ring.
pub(crate) fn once(name: &str, summary: &str, select: &Select, if_stopped: &str) -> Stage {
    Stage { once: true, refresh: true, ..each(name, summary, select, if_stopped) }
}

/// Plans a repair on all nodes.
pub(crate) fn repair(name: &str, summary: &str, context: &PlanContext, if_stopped: &str) -> Stage {
    let all = nodes::select(&context.nodes);
    Stage { claims: true, refresh: true, ..each(name, summary, &all, if_stopped) }
}

/// Plans a stage with the impact `load`, and the operator's strategy.
pub(crate) fn guarded(name: &str, summary: &str, select: &Select, if_stopped: &str) -> Stage {
    Stage { impact: None, strategy: None, ..each(name, summary, select, if_stopped) }
}

pub(crate) fn change(kind: ChangeKind, context: &PlanContext) -> Result<RingChange, Failure> {
    Ok(RingChange { whole_data_center: true, ..flags::ring_change(kind, context)? })
}
