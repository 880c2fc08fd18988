//! Which process a node had before its command: a nodetool that says wrongly that nothing runs
//! there makes no process a new one.

use crate::fake;
use crate::fake::{Play, once};
use quorate_ring::NodeId;
use quorate_schedule::{End, Gate, Job, Policy};
use std::{
    sync::atomic::{AtomicUsize, Ordering},
    time::Duration,
};

const STOPPED: &str = "Error response from daemon: Container 3f9c is not running\n";

/// A job of one node of three that asks for a new process, and whose command does nothing. The
/// node's `info` fails at first, so many times; `down` is what all show as down.
fn play(failing: usize, down: Option<u8>) -> Play {
    let gates = [Gate::NewProcess].into();
    let policy = Policy { gates, timeout_ms: Some(60_000), ..Policy::default() };
    let mut play = Play::new(3, policy.clone(), once());
    play.takes(Job::new(fake::topology(3), &[NodeId(0)].into(), policy).unwrap());
    play.cluster.down.lock().unwrap().extend(down);
    let left = AtomicUsize::new(failing);
    *play.cluster.fails.lock().unwrap() = Some(Box::new(move |node, command| {
        let less = |left: usize| left.checked_sub(1);
        let fails = (node, command) == (1, "info")
            && left.fetch_update(Ordering::Relaxed, Ordering::Relaxed, less).is_ok();
        fails.then_some(STOPPED)
    }));
    play
}

#[tokio::test(start_paused = true)]
async fn a_process_that_seems_gone_while_others_show_it_is_no_new_one_afterwards() {
    let play = play(2, None);
    let end = play.drive().await.unwrap();
    assert_eq!(end, Some(End::Failed { failed: 1, left: 0 }), "{:#?}", play.tale.all());
    let why = "nodetool says that nothing runs there, and 10.0.0.1 shows it as UN";
    assert!(play.tale.place(why) < play.tale.place("act k1/"), "{:#?}", play.tale.all());
    // It was asked again, and had a process.
    assert!(play.tale.has("\"generation\":1795308475"), "{:#?}", play.tale.all());
    assert!(play.tale.has("same-process"), "{:#?}", play.tale.all());
}

/// What says so is right about a node that others show as down as well: any process is a new one
/// there.
#[tokio::test(start_paused = true)]
async fn a_process_that_others_show_as_gone_is_gone() {
    let play = play(1, Some(1));
    let up = async {
        while !play.tale.has("acted 1") {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        play.cluster.down.lock().unwrap().clear();
    };
    let (end, ()) = tokio::join!(play.drive(), up);
    assert_eq!(end.unwrap(), Some(End::Completed));
}
