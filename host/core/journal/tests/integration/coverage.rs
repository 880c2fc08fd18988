//! The last complete repair of each table, and the last complete backup.
use quorate_contract::{RepairedRanges, TokenSpan};
use quorate_fixtures::{ClusterFixture, TestRng, created_record, view_of};
use quorate_journal::{
    JobDefinition, JournalEntry, Record,
    coverage::{
        BackupReports, ClusterHistory, IgnoreReason, KeyspaceRepairs, RepairState, TableSchema,
        TableStatus,
    },
};
use quorate_ring::{NodeId, Partitioner, Topology};
use quorate_schedule::{JobEnd, Outcome, Policy, Transition};
use serde_json::json;

const DAY: u64 = 86_400_000;

/// 2031-01-01 00:00 UTC.
const START: u64 = 22_280 * DAY;

const TABLES: [&str; 3] = ["a", "b", "c"];

/// An id without a time, as system tables have it.
const PLAIN_ID: &str = "5bc52802-de25-35ed-aeab-188eecebb090";

fn topology(replication: &str) -> Topology {
    ClusterFixture::new("dc1 r1 3, dc2 r1 3").keyspace("shop", replication).topology()
}

fn table(name: &str) -> TableSchema {
    TableSchema {
        keyspace: "shop".into(),
        name: name.into(),
        id: PLAIN_ID.into(),
        gc_grace_s: 864_000,
        compaction: "org.apache.cassandra.db.compaction.SizeTieredCompactionStrategy".into(),
    }
}

/// Returns the id that Cassandra gives a table that is created at a time.
fn id_at(ms: u64) -> String {
    let ticks = (ms + 12_219_292_800_000) * 10_000;
    let (low, middle, high) = (ticks as u32, (ticks >> 32) as u16, ticks >> 48);
    format!("{low:08x}-{middle:04x}-1{high:03x}-8000-000000000000")
}

fn repair<T: ToString>(began_ms: u64, ranges: &[(T, T)]) -> RepairedRanges {
    let span = |(start, end): &(T, T)| TokenSpan { start: start.to_string(), end: end.to_string() };
    let ranges = ranges.iter().map(span).collect();
    RepairedRanges { keyspace: "shop".into(), began_ms, ranges, ..RepairedRanges::default() }
}

/// Returns a history whose table `a` was first read at `START`.
fn watched(replication: &str) -> ClusterHistory {
    let mut history = ClusterHistory::default();
    history.set_schema(&topology(replication), Ok(&[table("a")]), START);
    history
}

fn repair_all(history: &mut ClusterHistory, at: u64) {
    let mut repairs = KeyspaceRepairs::default();
    repairs.add(Partitioner::Murmur3, &repair(at, &[(0, 5), (5, 0)]), at);
    history.set_repairs("shop", &mut repairs);
}

fn first_status(history: &ClusterHistory, now: u64) -> TableStatus {
    history.table_statuses(&[], now).remove(0)
}

/// The ends of random ranges. The smallest is no key's token.
const ENDS: [i64; 8] = [i64::MIN, i64::MIN + 1, -7, 0, 1, 9, i64::MAX - 1, i64::MAX];

fn random_repair(rng: &mut TestRng) -> RepairedRanges {
    let mut end = || ENDS[rng.below(ENDS.len() as u64) as usize];
    let mut ranges = vec![(end(), end()), (end(), end())];
    ranges.retain(|(start, end)| start != end);
    let mut some_tables = || {
        let names = TABLES[..2].iter().filter(|_| rng.one_in(4));
        names.map(|name| name.to_string()).collect()
    };
    RepairedRanges {
        tables: some_tables(),
        excluded_tables: some_tables(),
        data_center: rng.one_in(3).then(|| format!("dc{}", 1 + rng.below(2))),
        incremental: rng.one_in(3),
        ..repair(1 + rng.below(40), &ranges)
    }
}

