//! Later maps of a cluster in a journal: what they cost, and that nothing of them is lost.

use quorate_fixtures::Cluster;
use quorate_journal::{JobView, Record, Stamped, decode, encode};
use quorate_ring::{Mode, Topology};
use quorate_schedule::{Effect, Event, Impact, Job, Policy, Transition};

fn created(cluster: &Cluster) -> Stamped {
    let policy = Policy { impact: Impact::None, ..Policy::default() };
    let created = quorate_fixtures::created(cluster.topology(), policy);
    Stamped { at: 0, record: Record::Created(Box::new(created)) }
}

/// The transitions of a job that reads this map, as lines of a journal.
fn read_map(job: &mut Job, at: u64, map: Topology) -> Vec<String> {
    job.handle(Event::Mapped(map.into()), at);
    let effects = std::iter::from_fn(|| job.poll());
    let records = effects.filter_map(|effect| match effect {
        Effect::Record(step) => Some(encode(&Stamped { at, record: Record::Step(step) }).unwrap()),
        _ => None,
    });
    records.filter(|line| line.contains("mapped")).collect()
}

#[test]
fn a_change_of_the_schema_costs_little_however_large_the_ring_is() {
    let mut cluster =
        Cluster::new("dc1 r1 334, dc1 r2 333, dc1 r3 333").vnodes(256).keyspace("shop", "dc1=3");
    let first = created(&cluster);
    let whole = encode(&first).unwrap().len();
    assert!(whole > 5_000_000, "{whole} bytes: too little to show anything");
    let mut view = JobView::new(&first).unwrap();
    let mut job = view.job.clone();
    for at in 1..=3 {
        cluster.schema_version = format!("4631f8b1-ca56-39c7-8dd5-52ba2e8b8a{at:02}");
        if at == 2 {
            cluster = cluster.keyspace("carts", "dc1=3");
            // It restarts meanwhile.
            cluster.nodes[7].status = quorate_ring::NodeStatus::DOWN_NORMAL;
        }
        let lines = read_map(&mut job, at, cluster.topology());
        let bytes: usize = lines.iter().map(String::len).sum();
        assert_eq!(lines.len(), 1);
        assert!(bytes < 16 << 10, "change {at} takes {bytes} bytes of the journal");
        view.apply(&decode(&lines[0]).unwrap()).unwrap();
        assert_eq!(view.job.topology(), job.topology());
    }
    let told: Vec<_> = view.messages.iter().map(|message| message.text.as_str()).collect();
    let same = "a new map: the schema has another version, its keyspaces are the same";
    assert_eq!(told, [same, "a new map: keyspace carts is new", same]);
}

#[test]
fn whatever_changes_comes_back_from_the_journal() {
    let mut cluster = Cluster::new("dc1 r1 2, dc1 r2 2, dc1 r3 2").vnodes(4).keyspace("a", "dc1=3");
    let first = created(&cluster);
    let mut job = JobView::new(&first).unwrap().job;
    let mut story = vec![first];
    let changes: [fn(Cluster) -> Cluster; 7] = [
        |cluster| cluster.joining("dc1", "r1", 4),
        |mut cluster| {
            cluster.nodes[6].status.mode = Mode::Normal;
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
        let lines = read_map(&mut job, at, cluster.topology());
        story.extend(lines.iter().map(|line| decode(line).unwrap()));
        let view = JobView::fold(&story).unwrap();
        assert_eq!(view.job.topology(), job.topology(), "after change {at}");
        assert_eq!(view.roster.hosts.len(), job.topology().nodes.len());
    }
}

#[test]
fn a_journal_of_an_earlier_version_tells_the_same() {
    let cluster = Cluster::new("dc1 r1 2, dc1 r2 2").vnodes(4).keyspace("shop", "dc1=2");
    let first = created(&cluster);
    let mut later = cluster.joining("dc1", "r1", 4).keyspace("carts", "dc1=2");
    later.nodes[1].address = quorate_ring::Address([10, 9, 0, 1].into());
    let mut job = JobView::new(&first).unwrap().job;
    let lines = read_map(&mut job, 5, later.topology());
    let now = decode(&lines[0]).unwrap();
    // The whole map, as it was written then.
    let record = Record::Step(Transition::Mapped((**job.topology()).clone().into()));
    let before = decode(&encode(&Stamped { at: 5, record }).unwrap()).unwrap();
    let [now, before] = [now, before].map(|second| JobView::fold([&first, &second]).unwrap());
    assert_eq!(now.job.topology(), before.job.topology());
    assert_eq!(now.roster.hosts, before.roster.hosts);
    assert_eq!(now.messages, before.messages);
    assert_eq!(now.messages.len(), 1);
}
