//! The rule `seeds-drift`. It reports only what the command `seeds` would change.
use super::{commands::HealCommand, finding::Diagnosis};
use quorate_contract::ArgumentRole;
use quorate_ring::NodeStatus;
use quorate_schedule::{ClusterEvidence, MemberEvidence, SeedEntry};
use quorate_spec::ClusterSpec;
use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
};

/// The number of seeds in a data center from which `seeds` adds none for a rack.
const ENOUGH_PER_DATA_CENTER: usize = 3;

/// The maximum number of sentences of evidence.
const MAX_FACTS: usize = 10;

fn is_up(member: &&MemberEvidence) -> bool {
    member.statuses.iter().all(|status| *status == Some(NodeStatus::UP_NORMAL))
}

/// Returns the faults of one list, each as the end of a sentence. With `wants_racks`, every rack
/// needs a seed.
fn faults(list: &[SeedEntry], members: &[MemberEvidence], wants_racks: bool) -> BTreeSet<String> {
    let named = BTreeSet::from_iter(list.iter().flat_map(|entry| &entry.addresses));
    let seeds = Vec::from_iter(members.iter().filter(|member| named.contains(&member.address)));
    // DNS may fail for a moment, so `seeds` keeps a name that means no node.
    let is_stale = |entry: &&SeedEntry| {
        entry.host.parse::<IpAddr>().is_ok()
            && !seeds.iter().any(|seed| entry.addresses.contains(&seed.address))
    };
    let stale = list.iter().filter(is_stale);
    let mut faults =
        BTreeSet::from_iter(stale.map(|it| format!("has {}, which is not in the ring", it.host)));
    for MemberEvidence { data_center, rack, .. } in members.iter().filter(is_up) {
        let local = || seeds.iter().copied().filter(|seed| seed.data_center == *data_center);
        if !local().any(|seed| is_up(&seed)) {
            faults.insert(format!("has no live seed in {data_center}"));
        } else if wants_racks
            && local().count() < ENOUGH_PER_DATA_CENTER
            && local().all(|seed| seed.rack != *rack)
        {
            faults.insert(format!("has no seed in {data_center}/{rack}"));
        }
    }
    faults
}

/// Returns the diagnosis if a member's seed list does not fit the ring, or cannot be read.
pub(super) fn seeds_drift(
    evidence: &ClusterEvidence,
    cluster: &ClusterSpec,
    command: &HealCommand,
) -> Option<Diagnosis> {
    let wants_racks = !command.has_saved(ArgumentRole::ChoosesSeeds, cluster);
    let (mut nodes_by_fault, mut unreadable) = (BTreeMap::<_, Vec<_>>::new(), None);
    for (node, list) in evidence.seed_lists.as_ref()? {
        match list {
            Ok(list) => faults(list, &evidence.members, wants_racks)
                .into_iter()
                .for_each(|fault| nodes_by_fault.entry(fault).or_default().push(node)),
            Err(why) => unreadable = Some(format!("cannot read the seed list of {node}: {why}")),
        }
    }
    let sentence = |(fault, nodes): (String, Vec<&String>)| match nodes.len() {
        1 => format!("the seed list of {} {fault}", nodes[0]),
        count => format!("the seed list of {} {fault} ({count} nodes in all)", nodes[0]),
    };
    let evidence = Vec::from_iter(nodes_by_fault.into_iter().take(MAX_FACTS).map(sentence));
    let mut diagnosis = Diagnosis { evidence, ..Diagnosis::default() };
    if !diagnosis.evidence.is_empty() {
        diagnosis.request = command.request(&[], &mut diagnosis);
    }
    unreadable.into_iter().for_each(|text| diagnosis.doubt(text));
    (diagnosis != Diagnosis::default()).then_some(diagnosis)
}
