//! The strategy `biggest-rack-first`.
use quorate_sdk::{
    Args, ArgumentKind, Failure, Group, Proposal, StrategyManifest, StrategyView, argument,
};
use std::{cmp::Reverse, collections::BTreeMap};

quorate_sdk::export_strategy!(manifest: manifest, propose: propose);

/// Describes the strategy and its arguments.
pub fn manifest() -> StrategyManifest {
    let help = "Maximum nodes per rack that are unavailable at once";
    let mut at_most = argument("at-most", ArgumentKind::Integer, help);
    at_most.default = Some("1".into());
    let summary = "One rack at a time, largest rack first";
    StrategyManifest {
        arguments: vec![at_most],
        ..quorate_sdk::strategy_manifest("biggest-rack-first", "0.1.0", summary)
    }
}

#[derive(Default)]
struct Rack {
    begun: bool,
    waiting: Vec<u32>,
}

/// Splits the job's targets into groups, which run one after the other.
pub fn propose(view: &StrategyView, args: &Args) -> Result<Proposal, Failure> {
    let at_most = args.integer("at-most")?.and_then(|most| u32::try_from(most).ok()).unwrap_or(0);
    if at_most < 1 {
        return Err(Failure::usage("--at-most must be at least 1"));
    }
    let mut racks: BTreeMap<(&str, &str), Rack> = BTreeMap::new();
    for node in &view.nodes {
        let rack = racks.entry((&node.data_center, &node.rack)).or_default();
        match node.is_waiting() {
            true => rack.waiting.push(node.id),
            false => rack.begun = true,
        }
    }
    let mut racks: Vec<Rack> = racks.into_values().collect();
    // The topology can change during a job: finish the current rack first.
    racks.sort_by_key(|rack| (!rack.begun, Reverse(rack.waiting.len())));
    let groups = racks.into_iter().filter(|rack| !rack.waiting.is_empty()).map(|rack| Group {
        nodes: rack.waiting,
        max_out: Some(at_most),
        pause_after: false,
    });
    Ok(Proposal { groups: groups.collect() })
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_sdk::testing::{args, target, view};

    #[test]
    fn the_rack_with_the_most_waiting_nodes_is_first() {
        let nodes = [target(0, "dc1", "r1"), target(1, "dc1", "r2"), target(2, "dc1", "r2")];
        let proposal = propose(&view(nodes), &args([("at-most", 2.into())])).unwrap();
        let groups: Vec<_> = proposal.groups.into_iter().map(|group| group.nodes).collect();
        assert_eq!(groups, [vec![1, 2], vec![0]]);
    }

    #[test]
    fn none_at_a_time_is_refused() {
        assert!(propose(&view([]), &args([("at-most", 0.into())])).is_err());
    }
}
