//! What people ask of a running job, as far as it reaches nodes.

use crate::fake;
use crate::fake::{Play, Tale, command, once, shell};
use quorate_journal::{History, JobView, Record, Stamped};
use quorate_ports::{ActionEnd, Outcome};
use quorate_ring::NodeId;
use quorate_runner::{Retry, Stop, TakeUp};
use quorate_schedule::{
    End, FailureBudget, Impact, Instruction, Phase, Policy, Setting, Strategy, Transition,
};
use std::{
    sync::{Arc, atomic::Ordering},
    time::Duration,
};
use tokio::time::sleep;

/// One node whose action takes a day.
fn slow(policy: Policy) -> Play {
    let slow = |cluster: &mut fake::Cluster| cluster.takes = Duration::from_secs(86_400);
    Play::with(3, policy, once(), slow, usize::MAX)
}

/// Waits until the tale has a line with this text.
async fn told(tale: &Arc<Tale>, text: &str) {
    while !tale.has(text) {
        sleep(Duration::from_millis(100)).await;
    }
}

fn after(play: &Play) -> JobView {
    JobView::fold(&*play.store.records.lock().unwrap()).unwrap()
}

#[tokio::test(start_paused = true)]
async fn what_runs_on_a_node_is_ended_there_before_the_job_says_so() {
    let play = slow(Policy::default());
    let asks = async {
        told(&play.tale, "\"intended\"").await;
        sleep(Duration::from_secs(5)).await;
        play.people.ask(Instruction::Cancel { kill: true });
    };
    let (end, ()) = tokio::join!(play.drive(), asks);
    assert_eq!(end.unwrap(), Some(End::Failed { failed: 1, left: 2 }));
    assert!(play.tale.place("end ") < play.tale.place("\"killed\""));
    assert!(play.tale.place("\"finished\":{\"action\"") < play.tale.place("\"killed\""));
    let view = after(&play);
    assert!(view.lost_nodes().is_empty() && view.unfinished().next().is_none());
    let failed = view.job.nodes().values().find(|run| run.phase == Phase::Failed).unwrap();
    let Some(Outcome::Failed { message, .. }) = &failed.outcome else { panic!("{failed:?}") };
    assert!(message.ends_with("Cassandra runs there"), "{message}");
}

#[tokio::test(start_paused = true)]
async fn who_takes_up_a_job_that_was_to_be_killed_ends_what_runs_and_repeats_nothing() {
    let play = slow(Policy::default());
    let stop = play.stop.clone();
    let leaves = async {
        told(&play.tale, "\"intended\"").await;
        stop.send_replace(Stop::Now);
    };
    let (end, ()) = tokio::join!(play.drive(), leaves);
    assert_eq!(end.unwrap(), None);
    let records = play.store.records.lock().unwrap().clone();
    let mut next = slow(Policy::default());
    next.goes_on(records, Retry::default());
    let by = || "anna@bastion".to_owned();
    let what = Instruction::Cancel { kill: true };
    let instructed = quorate_schedule::Instructed { id: 1, at: 0, by: by(), what };
    next.view.job.instructed_meanwhile(instructed, next.deps.clock.now());
    assert_eq!(next.drive().await.unwrap(), Some(End::Failed { failed: 1, left: 2 }));
    assert_eq!(next.tale.beginning("end ").len(), 1);
    assert!(!next.tale.has("\"intended\""));
}

