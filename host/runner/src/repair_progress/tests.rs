//! The work that is left, through repairs and changes of the ring.
use super::*;
use quorate_contract::TokenSpan;
use quorate_fixtures::{ClusterFixture, TestRng};
use quorate_ring::{Token, TokenRing};
use quorate_schedule::NodeKey;

/// A job on the first `targets` of these nodes.
struct TestJob {
    progress: RepairProgress,
    stage: StageNodes,
    hosts: Vec<NodeHost>,
}

impl TestJob {
    fn new(first: Topology, targets: u32) -> Self {
        let host = |id| NodeHost { key: NodeKey(format!("{id}")), host: String::new() };
        let stage = (0..targets).map(|id| (NodeId(id), true)).collect();
        let founders = first.nodes.len();
        Self {
            progress: RepairProgress::new(first.into(), founders),
            stage,
            hosts: (0..9).map(host).collect(),
        }
    }

    fn ask(&mut self, node: u32, query: &RepairQuery) -> RemainingRanges {
        self.progress.remaining(NodeId(node), query, &self.stage, &self.hosts).unwrap()
    }

    fn add(&mut self, ranges: &[Range], kind: RepairedRanges) {
        let span = |it: &Range| TokenSpan { start: it.start.clone(), end: it.end.clone() };
        let ranges = ranges.iter().map(span).collect();
        let repaired = RepairedRanges { keyspace: "shop".into(), ranges, ..kind };
        self.progress.check(&repaired, 100).unwrap();
        self.progress.add(repaired);
    }

    fn add_all(&mut self, ranges: &[Range]) {
        if !ranges.is_empty() {
            self.add(ranges, RepairedRanges::default());
        }
    }
}

fn shop() -> RepairQuery {
    RepairQuery { keyspace: "shop".into(), ..RepairQuery::default() }
}

fn ring(nodes: &str, replication: &str) -> Topology {
    ClusterFixture::new(nodes).vnodes(4).keyspace("shop", replication).topology()
}

fn without(topology: &Topology, node: u32) -> Topology {
    let mut owned = topology.ring.owned().to_vec();
    owned.retain(|(_, id)| id.0 != node);
    let ring = TokenRing::new(owned, Vec::new()).unwrap();
    Topology { ring, gone: &topology.gone | &[NodeId(node)].into(), ..topology.clone() }
}

/// Returns the topology from before its last node joined.
fn before_last_join(topology: &Topology) -> Topology {
    let mut earlier = without(topology, topology.nodes.len() as u32 - 1);
    earlier.nodes.pop();
    earlier.gone.clear();
    earlier
}

fn ends(range: &Range) -> (i64, i64) {
    (range.start.parse().unwrap(), range.end.parse().unwrap())
}

fn holds((start, end): (i64, i64), token: i64) -> bool {
    if start < end { start < token && token <= end } else { start < token || token <= end }
}

/// Some ranges are repaired in part, a node joins, another leaves, and some nodes have finished.
#[test]
fn repaired_and_remaining_ranges_partition_the_ring() {
    let mut rng = TestRng(7);
    for _ in 0..200 {
        let mut fixture = ClusterFixture::new("dc1 r1 7").keyspace("shop", "dc1=2");
        fixture.assign_random_tokens(1 + rng.below(4) as usize, &mut rng);
        let grown = fixture.topology();
        let (mut job, mut all) = (TestJob::new(before_last_join(&grown), 6), Vec::new());
        for node in 0..6 {
            let finishes = rng.one_in(3);
            for mut range in job.ask(node, &shop()).ranges {
                let (start, end) = ends(&range);
                let inside =
                    start.wrapping_add(1 + rng.below(end.wrapping_sub(start) as u64) as i64);
                match rng.below(3) {
                    _ if finishes => {}
                    0 => continue,
                    1 if inside != end => range.start = inside.to_string(),
                    _ => range.end = inside.to_string(),
                }
                job.add(std::slice::from_ref(&range), RepairedRanges::default());
                all.push(ends(&range));
            }
            job.stage.insert(NodeId(node), !finishes);
        }
        let current = if rng.one_in(2) { without(&grown, rng.below(6) as u32) } else { grown };
        job.progress.set_topology(current.clone().into());
        let placed = current.ranges(&current.keyspaces[0].replication);
        let mut stranded = BTreeSet::new();
        let unfinished: Vec<_> = job.stage.iter().filter(|it| *it.1).map(|it| it.0.0).collect();
        for node in unfinished {
            let answer = job.ask(node, &shop());
            for range in &answer.ranges {
                let (start, end) = ends(range);
                let number = |token: &Token| token.to_string().parse().unwrap();
                let spans = placed.iter().map(|it| (it, (number(&it.start), number(&it.end))));
                let mut spans =
                    spans.filter(|it| holds(it.1, end) || holds(it.1, start.wrapping_add(1)));
                let replicas: Vec<_> =
                    spans.next().unwrap().0.natural.iter().map(|id| id.0.to_string()).collect();
                assert!(spans.next().is_none(), "{range:?} crosses a token");
                assert!(range.replicas == replicas && replicas.contains(&node.to_string()));
                all.push(ends(range));
            }
            job.add_all(&answer.ranges);
            stranded.extend(answer.stranded.iter().map(ends));
            job.stage.insert(NodeId(node), false);
        }
        all.extend(stranded);
        for token in all.iter().flat_map(|it| [it.0, it.1]).flat_map(|it| [it, it.wrapping_add(1)])
        {
            assert_eq!(all.iter().filter(|span| holds(**span, token)).count(), 1, "{token}");
        }
    }
}

