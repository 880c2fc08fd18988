//! Divides the ranges that a node has to repair into segments.
use crate::{
    options::RepairScope,
    tokens::{split, total_width, width},
};
use quorate_sdk::{Failure, Keyspace, Range, RepairQuery, RepairedRanges, TokenSpan};
use std::{
    collections::{BTreeMap, BTreeSet},
    rc::Rc,
};

/// Cassandra's own keyspaces, which are too small to be worth cutting their ranges.
pub(crate) const SMALL_KEYSPACES: [&str; 2] = ["system_auth", "system_distributed"];

/// The number of segments where the size of the data is unknown.
pub(crate) const DEFAULT_SEGMENTS: u32 = 64;

/// Linux allows 128 KiB for one argument, and a range takes up to 80 characters.
pub(crate) const MAX_RANGES: usize = 1000;

/// Ranges with different replicas share a segment only up to this part of its size. It locks all
/// of those replicas, which is worthwhile only where starting nodetool takes much of the time.
const MIXED_PART: f64 = 0.25;

/// Where a node's ranges have more replicas than this, the cluster is so large that many segments
/// should run side by side. A segment then locks at most [`MAX_MIXED_REPLICAS`] nodes.
const LARGE_NEIGHBOURHOOD: usize = 128;
const MAX_MIXED_REPLICAS: usize = 16;

/// How the ranges of a keyspace become segments.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Division {
    /// One segment, without a time limit.
    Whole,
    /// About so many segments. The ranges of each have the same replicas.
    Count(u32),
    /// By size: the node's primary ranges hold the data of so many segments.
    Size(f64),
}

/// The ranges and replicas of a repair, given the keys of the nodes that are known to be dead.
#[derive(Clone, Debug)]
pub(crate) enum Participants {
    /// The ranges without a dead replica.
    All { down: Vec<String> },
    /// The other ranges, with their live replicas. The journal does not get such a repair, because
    /// it would count as a complete one. `addresses` has the key and address of each live node.
    Live { down: Vec<String>, addresses: Vec<(String, String)> },
}

impl Participants {
    pub(crate) fn is_complete(&self) -> bool {
        matches!(self, Self::All { .. })
    }

    /// Returns the ranges to repair, each with the replicas that take part.
    pub(crate) fn select(&self, mut ranges: Vec<Range>) -> Vec<Range> {
        let (Self::All { down } | Self::Live { down, .. }) = self;
        ranges.retain_mut(|range| {
            let count = range.replicas.len();
            range.replicas.retain(|key| !down.contains(key));
            let live = range.replicas.len();
            if self.is_complete() { live == count } else { (2..count).contains(&live) }
        });
        ranges
    }
}

/// What a run repairs in one keyspace.
#[derive(Clone, Debug)]
pub(crate) struct KeyspaceWork {
    /// The keyspace, the tables and the kind of repair.
    pub(crate) query: RepairQuery,
    pub(crate) excluded_tables: Vec<String>,
    pub(crate) division: Division,
    /// The width of all primary ranges, including those that are repaired already.
    pub(crate) primary_width: f64,
    /// The fraction of the ring that is the node's work; `None` if it is unknown.
    pub(crate) ring_share: Option<f64>,
    /// All data of the node fits in one segment, so that may include the work of other nodes.
    pub(crate) is_small: bool,
    /// The data is so little that pending compactions are no reason to wait.
    pub(crate) is_tiny: bool,
    /// Ranges with different replicas may fill a whole segment.
    pub(crate) mixes_replicas: bool,
    pub(crate) participants: Participants,
    /// The number of different sets of replicas among the ranges of `primary_width`; at least 1.
    pub(crate) replica_sets: f64,
    /// All tables with their sizes, large ones first, if they are to be repaired in groups.
    pub(crate) table_bytes: Vec<(String, u64)>,
    /// This is one of those groups.
    pub(crate) is_group: bool,
}

impl KeyspaceWork {
    pub(crate) fn new(query: RepairQuery, division: Division, primary_width: f64) -> Self {
        let (is_small, is_tiny) = (false, false);
        Self {
            // Each incremental segment rewrites SSTables, which costs more than any lock.
            mixes_replicas: query.incremental,
            participants: Participants::All { down: Vec::new() },
            query,
            excluded_tables: Vec::new(),
            division,
            primary_width,
            ring_share: None,
            replica_sets: 1.0,
            table_bytes: Vec::new(),
            is_group: false,
            is_small,
            is_tiny,
        }
    }
}