/// Asks every record about one token of each part of the ring.
fn naive_as_of(
    all: &[RepairedRanges],
    table: &str,
    data_center: Option<&str>,
    needs_full: bool,
) -> Option<u64> {
    let has_token = |span: &TokenSpan, token: i64| {
        let (start, end): (i64, i64) = (span.start.parse().unwrap(), span.end.parse().unwrap());
        if start < end { start < token && token <= end } else { start < token || token <= end }
    };
    let name = table.to_owned();
    let counted = all.iter().filter(|it| {
        (it.tables.is_empty() || it.tables.contains(&name))
            && !it.excluded_tables.contains(&name)
            && (it.data_center.is_none() || it.data_center.as_deref() == data_center)
            && !(needs_full && it.incremental)
    });
    let newest = |token: &i64| {
        let covering = counted.clone().filter(|it| it.ranges.iter().any(|s| has_token(s, *token)));
        covering.map(|it| it.began_ms).max()
    };
    ENDS[1..].iter().map(newest).min().flatten()
}

/// After each record, the state is also pruned, stored and read again.
#[test]
fn random_repairs_agree_with_the_oracle() {
    let layouts = [(topology("dc1=3 dc2=3"), None), (topology("dc2=3 dc1=0 gone=3"), Some("dc2"))];
    let (mut complete, mut incomplete) = (0, 0);
    for seed in 0..150 {
        let (mut rng, (topology, only)) = (TestRng(seed), &layouts[seed as usize % 2]);
        let (mut history, mut repairs) = (ClusterHistory::default(), KeyspaceRepairs::default());
        history.set_schema(topology, Ok(&TABLES.map(table)), START);
        let mut all = Vec::new();
        for _ in 0..20 {
            all.push(random_repair(&mut rng));
            repairs.add(Partitioner::Murmur3, all.last().unwrap(), START);
            history.set_repairs("shop", &mut repairs);
            repairs = serde_json::from_str(&serde_json::to_string(&repairs).unwrap()).unwrap();
            for status in history.table_statuses(&[], START) {
                let naive =
                    |within, needs_full| naive_as_of(&all, &status.table, within, needs_full);
                let found = (status.repaired_at, status.fully_repaired_at);
                assert_eq!(found, (naive(*only, false), naive(*only, true)), "seed {seed}");
                assert_eq!(status.percent == 100, status.repaired_at.is_some(), "seed {seed}");
                for name in ["dc1", "dc2"].into_iter().filter(|_| only.is_none()) {
                    let within = *status.data_centers.get(name).unwrap_or(&status.repaired_at);
                    assert_eq!(within, naive(Some(name), false), "seed {seed} in {name}");
                }
                *if status.repaired_at.is_some() { &mut complete } else { &mut incomplete } += 1;
            }
        }
    }
    assert!(complete > 1_000 && incomplete > 1_000, "{complete} and {incomplete}");
}

#[test]
fn other_partitioners_are_covered_up_to_their_ends() {
    let (half, max) = ((1_u128 << 126).to_string(), (1_u128 << 127).to_string());
    for (partitioner, first, rest) in [
        (Partitioner::Random, ("-1", &*half), (&*half, &*max)),
        (Partitioner::ByteOrdered, ("40", "c0"), ("c0", "40")),
    ] {
        let (mut history, mut repairs) = (watched("dc1=3"), KeyspaceRepairs::default());
        for (range, expected) in
            [(("no token", "00"), (0, None)), (first, (50, None)), (rest, (100, Some(START)))]
        {
            repairs.add(partitioner, &repair(START, &[range]), START);
            history.set_repairs("shop", &mut repairs);
            let status = first_status(&history, START);
            assert_eq!((status.percent, status.repaired_at), expected, "{range:?}");
        }
    }
}