#[tokio::test(start_paused = true)]
async fn a_node_whose_machine_is_gone_for_good_is_given_up_and_runs_again_later() {
    let run = command(|input, effects| {
        Box::pin(async move {
            if input.context.attempt == 1 && input.node.key.ends_with(".1") {
                effects.act(shell(&["true"])).await.unwrap();
            }
            Outcome::Done(String::new())
        })
    });
    let slow = |cluster: &mut fake::Cluster| cluster.takes = Duration::from_secs(86_400);
    let play = Play::with(3, Policy::default(), run, slow, usize::MAX);
    let asks = async {
        told(&play.tale, "\"intended\"").await;
        let node = after(&play).unfinished().next().unwrap().0;
        // What is left would be held by that node alone, and the job over.
        play.people.ask(Instruction::Pause);
        play.people.ask(Instruction::Skip(node));
        told(&play.tale, "\"skip\"").await;
        play.people.ask(Instruction::Retry(node));
        play.people.ask(Instruction::Resume);
        node
    };
    let (end, node) = tokio::join!(play.drive(), asks);
    assert_eq!(end.unwrap(), Some(End::Completed));
    assert_eq!(after(&play).job.nodes()[&node].attempt, 2);
    assert_eq!(play.tale.beginning("end ").len(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_node_that_was_lost_runs_again_after_its_old_program_was_ended() {
    let policy =
        Policy { impact: Impact::None, max_failures: FailureBudget::Nodes(1), ..Policy::default() };
    let run = command(|input, effects| {
        Box::pin(async move {
            match effects.act(shell(&["true"])).await {
                // The others give a person the time to ask.
                Ok(_) if input.context.attempt == 1 => {
                    effects.sleep(60_000).await;
                    Outcome::Done(String::new())
                }
                Ok(_) => Outcome::Done(String::new()),
                Err(error) => Outcome::Failed { code: "act".into(), message: error.to_string() },
            }
        })
    });
    let play = Play::with(2, policy, run, |_| {}, usize::MAX);
    play.cluster.queued.lock().unwrap().push_back(Ok(ActionEnd::Lost("no status".into())));
    let asks = async {
        told(&play.tale, "\"ended\"").await;
        let node = *after(&play).lost_nodes().first().unwrap();
        play.people.ask(Instruction::Retry(node));
    };
    let (end, ()) = tokio::join!(play.drive(), asks);
    assert_eq!(end.unwrap(), Some(End::Completed));
    assert_eq!(play.tale.beginning("end ").len(), 1);
    assert!(after(&play).unsettled.is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_signal_is_written_down_as_what_it_asks_for_and_once() {
    let play = Play::new(3, Policy::default(), once());
    let asks = async {
        told(&play.tale, "\"intended\"").await;
        play.stop.send_replace(Stop::Starting);
        sleep(Duration::from_millis(10)).await;
        play.stop.send_replace(Stop::Starting);
    };
    let (end, ()) = tokio::join!(play.drive(), asks);
    assert_eq!(end.unwrap(), Some(End::Stopped { left: 2 }));
    let records = play.store.records.lock().unwrap();
    let by: Vec<_> = records
        .iter()
        .filter_map(|record| match &record.record {
            Record::Step(Transition::Instructed { instructed, .. }) => Some(&*instructed.by),
            _ => None,
        })
        .collect();
    assert_eq!(by, ["ben@laptop"]);
}

/// A process that leaves its node in the middle of an action that takes a day, and what it wrote.
async fn left(policy: Policy) -> Vec<Stamped> {
    let play = slow(policy);
    let stop = play.stop.clone();
    let leaves = async {
        told(&play.tale, "\"intended\"").await;
        sleep(Duration::from_secs(1)).await;
        stop.send_replace(Stop::Now);
    };
    let (end, ()) = tokio::join!(play.drive(), leaves);
    assert_eq!(end.unwrap(), None);
    play.store.records.lock().unwrap().clone()
}

#[tokio::test(start_paused = true)]
async fn what_is_ended_right_after_a_take_over_is_what_the_process_before_began() {
    let records = left(Policy::default()).await;
    let mut next = slow(Policy::default());
    next.goes_on(records, Retry::default());
    // The repeated run doesn't come to its action: the disk is full here.
    next.outputs.faults.failing_opens.store(u32::MAX, Ordering::Relaxed);
    let asks = async {
        sleep(Duration::from_secs(5)).await;
        next.people.ask(Instruction::Cancel { kill: true });
    };
    let (end, ()) = tokio::join!(next.drive(), asks);
    assert_eq!(end.unwrap(), Some(End::Failed { failed: 1, left: 2 }));
    assert!(!next.tale.has("taken up"));
    assert_eq!(next.tale.beginning("end ").len(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_node_that_was_given_up_keeps_no_later_process_from_going_on() {
    let records = left(Policy::default()).await;
    let mut next = slow(Policy::default());
    next.goes_on(records, Retry::default());
    let node = next.view.unfinished().next().unwrap().0;
    next.people.ask(Instruction::Skip(node));
    next.cluster.down.lock().unwrap().insert(node.0 as u8 + 1);
    assert_eq!(next.drive().await.unwrap(), Some(End::Failed { failed: 1, left: 2 }));
    let records = next.store.records.lock().unwrap().clone();
    let view = JobView::fold(&records).unwrap();
    assert!(view.lost_nodes().is_empty());
    let take_up = TakeUp::of(&view, &records, Retry::default()).unwrap();
    assert_eq!(take_up, TakeUp::default());
}

#[tokio::test(start_paused = true)]
async fn an_attempt_that_is_out_of_time_does_not_end_the_next_one() {
    let policy = Policy {
        timeout_ms: Some(30_000),
        max_failures: FailureBudget::Nodes(9),
        impact: Impact::None,
        strategy: Strategy::All,
        max_concurrency: Some(1),
        ..Policy::default()
    };
    let run = command(|input, effects| {
        Box::pin(async move {
            if input.context.attempt == 1 && input.node.key.ends_with(".1") {
                // Its word comes late.
                return match effects.act(shell(&["true"])).await {
                    Ok(_) => Outcome::Done("the first".into()),
                    Err(_) => Outcome::Done("late".into()),
                };
            }
            effects.sleep(15_000).await;
            Outcome::Done("the second".into())
        })
    });
    let slow = |cluster: &mut fake::Cluster| cluster.takes = Duration::from_secs(35);
    let play = Play::with(3, policy, run, slow, usize::MAX);
    let asks = async {
        told(&play.tale, "\"timed-out\"").await;
        // The loop waits for the journal, and hears of both at once: first of the person.
        *play.store.faults.busy.lock().unwrap() = Some("max-concurrency");
        play.people.ask(Instruction::Set(Setting::MaxConcurrency(9)));
        sleep(Duration::from_secs(1)).await;
        play.people.ask(Instruction::Retry(NodeId(0)));
        told(&play.tale, "acted 1").await;
        sleep(Duration::from_secs(1)).await;
        *play.store.faults.busy.lock().unwrap() = None;
    };
    let (end, ()) = tokio::join!(play.drive(), asks);
    assert_eq!(end.unwrap(), Some(End::Completed));
    let view = after(&play);
    let run = &view.job.nodes()[&NodeId(0)];
    assert_eq!((run.attempt, &run.outcome), (2, &Some(Outcome::Done("the second".into()))));
    let records = play.store.records.lock().unwrap();
    History::of(&records, &[NodeId(0)].into()).unwrap();
}
