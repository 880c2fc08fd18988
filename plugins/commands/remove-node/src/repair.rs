//! The stage `repair`. A removal copies each range from one replica, which may lack writes, and
//! Cassandra completes it even if streams fail.
use quorate_lifecycle::{Release, range_options, repair};
use quorate_membership::repair::keyspaces;
use quorate_sdk::{
    Claim, Failure, Host, Node, Nodetool, Outcome, Range, RepairedRanges, Repairs, Replicas,
    TokenSpan,
};

/// Repairs the node's primary ranges, so that the stage repairs each range once. Nodes without a
/// common replica work at the same time.
pub(crate) fn run<H: Host + Nodetool + Repairs + Replicas>(
    node: &Node<H>,
) -> Result<Outcome, Failure> {
    let host = node.host();
    let names = keyspaces(host)?;
    let (total, mut repaired) = (names.len() as u64, 0);
    for (name, done) in names.into_iter().zip(0..) {
        let mut ranges = host.ranges(&name)?;
        ranges.retain(|range| range.replicas.len() > 1);
        if ranges.is_empty() {
            continue;
        }
        let mut nodes: Vec<_> = ranges.iter().flat_map(|range| range.replicas.clone()).collect();
        nodes.sort_unstable();
        nodes.dedup();
        node.progress_of("waiting for its replicas", done, total);
        let down = host.claim(&Claim { nodes, ..Claim::default() })?.down;
        if !down.is_empty() {
            let message = format!("cannot repair {name}: a replica is down ({})", down.join(", "));
            return Err(Failure::new("incomplete", message));
        }
        node.progress_of(&format!("repairing {name}"), done, total);
        let began_ms = host.now_ms();
        repair(node, &[options(node, &ranges), vec![name.clone()]].concat(), None)?;
        let ranges = ranges.iter().map(TokenSpan::from).collect();
        host.add_repaired(&RepairedRanges {
            keyspace: name,
            began_ms,
            ranges,
            ..RepairedRanges::default()
        })?;
        host.release(0)?;
        repaired += 1;
    }
    Ok(match repaired {
        0 => Outcome::skipped("the node has no primary range with more than one replica"),
        1 => Outcome::done("repaired 1 keyspace"),
        count => Outcome::done(format!("repaired {count} keyspaces")),
    })
}

/// Before 4.0, `-pr` would mark the data as repaired, and a list of ranges does not.
fn options(node: &Node<impl Host>, ranges: &[Range]) -> Vec<String> {
    if Release::of(node.facts()).is_ok_and(|release| release.has_safe_incremental_repair()) {
        return vec!["-full".into(), "-pr".into()];
    }
    [vec!["-full".into()], range_options(ranges)].concat()
}