#[test]
fn stranded_ranges_go_to_a_retried_replica() {
    let first = ring("dc1 r1 3", "dc1=2");
    let mut job = TestJob::new(first.clone(), 3);
    for node in [1, 2] {
        let ranges = job.ask(node, &shop()).ranges;
        job.add_all(&ranges);
        job.stage.insert(NodeId(node), false);
    }
    let (before, id) = (job.ask(0, &shop()).ranges, job.progress.ring(NodeId(0)).id);
    job.progress.set_topology(without(&first, 0).into());
    let (after, state) = (job.ask(0, &shop()), job.progress.ring(NodeId(0)));
    assert!(state.has_left && state.id != id);
    assert_eq!((after.ranges.len(), after.stranded.len()), (0, before.len()));
    job.stage.insert(NodeId(2), true);
    assert!(!after.retry.is_empty() && job.ask(0, &shop()).stranded.is_empty());
    assert!(job.ask(2, &shop()).ranges.iter().map(ends).eq(before.iter().map(ends)));
}

#[test]
fn only_a_repair_that_did_as_much_counts() {
    let counts = |kind: RepairedRanges, query: RepairQuery| {
        let mut job = TestJob::new(ring("dc1 r1 3", "dc1=3"), 3);
        let ranges = job.ask(0, &shop()).ranges;
        job.add(&ranges, kind);
        job.ask(0, &query).ranges.is_empty()
    };
    let (full, a, center) = (RepairedRanges::default, || vec!["a".into()], || Some("dc1".into()));
    assert!(counts(full(), RepairQuery { tables: a(), data_center: center(), ..shop() }));
    assert!(counts(
        RepairedRanges { began_ms: 5, ..full() },
        RepairQuery { since_ms: 5, ..shop() }
    ));
    assert!(!counts(
        RepairedRanges { began_ms: 4, ..full() },
        RepairQuery { since_ms: 5, ..shop() }
    ));
    assert!(!counts(RepairedRanges { incremental: true, ..full() }, shop()));
    assert!(!counts(RepairedRanges { data_center: center(), ..full() }, shop()));
    let only_a = || RepairQuery { tables: a(), ..shop() };
    assert!(counts(RepairedRanges { tables: a(), ..full() }, only_a()));
    assert!(!counts(RepairedRanges { tables: vec!["b".into()], ..full() }, only_a()));
    assert!(!counts(RepairedRanges { excluded_tables: a(), ..full() }, only_a()));
    assert!(!counts(RepairedRanges { tables: a(), ..full() }, shop()));
    assert!(!counts(RepairedRanges { excluded_tables: a(), ..full() }, shop()));
}

#[test]
fn one_data_center_divides_the_whole_ring() {
    let mut job = TestJob::new(ring("dc1 r1 3, dc2 r1 3", "dc1=2 dc2=2"), 6);
    let query = RepairQuery { data_center: Some("dc2".into()), ..shop() };
    assert_eq!(job.ask(0, &query).ranges, []);
    let ranges: Vec<_> = (3..6).flat_map(|node| job.ask(node, &query).ranges).collect();
    assert_eq!(ranges.len(), 24);
    assert!(ranges.iter().flat_map(|it| &it.replicas).all(|key| key.as_str() >= "3"));
}

#[test]
fn only_work_of_unfinished_targets_is_shared() {
    let mut job = TestJob::new(ring("dc1 r1 3", "dc1=3"), 2);
    let query = RepairQuery { shared: true, ..shop() };
    assert_eq!(job.ask(0, &query).shared, job.ask(1, &shop()).ranges);
    job.stage.insert(NodeId(1), false);
    assert_eq!(job.ask(0, &query).shared, []);
}

#[test]
fn rejects_invalid_records() {
    let progress = RepairProgress::new(ring("dc1 r1 3", "dc1=3").into(), 3);
    let span = |start: &str| vec![TokenSpan { start: start.into(), end: "5".into() }];
    let good =
        || RepairedRanges { keyspace: "shop".into(), ranges: span("1"), ..Default::default() };
    for (wrong, text) in [
        (RepairedRanges { keyspace: "x".into(), ..good() }, "keyspace"),
        (RepairedRanges { data_center: Some("x".into()), ..good() }, "data center"),
        (RepairedRanges { ranges: span("x"), ..good() }, "not a token"),
        (RepairedRanges { ranges: span("5"), ..good() }, "starts and ends"),
        (RepairedRanges { ranges: Vec::new(), ..good() }, "no ranges"),
        (RepairedRanges { began_ms: 1 << 50, ..good() }, "future"),
    ] {
        assert!(progress.check(&wrong, 0).unwrap_err().to_string().contains(text), "{text}");
    }
}
