//! Topology changes in a journal: their records are small and lose nothing.

use quorate_fixtures::ClusterFixture;
use quorate_journal::{JobView, JournalEntry, Record, decode, encode};
use quorate_ring::{NodeMode, Topology};
use quorate_schedule::{Effect, Impact, JobEvent, Policy, Scheduler, Transition};

fn created(cluster: &ClusterFixture) -> JournalEntry {
    let policy = Policy { impact: Impact::None, ..Policy::default() };
    let created = quorate_fixtures::created_record(cluster.topology(), policy);
    JournalEntry { at: 0, record: Record::Created(Box::new(created)) }
}

/// Gives the job a new topology, and returns the resulting journal lines.
fn topology_records(scheduler: &mut Scheduler, at: u64, map: Topology) -> Vec<String> {
    scheduler.handle(JobEvent::TopologyRead(map.into()), at);
    let effects = std::iter::from_fn(|| scheduler.poll());
    let records = effects.filter_map(|effect| match effect {
        Effect::Record(step) => {
            Some(encode(&JournalEntry { at, record: Record::Step(step) }).unwrap())
        }
        _ => None,
    });
    records.filter(|line| line.contains("mapped")).collect()
}

#[test]
fn schema_change_record_is_small_on_large_ring() {
    let mut cluster = ClusterFixture::new("dc1 r1 334, dc1 r2 333, dc1 r3 333")
        .vnodes(16)
        .keyspace("shop", "dc1=3");
    let first = created(&cluster);
    let whole = encode(&first).unwrap().len();
    assert!(whole > 400_000, "{whole} bytes: too little to show anything");
    let mut view = JobView::new(&first).unwrap();
    let mut scheduler = Scheduler::new(view.job.clone());
    for at in 1..=3 {
        cluster.schema_version = format!("4631f8b1-ca56-39c7-8dd5-52ba2e8b8a{at:02}");
        if at == 2 {
            cluster = cluster.keyspace("carts", "dc1=3");
            // It restarts meanwhile.
            cluster.nodes[7].status = quorate_ring::NodeStatus::DOWN_NORMAL;
        }
        let lines = topology_records(&mut scheduler, at, cluster.topology());
        let bytes: usize = lines.iter().map(String::len).sum();
        assert_eq!(lines.len(), 1);
        assert!(bytes < 16 << 10, "change {at} takes {bytes} bytes of the journal");
        view.apply(&decode(&lines[0]).unwrap()).unwrap();
        assert_eq!(view.job.topology(), scheduler.job().topology());
    }
    let messages: Vec<_> = view.messages.iter().map(|message| message.text.as_str()).collect();
    let same = "schema changed; replication is the same";
    assert_eq!(messages, [same, "schema changed: keyspace carts is new", same]);
    let unchanged = scheduler.job().topology().describe_changes(scheduler.job().topology());
    assert_eq!(unchanged, "topology read again; ring and schema are the same");
}

#[test]
fn every_topology_change_survives_the_journal() {
    let mut cluster =
        ClusterFixture::new("dc1 r1 2, dc1 r2 2, dc1 r3 2").vnodes(4).keyspace("a", "dc1=3");
    let first = created(&cluster);
    let mut scheduler = Scheduler::new(JobView::new(&first).unwrap().job);
    let mut entries = vec![first];
    let changes: [fn(ClusterFixture) -> ClusterFixture; 7] = [
        |cluster| cluster.joining("dc1", "r1", 4),
        |mut cluster| {
            cluster.nodes[6].status.mode = NodeMode::Normal;
            cluster
        },
        |mut cluster| {
            cluster.nodes[0].address = quorate_ring::Address([10, 9, 0, 1].into());
            cluster
        },
        |mut cluster| {
            cluster.left.insert(2);
            cluster
        },
        |cluster| cluster.keyspace("b", "simple 2"),
        |mut cluster| {
            cluster.keyspaces.remove(0);
            cluster.schema_version = "v9".into();
            cluster
        },
        |cluster| cluster,
    ];
    for (at, change) in (1..).zip(changes) {
        cluster = change(cluster);
        let lines = topology_records(&mut scheduler, at, cluster.topology());
        entries.extend(lines.iter().map(|line| decode(line).unwrap()));
        let view = JobView::fold(&entries).unwrap();
        assert_eq!(view.job.topology(), scheduler.job().topology(), "after change {at}");
        assert_eq!(view.roster.hosts.len(), scheduler.job().topology().nodes.len());
    }
}

#[test]
fn full_topology_record_folds_like_a_diff() {
    let cluster = ClusterFixture::new("dc1 r1 2, dc1 r2 2").vnodes(4).keyspace("shop", "dc1=2");
    let first = created(&cluster);
    let mut later = cluster.joining("dc1", "r1", 4).keyspace("carts", "dc1=2");
    later.nodes[1].address = quorate_ring::Address([10, 9, 0, 1].into());
    let mut scheduler = Scheduler::new(JobView::new(&first).unwrap().job);
    let lines = topology_records(&mut scheduler, 5, later.topology());
    let now = decode(&lines[0]).unwrap();
    // Earlier versions journalled the whole topology.
    let record =
        Record::Step(Transition::TopologyRead((**scheduler.job().topology()).clone().into()));
    let before = decode(&encode(&JournalEntry { at: 5, record }).unwrap()).unwrap();
    let [now, before] = [now, before].map(|second| JobView::fold([&first, &second]).unwrap());
    assert_eq!(now.job.topology(), before.job.topology());
    assert_eq!(now.roster.hosts, before.roster.hosts);
    assert_eq!(now.messages, before.messages);
    assert_eq!(now.messages.len(), 1);
}