#[test]
fn stored_size_does_not_grow_with_the_repairs() {
    let (mut history, mut repairs) = (watched("dc1=3"), KeyspaceRepairs::default());
    let mut sizes = Vec::new();
    for week in 0..5 {
        // Each week has other cuts and one more table.
        let tables = Vec::from_iter((0..=week).map(|number| format!("t{number}")));
        for part in 0..500_i64 {
            let cut = |part: i64| 1_000_000 + part % 500 * 1_000 + week as i64;
            let ranges = repair(START + week * DAY + part as u64, &[(cut(part), cut(part + 1))]);
            let ranges = RepairedRanges { tables: tables.clone(), ..ranges };
            repairs.add(Partitioner::Murmur3, &ranges, u64::MAX);
        }
        history.set_repairs("shop", &mut repairs);
        sizes.push(serde_json::to_string(&repairs).unwrap().len());
    }
    assert!(sizes[4] < sizes[0] + 100, "{sizes:?}");
    assert!(serde_json::to_string(&history).unwrap().len() < 2_000);
}

#[test]
fn repairs_of_dropped_tables_are_forgotten() {
    let (mut history, mut repairs) = (watched("dc1=3"), KeyspaceRepairs::default());
    let mut sizes = Vec::new();
    for day in 1..6 {
        let (now, tables) = (START + day * DAY, vec!["a".to_owned(), format!("day{day}")]);
        let schema = Vec::from_iter(tables.iter().map(|name| table(name)));
        history.set_schema(&topology("dc1=3"), Ok(&schema), now);
        let ranges = RepairedRanges { tables, ..repair(now, &[(0, 5), (5, 0)]) };
        repairs.add(Partitioner::Murmur3, &ranges, now);
        history.set_repairs("shop", &mut repairs);
        assert_eq!(first_status(&history, now).repaired_at, Some(now));
        sizes.push(serde_json::to_string(&repairs).unwrap().len());
    }
    assert_eq!(sizes[4], sizes[0]);
}

#[test]
fn restored_table_is_due_until_a_later_repair() {
    for (name, applies) in
        [(None, true), (Some("shop"), true), (Some("shop.a"), true), (Some("shop.b"), false)]
    {
        let (mut history, now) = (watched("dc1=3"), START + 2 * DAY);
        repair_all(&mut history, START + DAY);
        for at in [now, START] {
            history.add_restore(&Vec::from_iter(name.map(String::from)), at);
        }
        let status = first_status(&history, now);
        assert_eq!([status.state == RepairState::Due, status.repaired_at.is_none()], [applies; 2]);
        assert_eq!(status.deadline, Some(START + 11 * DAY));
        repair_all(&mut history, now);
        let status = first_status(&history, now);
        assert_eq!((status.state, status.restored_at), (RepairState::Ok, None));
    }
}

#[test]
fn repair_of_a_table_that_a_restore_created_counts() {
    for name in ["shop.b", "shop"] {
        let mut history = watched("dc1=3");
        history.add_restore(&[name.into()], START + 1);
        repair_all(&mut history, START + 2);
        history.set_schema(&topology("dc1=3"), Ok(&[table("b")]), START + DAY);
        assert_eq!(first_status(&history, START + DAY).repaired_at, Some(START + 2));
    }
}

#[test]
fn groups_are_forgotten_without_a_complete_repair() {
    let (mut history, mut repairs) = (watched("dc1=3"), KeyspaceRepairs::default());
    for day in 1..4 {
        let (now, mut rest) = (START + day * DAY, Vec::from(TABLES.map(String::from)));
        for tables in [vec![rest.remove(day as usize % 3)], rest] {
            let half = RepairedRanges { tables, ..repair(now, &[(0, i64::MAX)]) };
            repairs.add(Partitioner::Murmur3, &half, now);
        }
        history.set_repairs("shop", &mut repairs);
        assert_eq!(first_status(&history, now).percent, 50);
        assert_eq!(json!(repairs)["scopes"].as_array().unwrap().len(), 2);
    }
}

/// Each half of the ring groups the tables in its own way, so no group covers the ring.
#[test]
fn changing_groups_add_up_and_are_forgotten() {
    let (mut history, mut repairs) = (watched("dc1=3"), KeyspaceRepairs::default());
    let mut sizes = Vec::new();
    for day in 1..4 {
        let now = START + day * DAY;
        for (range, alone) in [((0, 5), day), ((5, 0), day + 1)] {
            let mut rest = Vec::from(TABLES.map(String::from));
            for tables in [vec![rest.remove(alone as usize % 3)], rest] {
                let record = RepairedRanges { tables, ..repair(now, &[range]) };
                repairs.add(Partitioner::Murmur3, &record, now);
            }
        }
        history.set_repairs("shop", &mut repairs);
        assert_eq!(first_status(&history, now).repaired_at, Some(now));
        sizes.push(json!(repairs)["scopes"].as_array().unwrap().len());
    }
    assert_eq!(sizes, [4; 3]);
}

