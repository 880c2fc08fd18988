//! What a job does while its outputs can't be kept here.

use crate::fake;
use crate::fake::{Play, once};
use quorate_journal::JobView;
use quorate_ports::Stream;
use quorate_runner::Stop;
use quorate_schedule::{End, Impact, Phase, Policy};
use std::{sync::atomic::Ordering::Relaxed, time::Duration};
use tokio::time::sleep;

#[tokio::test(start_paused = true)]
async fn outputs_that_cannot_be_opened_hold_the_node_until_they_can() {
    let play = Play::new(1, Policy { impact: Impact::None, ..Policy::default() }, once());
    play.outputs.faults.failing_opens.store(5, Relaxed);
    assert_eq!(play.drive().await.unwrap(), Some(End::Completed));
    let connection = play.tale.holding("\"connection\"");
    assert!(connection.len() == 2, "{connection:?}");
    assert!(connection[0].contains("can't be opened here: out: no space left on device"));
    assert!(connection[1].contains("the outputs are open"), "{connection:?}");
    assert!(play.tale.place("can't be opened here") < play.tale.place("act "));
}

#[tokio::test(start_paused = true)]
async fn a_round_that_is_too_old_once_the_outputs_are_open_starts_nothing() {
    let play = Play::new(1, Policy::default(), once());
    // The pauses between them add up to more than a round may be old.
    play.outputs.faults.failing_opens.store(12, Relaxed);
    assert_eq!(play.drive().await.unwrap(), Some(End::Completed));
    assert!(play.tale.place("\"not-started\"") < play.tale.place("\"put-back\""));
    assert!(play.tale.place("\"put-back\"") < play.tale.place("act "));
    assert_eq!(play.tale.holding("act ").len(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_node_whose_time_is_over_while_its_outputs_cannot_be_opened_gets_nothing() {
    let policy = Policy { impact: Impact::None, timeout_ms: Some(60_000), ..Policy::default() };
    let play = Play::new(1, policy, once());
    play.outputs.faults.failing_opens.store(u32::MAX, Relaxed);
    assert_eq!(play.drive().await.unwrap(), Some(End::Failed { failed: 1, left: 0 }));
    assert!(play.tale.holding("act ").is_empty());
    assert_eq!(play.tale.holding("\"timed-out\"").len(), 1);
}

/// A job whose one node prints something within its time, which can't be kept so many times.
fn printing(unwritable: u32) -> Play {
    let prints = |cluster: &mut fake::Cluster| {
        cluster.prints =
            vec![(Stream::Stdout, b"one\n".to_vec()), (Stream::Stdout, b"two\n".to_vec())];
    };
    let policy = Policy { impact: Impact::None, timeout_ms: Some(60_000), ..Policy::default() };
    let play = Play::with(1, policy, once(), prints, usize::MAX);
    play.outputs.faults.unwritable_pieces.store(unwritable, Relaxed);
    play
}

#[tokio::test(start_paused = true)]
async fn what_cannot_be_kept_here_is_held_and_not_lost_whatever_the_nodes_time_is() {
    // Ten minutes long.
    let play = printing(30);
    assert_eq!(play.drive().await.unwrap(), Some(End::Failed { failed: 1, left: 0 }));
    let view = JobView::fold(play.store.records.lock().unwrap().iter()).unwrap();
    assert_eq!(view.job.nodes().values().next().unwrap().phase, Phase::Failed);
    // `--retry-failed` takes it up: it is known how it ended.
    assert!(view.lost().next().is_none() && view.unfinished().next().is_none());
    let files = play.outputs.disk.files.lock().unwrap();
    assert_eq!(files["10.0.0.1/Stdout"], b"one\ntwo\n");
    assert_eq!(files["10.0.0.1/status"], b"exit status 0");
}

#[tokio::test(start_paused = true)]
async fn a_person_can_leave_while_the_end_of_a_node_is_held() {
    let play = printing(u32::MAX);
    let leave = async {
        sleep(Duration::from_secs(1_800)).await;
        assert!(play.tale.place("\"timed-out\"") < play.tale.place("{\"finished\":{\"end\""));
        play.stop.send_replace(Stop::Now);
    };
    let (end, ()) = tokio::join!(play.drive(), leave);
    assert_eq!(end.unwrap(), Some(End::Failed { failed: 1, left: 0 }));
    assert!(play.tale.holding("no word came of its end").is_empty());
}
