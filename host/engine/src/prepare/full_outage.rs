//! Finds a plan that may stop all replicas of a token range together.
use quorate_ring::{NodeId, Topology};
use quorate_schedule::{Guard, Impact, Policy};
use std::collections::BTreeSet;

/// Describes the outage that a job may cause because its quorum check is off.
pub(crate) fn describe(
    topology: &Topology,
    guard: &Guard,
    policy: &Policy,
    targets: &BTreeSet<NodeId>,
) -> Option<String> {
    let of_pass = |nodes: &BTreeSet<NodeId>, own_limit: Option<u32>| {
        let limit = policy.max_concurrency.into_iter().chain(own_limit).min();
        let limit = limit.map_or(usize::MAX, |limit| limit as usize);
        let keyspace = guard.find_full_outage(topology, nodes, limit)?;
        let is_whole = topology.ids().all(|id| nodes.contains(&id))
            && limit >= nodes.len()
            && (policy.dc_parallel || topology.data_centers().len() == 1);
        Some(match is_whole {
            true => {
                "--strategy all runs on all nodes at once, so the whole cluster may be down".into()
            }
            false => format!(
                "--strategy all runs on all replicas of a range at once, so keyspace {keyspace} \
                 may be down"
            ),
        })
    };
    if policy.stages.is_empty() {
        let is_risky = policy.unguarded && policy.impact == Impact::Down;
        return if is_risky { of_pass(targets, None) } else { None };
    }
    if !policy.stages.iter().any(|stage| stage.unguarded) {
        return None;
    }
    let stages = policy.stages.iter().zip(policy.predict_stage_nodes(topology, targets));
    stages
        .filter(|(stage, _)| stage.unguarded && stage.impact == Impact::Down)
        .find_map(|(stage, nodes)| of_pass(&nodes, stage.planned.max_concurrency))
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_fixtures::ClusterFixture;

    fn outage(targets: usize, change: impl Fn(&mut Policy)) -> Option<String> {
        let topology = ClusterFixture::new("dc1 r1 4").keyspace("shop", "dc1=3").topology();
        let mut policy = Policy { unguarded: true, ..Policy::default() };
        change(&mut policy);
        let targets = topology.ids().take(targets).collect();
        describe(&topology, &Guard::new(&topology, &policy), &policy, &targets)
    }

    #[test]
    fn outage_needs_all_replicas_down_together() {
        assert!(outage(4, |_| ()).unwrap().contains("the whole cluster"));
        let limited = |limit| outage(4, |policy| policy.max_concurrency = Some(limit));
        assert!(limited(3).unwrap().contains("keyspace shop"));
        assert_eq!(limited(2), None);
        assert_eq!(outage(2, |_| ()), None);
        assert_eq!(outage(4, |policy| policy.unguarded = false), None);
        assert_eq!(outage(4, |policy| policy.impact = Impact::Load), None);
    }
}