#[test]
fn repair_counts_no_later_than_its_record() {
    let (mut history, mut repairs) = (watched("dc1=3"), KeyspaceRepairs::default());
    repairs.add(Partitioner::Murmur3, &repair(u64::MAX, &[(0, 5), (5, 0)]), START);
    history.set_repairs("shop", &mut repairs);
    assert_eq!(first_status(&history, START).repaired_at, Some(START));
}

#[test]
fn table_is_due_before_it_is_overdue() {
    use RepairState::{Due, New, Ok, Overdue};
    let mut history = watched("dc1=3");
    let states = |history: &ClusterHistory, from: u64| {
        [8 * DAY - 1, 8 * DAY, 10 * DAY - 1, 10 * DAY]
            .map(|it| first_status(history, from + it).state)
    };
    assert_eq!(states(&history, START), [New, Due, Due, Overdue]);
    // Reading the tables again must not postpone the deadline.
    history.set_schema(&topology("dc1=3"), Result::Ok(&[table("a")]), START + 9 * DAY);
    assert_eq!(first_status(&history, START).deadline, Some(START + 10 * DAY));
    repair_all(&mut history, START + 20 * DAY);
    assert_eq!(states(&history, START + 20 * DAY), [Ok, Due, Due, Overdue]);
}

#[test]
fn new_table_inherits_no_repair() {
    let (topology, repaired) = (topology("dc1=3"), START + DAY);
    let (before, after, now) = (repaired - 1, repaired + 1, repaired + DAY);
    // The table's name and id, whether the tables were read before, and when its age begins.
    for (name, id, was_read, expected) in [
        ("a", PLAIN_ID.into(), true, Ok(repaired)),
        ("b", id_at(before), true, Ok(repaired)),
        ("b", id_at(after), true, Err(after)),
        ("a", id_at(after), true, Err(after)),
        ("a", id_at(START - DAY), true, Err(now)),
        ("b", PLAIN_ID.into(), true, Err(now)),
        ("a", PLAIN_ID.into(), false, Ok(repaired)),
        ("a", id_at(before), false, Ok(repaired)),
        ("a", id_at(after), false, Err(now)),
    ] {
        let mut history = if was_read { watched("dc1=3") } else { ClusterHistory::default() };
        repair_all(&mut history, repaired);
        history.set_schema(&topology, Ok(&[TableSchema { id: id.clone(), ..table(name) }]), now);
        let status = first_status(&history, now);
        let found = status.repaired_at.ok_or(status.deadline.unwrap() - 10 * DAY);
        assert_eq!(found, expected, "{name} {id} {was_read}");
        assert_eq!(status.percent, if expected.is_ok() { 100 } else { 0 });
    }
}

