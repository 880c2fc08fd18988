//! The manifest and the stages of `advise`.
use crate::{
    node_checks::{self, NodeResult},
    report, ring_rules,
    rule::Rule,
    schema_rules,
    verdicts::Verdicts,
    waivers::Waivers,
};
use quorate_lifecycle::Paths;
use quorate_sdk::{
    AfterFailure, Args, Argument, ArgumentKind, ArgumentRole, CommandHelp, CommandRole, Cql,
    Failure, HelpGroup, Host, Impact, Manifest, Node, NodeValue, Outcome, PeerFiles, PeerScript,
    Permission, PlanContext, PlanDocument, Results, Select, Stage, argument,
};

const READ: &str = "read";
const REPAIR_INTERVAL: &str = "repair-interval";
const HOUR_MS: u64 = 3_600_000;

/// Returns the manifest of `advise`.
pub fn manifest() -> Manifest {
    let waive = argument("waive", ArgumentKind::Text, "Accept this rule's faults, or one of them");
    let interval = "Time between two repairs of a table, for the rule gc-grace";
    let interval = argument(REPAIR_INTERVAL, ArgumentKind::Duration, interval);
    let summary = "Find faults that can cost data or service, and say how to fix them";
    let examples = ["-c prod", "-c prod --waive swap --waive few-replicas:cache"];
    Manifest {
        arguments: vec![
            Argument {
                repeated: true,
                value_name: Some("ID[:SUBJECT]".into()),
                ..waive.with_role(ArgumentRole::Identifier)
            },
            Argument { default: Some("7d".into()), ..interval },
            Paths::argument(),
        ],
        dc_parallel: true,
        optional_cql: true,
        permissions: vec![Permission::DefaultLogin],
        report: true,
        help: CommandHelp::new(HelpGroup::Measure, 64, &examples),
        no_canary: Some("it changes nothing".into()),
        roles: Some(vec![CommandRole::OnlyReads]),
        ..quorate_sdk::manifest("advise", env!("CARGO_PKG_VERSION"), summary, Impact::None)
    }
}

/// Plans to check all nodes, and then the cluster. A failed node does not hold that back.
///
/// # Errors
/// The arguments are invalid.
pub fn plan(context: &PlanContext) -> Result<PlanDocument, Failure> {
    let args = Args::new(context.arguments.clone());
    Paths::check(&args)?;
    Waivers::parse(&args)?;
    repair_interval_ms(&args)?;
    let read = Stage::at_once(READ, "Check each node's settings, machine and tables");
    let select = Select { done_of: Some(READ.into()), ..Select::default() };
    let advise = Stage::at_once("advise", "Check the schema and the ring, and report");
    let advise = Stage { select, once: true, ..advise };
    Ok(PlanDocument { stages: vec![Stage { after_failure: AfterFailure::GoOn, ..read }, advise] })
}

fn repair_interval_ms(args: &Args) -> Result<u64, Failure> {
    args.duration_ms(REPAIR_INTERVAL)?.filter(|ms| *ms >= HOUR_MS).ok_or_else(|| {
        let why = "--repair-interval must be at least 1h; give a unit, as in 14d";
        Failure::usage(why).for_argument(REPAIR_INTERVAL)
    })
}

/// Runs one stage on one node.
///
/// # Errors
/// The node cannot be reached, or its `cassandra.yaml` cannot be read.
pub fn run<H: Host + PeerScript + PeerFiles + Cql + Results>(
    node: &Node<H>,
    args: &Args,
) -> Result<Outcome, Failure> {
    let waivers = Waivers::parse(args)?;
    if node.context().stage == READ {
        node.set_value(&node_checks::check(node, args, &waivers)?)?;
        return Ok(Outcome::done("checked the node"));
    }
    let mut values = node.values::<NodeResult>(READ)?;
    let mut results = Vec::from_iter(values.iter_mut().filter_map(|it| it.value.as_mut()));
    let (ring, mut cluster) = (node.host().topology()?.nodes, Verdicts::default());
    let logins = results.iter().filter_map(|result| result.logins).max();
    schema_rules::check(node.host(), &ring, logins, repair_interval_ms(args)?, &mut cluster);
    ring_rules::check_versions(&ring, &mut cluster);
    ring_rules::check_seeds(&ring, &mut results);
    ring_rules::check_clocks(&mut results);

    let mut unread = Verdicts::default();
    unread.skip(&Vec::from_iter(Rule::of_nodes()), "the node was not read");
    let nodes = values.iter().map(|NodeValue { node, value, .. }| {
        (Some(node.as_str()), value.as_ref().map_or(&unread, |result| &result.verdicts))
    });
    let sources = Vec::from_iter(nodes.chain([(None, &cluster)]));
    let count = report::print(node, &sources, &waivers, ring.len())?;
    Ok(Outcome::done(format!("faults found: {count}")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_sdk::testing::args;

    #[test]
    fn interval_without_its_unit_is_refused() {
        let interval = |ms: u64| repair_interval_ms(&args([(REPAIR_INTERVAL, ms.into())]));
        assert!(interval(14_000).unwrap_err().message.contains("14d"));
        assert_eq!(interval(HOUR_MS).unwrap(), HOUR_MS);
    }
}
