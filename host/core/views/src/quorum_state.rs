//! Says whether the protected keyspaces can serve their level, now and after the loss of a rack.
use crate::{cluster_warnings::observed_outages, first_few};
use quorate_ring::{DataCenter, Topology};
use quorate_schedule::{Guard, OutCause, Outages};
use std::collections::BTreeSet;

/// Describes the replica sets that have lost their consistency level.
pub(crate) fn lost_levels(topology: &Topology, guard: &Guard, outages: &Outages) -> Vec<String> {
    let sets = guard.sets_below_level(topology, outages).into_iter();
    Vec::from_iter(sets.map(|set| {
        let place = set.data_center.map(|name| format!(" in {name}")).unwrap_or_default();
        let more = match set.more_keyspaces {
            0 => String::new(),
            more => format!(" and {more} more"),
        };
        format!("keyspace {}{more} cannot serve {}{place}", set.keyspace, set.level)
    }))
}

/// Says what the nodes that the ring shows as down mean for clients; `None` if no keyspace is
/// protected.
pub fn quorum_text(topology: &Topology, guard: &Guard) -> Option<String> {
    let outages = observed_outages(topology, guard);
    let slack = topology.ids().filter_map(|node| guard.slack(&outages, node)).min()?;
    Some(match (lost_levels(topology, guard, &outages).first(), slack) {
        (Some(lost), _) => format!("the quorum is lost: in some token ranges, {lost}"),
        (None, 0) => {
            "every protected keyspace has its quorum, but may lose it if one more node fails".into()
        }
        (None, _) => "every protected keyspace has its quorum, also if one more node fails".into(),
    })
}

/// Says whether a data center can lose any one of its racks, beside the nodes that are down now;
/// `None` if it has only one, if no keyspace is protected, or if a quorum is lost already.
pub(crate) fn rack_loss_text(
    topology: &Topology,
    guard: &Guard,
    dc: &DataCenter,
) -> Option<String> {
    let nodes = || topology.ids().filter(|id| topology.node(*id).data_center == *dc);
    let racks = BTreeSet::from_iter(nodes().map(|id| topology.node(id).rack.as_str()));
    let observed = observed_outages(topology, guard);
    let is_lost = !lost_levels(topology, guard, &observed).is_empty();
    if racks.len() < 2 || guard.replication_groups().is_empty() || is_lost {
        return None;
    }
    let (mut needed, mut first_loss) = (Vec::new(), None);
    for rack in racks {
        let mut outages = observed.clone();
        for id in nodes().filter(|id| topology.node(*id).rack.as_str() == rack) {
            outages.mark_out(guard, id, OutCause::Observed(None));
        }
        if let Some(lost) = lost_levels(topology, guard, &outages).into_iter().next() {
            needed.push(rack);
            first_loss.get_or_insert(lost);
        }
    }
    Some(match first_loss {
        Some(lost) => {
            format!("These racks must not fail: {}. Otherwise {lost}.", first_few(&needed))
        }
        None => "Any one whole rack may fail: every protected keyspace keeps its quorum.".into(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_fixtures::ClusterFixture;
    use quorate_schedule::Policy;

    fn rack_text(cluster: &str) -> String {
        let topology = ClusterFixture::new(cluster).keyspace("shop", "dc1=3").topology();
        let guard = Guard::new(&topology, &Policy::default());
        rack_loss_text(&topology, &guard, &topology.nodes[0].data_center).unwrap()
    }

    #[test]
    fn rack_with_two_replicas_must_not_fail() {
        assert!(rack_text("dc1 r1 2, dc1 r2 2, dc1 r3 2").starts_with("Any one whole rack"));
        assert!(rack_text("dc1 r1 2, dc1 r2 1").starts_with("These racks must not fail: r1. "));
    }
}
