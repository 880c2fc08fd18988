//! Measures reading and folding a long journal: a million records of a job over 1,000 nodes, as
//! `continue` reads them. The baseline is the time to parse the same lines as untyped JSON values.
#![allow(clippy::unwrap_used, clippy::disallowed_methods, clippy::disallowed_macros, missing_docs)]

use quorate_fixtures::{ClusterFixture, created_record};
use quorate_journal::{JobView, JournalEntry, Record, RunHistory, RunStart, decode, encode};
use quorate_ring::NodeId;
use quorate_schedule::{NodePhase, Policy, Transition};
use std::{
    collections::BTreeSet,
    hint::black_box,
    time::{Duration, Instant},
};

const NODES: u32 = 1_000;
const RECORDS: usize = 1_000_000;
const REPEATS: usize = 5;

/// The median of several runs.
fn median_time<T>(mut run: impl FnMut() -> T) -> Duration {
    let mut times: Vec<Duration> = (0..REPEATS)
        .map(|_| {
            let started = Instant::now();
            black_box(run());
            started.elapsed()
        })
        .collect();
    times.sort_unstable();
    times[REPEATS / 2]
}

/// Returns a generator of the records of one action of the simulator's restart, for any node and
/// ordinal.
fn action_records() -> impl FnMut(u32, u32) -> [Record; 3] {
    let text = include_str!("../tests/journals/format-3.jsonl");
    let records: Vec<Record> = text.lines().map(|line| decode(line).unwrap().record).collect();
    let find = |is: fn(&Record) -> bool| records.iter().find(|record| is(record)).unwrap().clone();
    let intended = find(|record| matches!(record, Record::Intended { .. }));
    let finished = find(|record| matches!(record, Record::Finished { .. }));
    let answered = find(|record| matches!(record, Record::Answered { request: None, .. }));
    move |of, ordinal| {
        let mut all = [intended.clone(), finished.clone(), answered.clone()];
        for record in &mut all {
            match record {
                Record::Intended { node, action, details, .. } => {
                    (*node, action.seq) = (NodeId(of), ordinal);
                    details.as_mut().unwrap().call = ordinal;
                }
                Record::Finished { node, action, .. } => {
                    (*node, action.seq) = (NodeId(of), ordinal);
                }
                Record::Answered { node, call, .. } => (*node, *call) = (NodeId(of), ordinal),
                other => unreachable!("{other:?}"),
            }
        }
        all
    }
}

/// The lines of a job whose nodes all run, each in the middle of a long command.
fn lines() -> Vec<String> {
    let racks: Vec<String> = (1..=10).map(|rack| format!("dc1 r{rack} {}", NODES / 10)).collect();
    let topology =
        ClusterFixture::new(&racks.join(", ")).vnodes(16).keyspace("shop", "dc1=3").topology();
    let facts = |node: NodeId| {
        let text = include_str!("../tests/journals/format-3.jsonl");
        let run = text.lines().find_map(|line| match decode(line).unwrap().record {
            Record::Run { start, .. } => Some(*start),
            _ => None,
        });
        (node, run.unwrap())
    };
    let created = created_record(topology, Policy::default());
    let mut records = vec![
        Record::Created(Box::new(created)),
        Record::Step(Transition::RunnerStarted { stop_after: None, same_run: false }),
    ];
    let (_, start): (_, RunStart) = facts(NodeId(0));
    for node in (0..NODES).map(NodeId) {
        records.push(Record::Step(Transition::Started { node, attempt: 1, generation: None }));
        records.push(Record::Run { node, attempt: 1, start: Box::new(start.clone()) });
    }
    let mut actions = action_records();
    let mut ordinal = 0;
    while records.len() < RECORDS {
        ordinal += 1;
        (0..NODES).for_each(|node| records.extend(actions(node, ordinal)));
    }
    let stamped = records.into_iter().map(|record| JournalEntry { at: 1, record });
    stamped.map(|record| encode(&record).unwrap()).collect()
}

fn main() {
    let lines = lines();
    let bytes: usize = lines.iter().map(String::len).sum();
    println!("{} records, {} MB", lines.len(), bytes / 1_000_000);
    let baseline = median_time(|| {
        let read = |line: &String| serde_json::from_str::<serde_json::Value>(line).unwrap();
        lines.iter().map(read).filter(|value| value.is_object()).count()
    });
    println!("as JSON values   {:.2} s", baseline.as_secs_f64());
    let fold = median_time(|| {
        let mut view = JobView::new(&decode(&lines[0]).unwrap()).unwrap();
        lines[1..].iter().for_each(|line| view.apply(&decode(line).unwrap()).unwrap());
        view
    });
    println!("read and folded  {:.2} s", fold.as_secs_f64());
    let records: Vec<JournalEntry> = lines.iter().map(|line| decode(line).unwrap()).collect();
    let view = JobView::fold(&records).unwrap();
    let nodes: BTreeSet<NodeId> = view.job.in_phase(NodePhase::Running).collect();
    let runs = median_time(|| RunHistory::from_journal(&records, &nodes).unwrap());
    println!("{} runs to repeat  {:.2} s", nodes.len(), runs.as_secs_f64());
}