/// The work of one `nodetool repair`.
#[derive(Clone)]
pub(crate) struct Segment {
    pub(crate) work: Rc<KeyspaceWork>,
    pub(crate) ranges: Vec<Range>,
    /// The replicas of any of the ranges, sorted.
    pub(crate) replicas: Rc<[String]>,
    /// Other nodes may repair these ranges first, and this segment may take theirs along.
    pub(crate) is_shared: bool,
}

fn replicas_of<'a>(ranges: impl IntoIterator<Item = &'a Range>) -> Vec<String> {
    let all: BTreeSet<_> = ranges.into_iter().flat_map(|range| &range.replicas).collect();
    all.into_iter().cloned().collect()
}

pub(crate) fn count_replica_sets(ranges: &[Range]) -> usize {
    BTreeSet::from_iter(ranges.iter().map(|range| replicas_of([range]))).len()
}

impl Segment {
    pub(crate) fn new(work: &Rc<KeyspaceWork>, ranges: Vec<Range>) -> Self {
        Self { work: work.clone(), replicas: replicas_of(&ranges).into(), ranges, is_shared: false }
    }

    pub(crate) fn keyspace(&self) -> &str {
        &self.work.query.keyspace
    }

    /// Returns the arguments of `nodetool repair` for this segment.
    pub(crate) fn nodetool_args(&self, options: Vec<String>) -> Vec<String> {
        let query = &self.work.query;
        let mut words = Vec::from_iter((!query.incremental).then(|| "-full".to_owned()));
        words.extend(quorate_lifecycle::range_options(&self.ranges));
        words.extend(query.data_center.as_ref().map(|_| "-local".to_owned()));
        if let Participants::Live { addresses, .. } = &self.work.participants {
            for (_, address) in addresses.iter().filter(|(key, _)| self.replicas.contains(key)) {
                words.extend(["-hosts".to_owned(), address.clone()]);
            }
        }
        [words, options, vec![query.keyspace.clone()], query.tables.clone()].concat()
    }

    /// Returns the journal's record of a successful repair of this segment.
    pub(crate) fn to_record(&self, began_ms: u64) -> RepairedRanges {
        let RepairQuery { keyspace, tables, data_center, incremental, .. } =
            self.work.query.clone();
        let excluded_tables = self.work.excluded_tables.clone();
        let ranges = self.ranges.iter().map(TokenSpan::from).collect();
        RepairedRanges {
            keyspace,
            tables,
            excluded_tables,
            data_center,
            incremental,
            began_ms,
            ranges,
        }
    }

    /// Returns two segments of about equal width, or `None` if the segment cannot be cut.
    pub(crate) fn halves(&self) -> Option<[Self; 2]> {
        let half = total_width(&self.ranges) / 2.0;
        let cut = |range: &Range| split(range, if width(range) > half { 2 } else { 1 });
        let mut first: Vec<Range> = self.ranges.iter().flat_map(cut).collect();
        let mut sum = 0.0;
        let is_early = |range: &&Range| {
            sum += width(range);
            sum - width(range) / 2.0 < half
        };
        let count = first.iter().take_while(is_early).count().min(first.len() - 1);
        let second = first.split_off(count);
        (count > 0).then(|| [first, second].map(|ranges| Self::new(&self.work, ranges)))
    }

    /// Returns the part that needs none of these nodes, if there is one.
    pub(crate) fn without_nodes(&self, nodes: &[String]) -> Option<Self> {
        let is_free = |range: &&Range| !range.replicas.iter().any(|key| nodes.contains(key));
        let free: Vec<Range> = self.ranges.iter().filter(is_free).cloned().collect();
        (1..self.ranges.len()).contains(&free.len()).then(|| Self::new(&self.work, free))
    }
}

/// Divides ranges into segments. Ranges are listed and never merged, because Cassandra refuses a
/// range that crosses a token of the ring.
pub(crate) fn divide(work: &Rc<KeyspaceWork>, ranges: Vec<Range>) -> Vec<Segment> {
    let all = work.primary_width.max(total_width(&ranges));
    let parts = match work.division {
        Division::Whole => vec![ranges],
        Division::Count(count) => by_replicas(ranges, all / f64::from(count), 0.0, 0),
        Division::Size(count) => {
            let primary = if work.primary_width > 0.0 { work.primary_width } else { all };
            let (target, is_large) =
                (primary / count, replicas_of(&ranges).len() > LARGE_NEIGHBOURHOOD);
            match work.mixes_replicas {
                true => by_replicas(ranges, target, target, usize::MAX),
                false if is_large => {
                    by_replicas(ranges, target, target * MIXED_PART, MAX_MIXED_REPLICAS)
                }
                false => by_replicas(ranges, target, target * MIXED_PART, usize::MAX),
            }
        }
    };
    let parts = parts.iter().flat_map(|part| part.chunks(MAX_RANGES));
    let mut segments: Vec<_> = parts.map(|part| Segment::new(work, part.to_vec())).collect();
    if let [only] = &mut segments[..] {
        only.is_shared = work.is_small;
    }
    segments
}

