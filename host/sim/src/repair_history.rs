//! Records repairs, and finds overlaps between them and ranges that none covered.
use std::collections::BTreeSet;
use std::time::Duration;

/// The tokens after the first, up to and with the second. A range may wrap around the ring's end.
type TokenInterval = (i64, i64);

/// One repair that a node has coordinated. Times count from the start of the simulation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RepairRecord {
    /// The node whose nodetool asked for the repair.
    pub coordinator: usize,
    /// The keyspace.
    pub keyspace: String,
    /// The tables that nodetool named; none for all.
    pub tables: Vec<String>,
    /// The token ranges, each without its start and with its end.
    pub ranges: Vec<(i64, i64)>,
    /// The nodes that hold any of the ranges.
    pub replicas: BTreeSet<usize>,
    /// When the repair began.
    pub started: Duration,
    /// When the repair ended; `None` while it runs.
    pub ended: Option<Duration>,
    /// Whether the repair has ended with all replicas up throughout.
    pub succeeded: bool,
    /// Whether a success marks the SSTables as repaired.
    pub marks_repaired: bool,
}

/// Equal tokens stand for the whole ring.
fn width((start, end): TokenInterval) -> u128 {
    u128::from(end.wrapping_sub(start).wrapping_sub(1).cast_unsigned()) + 1
}

pub(crate) fn contains(outer: TokenInterval, inner: TokenInterval) -> bool {
    u128::from(inner.0.wrapping_sub(outer.0).cast_unsigned()) + width(inner) <= width(outer)
}

/// The pairs of repairs that had a replica in common at one time. `repairs` is in order of begin.
pub(crate) fn overlaps(repairs: &[RepairRecord]) -> Vec<[RepairRecord; 2]> {
    let mut pairs = Vec::new();
    for (index, later) in repairs.iter().enumerate() {
        for earlier in &repairs[..index] {
            let ran = earlier.ended.is_none_or(|ended| ended > later.started);
            if ran && !earlier.replicas.is_disjoint(&later.replicas) {
                pairs.push([earlier.clone(), later.clone()]);
            }
        }
    }
    pairs
}

/// The parts of the ring that no successful repair of the keyspace has covered.
pub(crate) fn gaps(repairs: &[RepairRecord], keyspace: &str) -> Vec<TokenInterval> {
    let good = repairs.iter().filter(|repair| repair.succeeded && repair.keyspace == keyspace);
    let covered: Vec<TokenInterval> = good.flat_map(|repair| repair.ranges.clone()).collect();
    let cuts: BTreeSet<i64> =
        covered.iter().flat_map(|range| [range.0, range.1]).chain([i64::MIN]).collect();
    let parts = cuts.iter().copied().zip(cuts.iter().copied().cycle().skip(1));
    parts.filter(|part| !covered.iter().any(|range| contains(*range, *part))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn repair(range: TokenInterval, replicas: [usize; 2], began: u64, ended: u64) -> RepairRecord {
        RepairRecord {
            coordinator: replicas[0],
            keyspace: "shop".to_owned(),
            tables: Vec::new(),
            ranges: vec![range],
            replicas: replicas.into(),
            started: Duration::from_secs(began),
            ended: Some(Duration::from_secs(ended)),
            succeeded: true,
            marks_repaired: false,
        }
    }

    #[test]
    fn overlap_needs_common_replica_and_time() {
        let beside = |replicas, began| {
            overlaps(&[repair((0, 5), [0, 1], 0, 2), repair((5, 9), replicas, began, 4)]).len()
        };
        assert_eq!([beside([1, 2], 1), beside([2, 3], 1), beside([1, 2], 2)], [1, 0, 0]);
    }

    #[test]
    fn one_missing_token_is_a_gap() {
        let mut repairs = vec![repair((0, 5), [0, 1], 0, 1), repair((6, 0), [0, 1], 1, 2)];
        assert_eq!(gaps(&repairs, "shop"), [(5, 6)]);
        assert_eq!(gaps(&repairs, "other"), [(i64::MIN, i64::MIN)]);
        repairs.push(repair((5, 6), [0, 1], 2, 3));
        assert_eq!(gaps(&repairs, "shop"), []);
        repairs[0].succeeded = false;
        assert_eq!(gaps(&repairs, "shop"), [(0, 5)]);
    }
}
