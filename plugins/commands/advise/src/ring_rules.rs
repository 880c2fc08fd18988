//! The rules that compare nodes with each other: versions, seeds and clocks.
use crate::{
    node_checks::NodeResult,
    rule::Rule,
    verdicts::{NODES, Verdicts},
};
use quorate_lifecycle::Release;
use quorate_sdk::NodeFacts;
use std::{
    collections::BTreeSet,
    net::{IpAddr, SocketAddr},
};

const MAX_CLOCK_SKEW_MS: i64 = 1000;
/// A reading that has taken longer says too little about the clock.
const MAX_CLOCK_DOUBT_MS: i64 = 30_000;

pub(crate) fn check_versions(ring: &[NodeFacts], verdicts: &mut Verdicts) {
    let releases = Vec::from_iter(ring.iter().filter_map(|node| Release::of(node).ok()));
    if releases.len() < ring.len() {
        verdicts.skip(&[Rule::MixedVersions], "the version of a node is unknown");
    }
    let lines = BTreeSet::from_iter(releases.iter().map(Release::line));
    if let Some(newest) = releases.iter().max().filter(|_| lines.len() > 1) {
        let count = |line| releases.iter().filter(|release| release.line() == line).count();
        let counts = Vec::from_iter(lines.iter().map(|line| format!("{} on {line}", count(*line))));
        verdicts.fault(
            Rule::MixedVersions,
            "",
            "the nodes run different major versions, so repairs and streams between them can fail",
            counts.join(", "),
            format!("`quorate upgrade --to {newest} --install apt`, or another way to install"),
        );
    }
}

/// Checks that each node can still find the ring while one seed is down. A host name is not
/// resolved, and counts as a member.
pub(crate) fn check_seeds(ring: &[NodeFacts], results: &mut [&mut NodeResult]) {
    let members =
        BTreeSet::<IpAddr>::from_iter(ring.iter().filter_map(|node| node.address.parse().ok()));
    for NodeResult { seeds, verdicts, .. } in results.iter_mut().map(|result| &mut **result) {
        let Some(seeds) = seeds else { continue };
        let usable = BTreeSet::from_iter(seeds.iter().filter_map(|seed| {
            let with_port = || seed.parse().ok().map(|socket: SocketAddr| socket.ip());
            match seed.parse::<IpAddr>().ok().or_else(with_port) {
                Some(address) => members.contains(&address).then(|| address.to_string()),
                None => Some(seed.clone()),
            }
        }));
        if usable.len() < ring.len().min(2) {
            verdicts.fault(
                Rule::Seeds,
                "",
                "fewer than two seeds are members, so a node may not find the ring at its start",
                format!("seeds: {}", seeds.join(", ")),
                "`quorate seeds`",
            );
        }
    }
}

/// Compares each clock with the median, or with quorate's own if there are fewer than three. Only
/// a difference that no delay can explain is a fault.
pub(crate) fn check_clocks(results: &mut [&mut NodeResult]) {
    let is_exact = |(least, most): &(i64, i64)| most - least <= MAX_CLOCK_DOUBT_MS;
    let readings = results.iter().filter_map(|result| result.clock_ahead_ms).filter(is_exact);
    let (mut lows, mut highs): (Vec<_>, Vec<_>) = readings.unzip();
    lows.sort_unstable();
    highs.sort_unstable();
    let (low, high, reference) = match lows.len() {
        ..3 => (0, 0, "quorate's machine"),
        count => (lows[(count - 1) / 2], highs[count / 2], "the other nodes"),
    };
    for NodeResult { clock_ahead_ms, verdicts, .. } in results.iter_mut().map(|it| &mut **it) {
        let Some((least, most)) = *clock_ahead_ms else { continue };
        let (skew_ms, side) = (least - high, "ahead of").max((low - most, "behind"));
        if skew_ms > MAX_CLOCK_SKEW_MS {
            verdicts.fault(
                Rule::Clock,
                "",
                "the clock is off by more than a second, so an older write can win over a newer",
                format!("at least {} s {side} {reference}", skew_ms / 1000),
                format!(
                    "repair the time service, as with `quorate run --sudo --command \
                     'chronyc makestep' {NODES}`"
                ),
            );
        } else if !is_exact(&(least, most)) {
            verdicts.skip(&[Rule::Clock], "the node has answered too slowly");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_sdk::testing::member;

    #[test]
    fn mixed_lines_are_a_fault_but_patches_are_not() {
        let check = |versions: [Option<&str>; 2]| {
            let node =
                |it: Option<&str>| NodeFacts { version: it.map(Into::into), ..member(1, "a", "r") };
            let mut verdicts = Verdicts::default();
            check_versions(&versions.map(node), &mut verdicts);
            (verdicts.faults.len(), verdicts.unchecked.len())
        };
        assert_eq!(check([Some("4.1.9"), Some("5.0.4")]), (1, 0));
        assert_eq!(check([Some("5.0.3"), Some("5.0.4")]), (0, 0));
        assert_eq!(check([None, Some("5.0.4")]), (0, 1));
    }

    #[test]
    fn two_seeds_must_be_members() {
        let ring = [1, 2, 3].map(|number| member(number, "dc1", "r1"));
        let [first, second] = [&ring[0].address, &ring[1].address];
        for (seeds, nodes, faults) in [
            (format!("{first}:7000,{second}"), 3, 0),
            ("a.example,b.example".into(), 3, 0),
            (first.clone(), 1, 0),
            (format!("{first},{first}:7000"), 3, 1),
            (format!("{first},198.51.100.9"), 3, 1),
        ] {
            let list = seeds.split(',').map(String::from).collect();
            let mut result = NodeResult { seeds: Some(list), ..NodeResult::default() };
            check_seeds(&ring[..nodes], &mut [&mut result]);
            assert_eq!(result.verdicts.faults.len(), faults, "{seeds}");
        }
    }

    #[test]
    fn clock_is_judged_against_the_others_and_not_by_delay() {
        let readings = [(9000, 9100), (8900, 9050), (4000, 9900), (2000, 2100), (-50_000, 9000)];
        let mut results =
            readings.map(|it| NodeResult { clock_ahead_ms: Some(it), ..Default::default() });
        check_clocks(&mut results.each_mut());
        let counts =
            results.each_ref().map(|it| (it.verdicts.faults.len(), it.verdicts.unchecked.len()));
        assert_eq!(counts, [(0, 0), (0, 0), (0, 0), (1, 0), (0, 1)]);
        assert_eq!(results[3].verdicts.faults[0].evidence, "at least 1 s behind the other nodes");
    }
}