/// Groups ranges by their replicas, and cuts each group into parts of about the width `target`.
/// Narrow groups are joined up to the width `mixed`, and up to `max_nodes` replicas.
fn by_replicas(ranges: Vec<Range>, target: f64, mixed: f64, max_nodes: usize) -> Vec<Vec<Range>> {
    let mut groups: BTreeMap<_, Vec<Range>> = BTreeMap::new();
    ranges
        .into_iter()
        .for_each(|range| groups.entry(replicas_of([&range])).or_default().push(range));
    let (mut parts, mut narrow, mut narrow_width) = (Vec::new(), Vec::new(), 0.0);
    let mut nodes = BTreeSet::new();
    for (replicas, group) in groups {
        let group_width = total_width(&group);
        if group_width > mixed {
            parts.extend(equal_parts(&group, (group_width / target).round().max(1.0)));
            continue;
        }
        nodes.extend(replicas.iter().cloned());
        if narrow_width + group_width > mixed || nodes.len() > max_nodes {
            parts.push(std::mem::take(&mut narrow));
            (narrow_width, nodes) = (0.0, BTreeSet::from_iter(replicas));
        }
        narrow.extend(group);
        narrow_width += group_width;
    }
    parts.push(narrow);
    parts
}

/// Cuts ranges into at most `count` parts of about equal width.
fn equal_parts(ranges: &[Range], count: f64) -> impl Iterator<Item = Vec<Range>> {
    let step = total_width(ranges) / count;
    let (mut parts, mut sum) = (BTreeMap::<u32, Vec<Range>>::new(), 0.0);
    for piece in ranges.iter().flat_map(|range| split(range, (width(range) / step).round() as u32))
    {
        let index = ((sum + width(&piece) / 2.0) / step).min(count - 1.0);
        sum += width(&piece);
        parts.entry(index as u32).or_default().push(piece);
    }
    parts.into_values()
}

/// Refuses a number of segments that a run's limits may not allow.
pub(crate) fn check_count(count: usize, scope: &RepairScope) -> Result<(), Failure> {
    if count <= scope.max_segments as usize {
        return Ok(());
    }
    // A good try is one action; a bad one is three, and as many lines.
    let limit = 10_000 + count * 4;
    let message = format!(
        "the node has {count} segments, more than --max-segments allows: repair fewer keyspaces, \
         or add --max-segments {count} --plugin-limit actions={limit} --plugin-limit \
         log-lines={limit}"
    );
    Err(Failure::new("refused", message))
}

