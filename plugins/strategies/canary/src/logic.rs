//! Groups nodes for the strategy `canary`.
use quorate_sdk::{
    Args, ArgumentKind, Failure, Group, Proposal, StrategyManifest, StrategyNode, StrategyView,
    argument,
};

/// Returns the manifest of `canary`.
pub fn manifest() -> StrategyManifest {
    StrategyManifest {
        arguments: vec![
            argument(
                "first",
                ArgumentKind::Text,
                "Node to use as the canary (default: the first node)",
            ),
            argument("pause", ArgumentKind::Flag, "Wait for `quorate continue` after the canary"),
        ],
        ..quorate_sdk::strategy_manifest(
            "canary",
            env!("CARGO_PKG_VERSION"),
            "Run on one node, then its rack, then all other nodes",
        )
    }
}

/// Proposes three groups of waiting nodes: the canary, the rest of its rack, and all others. Once
/// the canary has run, no second one is chosen: the first group and its pause are left out.
///
/// # Errors
/// `first` is not a target of the job, or an argument has the wrong type.
pub fn propose(view: &StrategyView, args: &Args) -> Result<Proposal, Failure> {
    let pause_after = args.flag("pause")?;
    let canary = match args.text("first")? {
        Some(key) => Some(find_by_key(view, key)?),
        None => default_canary(view),
    };
    let Some(canary) = canary else { return Ok(Proposal::default()) };
    let mut groups =
        [Group { pause_after, ..Group::default() }, Group::default(), Group::default()];
    for node in view.nodes.iter().filter(|node| node.is_waiting()) {
        let rack = node.data_center == canary.data_center && node.rack == canary.rack;
        let index = match (node.id == canary.id, rack) {
            (true, _) => 0,
            (false, true) => 1,
            (false, false) => 2,
        };
        groups[index].nodes.push(node.id);
    }
    let groups = groups.into_iter().filter(|group| !group.nodes.is_empty()).collect();
    Ok(Proposal { groups })
}

fn find_by_key<'a>(view: &'a StrategyView, key: &str) -> Result<&'a StrategyNode, Failure> {
    view.nodes
        .iter()
        .find(|node| node.key == key)
        .ok_or_else(|| Failure::usage(format!("--first {key}: the job has no such target")))
}

/// Returns the first node that has started or is done: it is the canary of an earlier call, because
/// views keep their order. Otherwise returns the first waiting node. A skipped or failed node
/// proves nothing, so it is not a canary.
fn default_canary(view: &StrategyView) -> Option<&StrategyNode> {
    let has_started =
        |node: &&StrategyNode| matches!(node.phase.as_str(), "running" | "confirming" | "done");
    let nodes = || view.nodes.iter();
    nodes().find(has_started).or_else(|| nodes().find(|node| node.is_waiting()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_sdk::testing::{args, target, view};
    use serde_json::json;

    /// Two racks in each of two data centers, whose racks have the same names.
    fn nodes() -> Vec<StrategyNode> {
        let racks = [("dc1", "r1"), ("dc1", "r2"), ("dc2", "r1"), ("dc1", "r1"), ("dc2", "r1")];
        (0..).zip(racks).map(|(id, (dc, rack))| target(id, dc, rack)).collect()
    }

    fn view_with_phases(phases: &[(usize, &str)]) -> StrategyView {
        let mut nodes = nodes();
        for (index, phase) in phases {
            nodes[*index].phase = (*phase).into();
        }
        view(nodes)
    }

    fn groups(view: &StrategyView, args: &Args) -> Vec<(Vec<u32>, bool)> {
        let groups = propose(view, args).unwrap().groups.into_iter();
        groups
            .map(|group| {
                assert_eq!(group.max_out, None);
                (group.nodes, group.pause_after)
            })
            .collect()
    }

    #[test]
    fn one_node_then_its_rack_then_the_rest() {
        let expected = [(vec![0], false), (vec![3], false), (vec![1, 2, 4], false)];
        assert_eq!(groups(&view_with_phases(&[]), &args([])), expected);
    }

    #[test]
    fn the_first_node_can_be_named() {
        let given = args([("first", json!("n2"))]);
        let expected = [(vec![2], false), (vec![4], false), (vec![0, 1, 3], false)];
        assert_eq!(groups(&view_with_phases(&[]), &given), expected);
        let failure = propose(&view_with_phases(&[]), &args([("first", json!("n9"))])).unwrap_err();
        assert_eq!(failure, Failure::usage("--first n9: the job has no such target"));
    }

    #[test]
    fn pauses_only_after_the_canary() {
        let given = args([("pause", json!(true))]);
        let expected = [(vec![0], true), (vec![3], false), (vec![1, 2, 4], false)];
        assert_eq!(groups(&view_with_phases(&[]), &given), expected);
        // The job goes on after the pause.
        let expected = [(vec![3], false), (vec![1, 2, 4], false)];
        assert_eq!(groups(&view_with_phases(&[(0, "done")]), &given), expected);
    }

    #[test]
    fn started_canary_is_not_replaced() {
        for phase in ["running", "confirming", "done"] {
            let expected = [(vec![3], false), (vec![1, 2, 4], false)];
            assert_eq!(groups(&view_with_phases(&[(0, phase)]), &args([])), expected, "{phase}");
        }
        let given = args([("first", json!("n2"))]);
        let expected = [(vec![0, 1, 3], false)];
        assert_eq!(groups(&view_with_phases(&[(2, "done"), (4, "running")]), &given), expected);
    }

    #[test]
    fn skipped_or_failed_node_is_not_the_canary() {
        for phase in ["skipped", "failed"] {
            let expected = [(vec![1], false), (vec![2, 3, 4], false)];
            assert_eq!(groups(&view_with_phases(&[(0, phase)]), &args([])), expected, "{phase}");
        }
    }

    #[test]
    fn proposes_nothing_if_no_node_waits() {
        let all = [(0, "done"), (1, "failed"), (2, "skipped"), (3, "running"), (4, "confirming")];
        assert_eq!(groups(&view_with_phases(&all), &args([])), []);
        let skipped = [0, 1, 2, 3, 4].map(|index| (index, "skipped"));
        assert_eq!(groups(&view_with_phases(&skipped), &args([])), []);
        assert_eq!(groups(&view([]), &args([])), []);
    }
}