#[test]
fn tables_that_need_no_repair_are_ignored() {
    use IgnoreReason::{NoGcGrace, OneReplica, Setting, SystemLog, TimeWindows};
    let cluster = ClusterFixture::new("dc1 r1 3, dc2 r1 1").system_keyspaces();
    let cluster = cluster.keyspace("shop", "dc1=3").keyspace("small", "dc2=3");
    let topology = cluster.keyspace("spread", "dc1=1 dc2=1").topology();
    let of = |keyspace: &str| TableSchema { keyspace: keyspace.into(), ..table("t") };
    let compaction = "org.apache.cassandra.db.compaction.TimeWindowCompactionStrategy".into();
    let tables = [
        table("a"),
        table("b"),
        TableSchema { gc_grace_s: 0, ..table("c") },
        TableSchema { compaction, ..table("d") },
        of("small"),
        of("spread"),
        of("system"),
        of("system_auth"),
        of("system_distributed"),
    ];
    let mut history = ClusterHistory::default();
    history.set_schema(&topology, Ok(&tables), START);
    let reasons = |no_alarm: &str| {
        let statuses = history.table_statuses(&[no_alarm.into()], START + 99 * DAY);
        assert!(
            statuses.iter().all(|it| it.ignored.is_none() == (it.state == RepairState::Overdue))
        );
        Vec::from_iter(
            statuses.iter().map(|it| (format!("{}.{}", it.keyspace, it.table), it.ignored)),
        )
    };
    let expected = [
        ("shop.a", None),
        ("spread.t", None),
        ("shop.b", Some(Setting)),
        ("shop.c", Some(NoGcGrace)),
        ("shop.d", Some(TimeWindows)),
        ("small.t", Some(OneReplica)),
        ("system_auth.t", Some(OneReplica)),
        ("system_distributed.t", Some(SystemLog)),
    ];
    assert_eq!(reasons("shop.b"), expected.map(|(name, reason)| (name.to_owned(), reason)));
    for (no_alarm, overdue) in [("shop", 1), ("*", 0), ("sho", 3)] {
        assert_eq!(reasons(no_alarm).iter().filter(|it| it.1.is_none()).count(), overdue);
    }
}

#[test]
fn unreadable_tables_are_unknown_or_the_last_known() {
    let mut unknown = ClusterHistory::default();
    repair_all(&mut unknown, START);
    let mut known = watched("dc1=3");
    for (history, expected) in [
        (&mut unknown, ("*", RepairState::Unknown, Some(START))),
        (&mut known, ("a", RepairState::Overdue, None)),
    ] {
        history.set_schema(&topology("dc1=3"), Err("no CQL"), START + 11 * DAY);
        let status = first_status(history, START + 11 * DAY);
        assert_eq!((&*status.table, status.state, status.repaired_at), expected);
        assert_eq!(history.tables_problem.as_deref(), Some("no CQL"));
    }
}

#[test]
fn backup_is_complete_only_with_all_nodes_and_keyspaces() {
    let began = |change: &dyn Fn(&mut JobDefinition), last: Outcome, end: Option<JobEnd>| {
        let mut created = created_record(topology("dc1=3"), Policy::default());
        created.command.name = "backup".into();
        created.command.arguments.insert("list".into(), json!(false));
        change(&mut created);
        let mut steps = Vec::new();
        for node in created.targets.iter().copied() {
            let outcome = if node == NodeId(5) { last.clone() } else { Outcome::Done("".into()) };
            let is_done = matches!(outcome, Outcome::Done(_));
            steps.push(Transition::Started { node, attempt: 1, generation: None });
            steps.push(Transition::Ended { node, outcome });
            steps.extend(is_done.then_some(Transition::Confirmed { node }));
        }
        steps.extend(end.map(|end| Transition::Finished { end }));
        let mut view = view_of(created, START);
        for step in steps {
            view.apply(&JournalEntry { at: START + DAY, record: Record::Step(step) }).unwrap();
        }
        BackupReports::default().complete_backup(&view).map(|backup| backup.began_at)
    };
    let (done, completed) = (|| Outcome::Done("".into()), || Some(JobEnd::Completed));
    assert_eq!(began(&|_| {}, done(), completed()), Some(START));
    assert_eq!(began(&|_| {}, done(), None), None);
    assert_eq!(began(&|_| {}, Outcome::Skipped("it is down".into()), completed()), None);
    assert_eq!(began(&|it| it.command.name = "snapshot".into(), done(), completed()), None);
    assert_eq!(began(&|job| job.command.reports_backups = Some(false), done(), completed()), None);
    assert_eq!(began(&|it| it.targets.retain(|id| id.0 > 0), done(), completed()), None);
    for (name, value) in [("keyspace-name", json!(["shop"])), ("list", json!(true))] {
        let give = |it: &mut JobDefinition| {
            it.command.arguments.insert(name.into(), value.clone());
        };
        assert_eq!(began(&give, done(), completed()), None, "{name}");
    }
}