/// Returns the named keyspaces, or all that have something to repair.
pub(crate) fn select_keyspaces<'a>(
    all: &'a [Keyspace],
    named: &[String],
) -> Result<Vec<&'a Keyspace>, Failure> {
    let mut replicated: Vec<_> = all.iter().filter(|it| it.replicas > 1).collect();
    if let Some(name) = named.iter().find(|name| replicated.iter().all(|it| it.name != **name)) {
        let why = match all.iter().any(|it| it.name == *name) {
            true => "has fewer than 2 replicas, so there is nothing to repair",
            false => "not found",
        };
        let choices = Vec::from_iter(replicated.iter().map(|it| it.name.as_str())).join(", ");
        let lead = if choices.is_empty() { "" } else { "; choose from: " };
        return Err(Failure::usage(format!("keyspace {name} {why}{lead}{choices}")));
    }
    replicated
        .retain(|it| named.contains(&it.name) || named.is_empty() && it.name != "system_traces");
    replicated.sort_by_key(|it| &it.name);
    Ok(replicated)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn work(division: Division, ranges: &[Range]) -> Rc<KeyspaceWork> {
        KeyspaceWork::new(RepairQuery::default(), division, total_width(ranges)).into()
    }

    fn range(start: u64, end: u64, replicas: &str) -> Range {
        let replicas = replicas.chars().map(String::from).collect();
        Range { start: start.to_string(), end: end.to_string(), replicas }
    }

    /// Returns the number of segments for ranges of equal width, which take turns among `sets`.
    fn count(division: Division, ranges: u64, sets: &[&str]) -> usize {
        let ranges = (0..ranges).zip(sets.iter().cycle());
        let ranges: Vec<_> = ranges.map(|(n, set)| range(n * 9000, n * 9000 + 6400, set)).collect();
        divide(&work(division, &ranges), ranges).len()
    }

    #[test]
    fn ranges_with_equal_replicas_share_a_segment() {
        assert_eq!(count(Division::Count(1), 256, &["abc", "acb"]), 1);
        assert_eq!(count(Division::Count(1), 256, &["abc", "abd"]), 2);
        assert_eq!(count(Division::Count(64), 256, &["abc", "acb"]), 64);
        assert_eq!(count(Division::Count(64), 1, &["abc"]), 64);
    }

    #[test]
    fn size_of_the_data_decides_the_count() {
        let sizes = [0.0, 0.2, 0.6, 2.0, 40.0];
        let counts = sizes.map(|it| count(Division::Size(it), 256, &["ab", "ac", "ad", "ae"]));
        assert_eq!(counts, [1, 1, 4, 4, 40]);
    }

    /// Returns 256 ranges of equal width, with replicas from so many other nodes.
    fn scattered(nodes: u64) -> Vec<Range> {
        let range = |n: u64| Range {
            replicas: vec!["own".into(), (n % nodes).to_string(), ((n + 1) % nodes).to_string()],
            ..range(n * 9000, n * 9000 + 6400, "")
        };
        (0..256).map(range).collect()
    }

    #[test]
    fn small_keyspace_locks_few_nodes_of_a_large_cluster() {
        let locked = |nodes| {
            let segments = divide(&work(Division::Size(0.01), &scattered(nodes)), scattered(nodes));
            Vec::from_iter(segments.iter().map(|it| it.replicas.len()))
        };
        assert_eq!(locked(29), [30]);
        assert!(locked(3000).iter().all(|count| *count <= 16) && locked(3000).len() < 40);
    }

    #[test]
    fn incremental_repair_keeps_its_count_with_many_tokens() {
        let query = RepairQuery { incremental: true, ..RepairQuery::default() };
        let work = KeyspaceWork::new(query, Division::Size(16.0), total_width(&scattered(3000)));
        assert_eq!(divide(&work.into(), scattered(3000)).len(), 16);
    }

    #[test]
    fn long_list_of_ranges_is_divided() {
        assert_eq!(count(Division::Whole, 2001, &["ab", "ac"]), 3);
    }

    #[test]
    fn segments_and_halves_hold_each_token_once() {
        let mut state = 1_u64;
        let mut below = |limit: u64| {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            (state >> 33) % limit
        };
        let tokens = |ranges: &[Range]| {
            let each = ranges.iter().flat_map(|it| {
                let tokens = it.start.parse::<u64>().unwrap()..it.end.parse().unwrap();
                tokens.map(|token| (token, it.replicas.clone()))
            });
            let mut all = Vec::from_iter(each);
            all.sort();
            all
        };
        for _ in 0..300 {
            let sets = ["ab", "ba", "ac"];
            let mut next = |n: u64| {
                range(n * 40 + below(20), n * 40 + 20 + below(21), sets[below(3) as usize])
            };
            let all: Vec<_> = (0..8).map(&mut next).collect();
            let left = &all[below(8) as usize..];
            let divisions =
                [Division::Count(1 + below(300) as u32), Division::Size(below(99) as f64 / 9.0)];
            let segments = divide(&work(divisions[below(2) as usize], &all), left.to_vec());
            let divided: Vec<_> = segments.iter().flat_map(|it| it.ranges.clone()).collect();
            assert_eq!(tokens(&divided), tokens(left));
            for segment in segments {
                let whole = tokens(&segment.ranges);
                let Some([first, second]) = segment.halves() else {
                    assert_eq!(whole.len(), 1);
                    continue;
                };
                let sizes = [&first, &second].map(|half| tokens(&half.ranges).len());
                assert!(sizes.iter().all(|size| (1..=whole.len() * 3 / 4 + 1).contains(size)));
                assert_eq!(tokens(&[first.ranges, second.ranges].concat()), whole);
            }
        }
    }

    #[test]
    fn unknown_and_unreplicated_keyspaces_are_told_apart() {
        let all = json!([{"name": "shop", "replicas": 3}, {"name": "cache", "replicas": 1}]);
        let all: Vec<Keyspace> = serde_json::from_value(all).unwrap();
        let message = |name: &str| select_keyspaces(&all, &[name.into()]).unwrap_err().message;
        assert_eq!(message("shpo"), "keyspace shpo not found; choose from: shop");
        assert!(message("cache").starts_with("keyspace cache has fewer than 2 replicas"));
        let without_choice = select_keyspaces(&all[1..], &["shop".into()]).unwrap_err();
        assert_eq!(without_choice.message, "keyspace shop not found");
    }
}
