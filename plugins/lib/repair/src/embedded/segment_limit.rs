//! Enlarges segments that are too many for one run. A refusal would come after the command has
//! changed the ring or the data, and a retry would have the same flags.
use crate::segments::{Division, KeyspaceWork, divide};
use quorate_sdk::{Host, Node, Range};

/// The limit in commands without `--max-segments`. A run may send 10,000 actions, and may have to
/// repair its node twice.
pub(super) const MAX_SEGMENTS: f64 = 4000.0;
/// The search must end even for a limit that is below one segment per keyspace.
const MAX_STEPS: u32 = 10;

fn requested_count(work: &KeyspaceWork) -> Option<f64> {
    match work.division {
        Division::Whole => None,
        Division::Count(count) => Some(count.into()),
        Division::Size(count) => Some(count),
    }
}

/// Changes the divisions until the keyspaces' ranges make at most `limit` segments together.
pub(super) fn apply(node: &Node<impl Host>, all: &mut [(KeyspaceWork, Vec<Range>)], limit: f64) {
    for step in 0..MAX_STEPS {
        let held = all.iter().filter(|(_, ranges)| !ranges.is_empty());
        let requested: f64 = held.clone().filter_map(|(work, _)| requested_count(work)).sum();
        let counts = held.map(|(work, ranges)| divide(&work.clone().into(), ranges.clone()).len());
        let count = if requested > limit { requested } else { counts.sum::<usize>() as f64 };
        if count <= limit {
            return;
        }
        if step == 0 {
            node.warn(&format!(
                "the repair uses larger segments, because {count:.0} are over the limit of \
                 {limit:.0}"
            ));
        }
        // With many tokens, it may be enough that ranges with different replicas share a segment.
        let factor = if step == 0 && requested <= limit { 1.0 } else { 0.9 * limit / count };
        for (work, _) in all.iter_mut() {
            if let Some(count) = requested_count(work) {
                (work.division, work.mixes_replicas) = (Division::Size(count * factor), true);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tokens::total_width;
    use quorate_sdk::{RepairQuery, testing::Scripted};

    #[test]
    fn only_too_many_segments_are_enlarged() {
        let ranges = Vec::from_iter((0..256_u64).map(|index| Range {
            start: (index << 30).to_string(),
            end: ((index + 1) << 30).to_string(),
            replicas: vec!["own".into(), index.to_string()],
        }));
        for (division, keyspaces, expected, warnings) in [
            (Division::Size(100_000.0), 2, 2000..=4000, 1),
            (Division::Count(10_000), 1, 2000..=4000, 1),
            (Division::Count(64), 40, 2560..=2560, 1),
            (Division::Count(512), 2, 1024..=1024, 0),
        ] {
            let work = KeyspaceWork::new(RepairQuery::default(), division, total_width(&ranges));
            let (host, mut all) = (Scripted::default(), vec![(work, ranges.clone()); keyspaces]);
            apply(&host.node("UN"), &mut all, MAX_SEGMENTS);
            let count = all.into_iter().flat_map(|(work, held)| divide(&work.into(), held)).count();
            assert!(expected.contains(&count), "{division:?}: {count}");
            assert_eq!(host.lines().len(), warnings);
        }
    }
}
