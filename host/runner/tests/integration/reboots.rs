//! Actions that take their node down, in virtual time: another boot is their end.

use crate::fake::{Cluster, Play, command, shell};
use quorate_journal::{AWAY, ActionClose, JobView, Place, Record};
use quorate_ports::{ActionEnd, CommandHost, Exit, OnLost, Outcome, Work};
use quorate_schedule::{End, Phase, Policy};
use std::{sync::Arc, time::Duration};

/// A command that reboots its node, and says how that ended.
fn reboots() -> Arc<dyn CommandHost> {
    command(|_, calls| {
        Box::pin(async move {
            let reboot = Work { on_lost: OnLost::Expected, ..shell(&["reboot"]) };
            match calls.act(reboot).await {
                Ok(outcome) if outcome.exit == Exit::Code(0) => Outcome::Done("back".into()),
                Ok(outcome) => {
                    Outcome::Failed { code: "exit".into(), message: outcome.exit.to_string() }
                }
                Err(error) => Outcome::Failed { code: "act".into(), message: error.to_string() },
            }
        })
    })
}

/// Nobody gets in from 10 s after the action's end on, and another boot is there after 100 s.
fn goes(since: Duration) -> Option<&'static str> {
    match since.as_secs() {
        0..10 => Some("b1"),
        10..100 => None,
        _ => Some("b2"),
    }
}

fn play(policy: Policy, machine: fn(Duration) -> Option<&'static str>, end: ActionEnd) -> Play {
    let change = |cluster: &mut Cluster| {
        cluster.machine = Some(Box::new(machine));
        *cluster.ends.get_mut().unwrap() = Some(Ok(end));
    };
    Play::with(1, policy, reboots(), change, usize::MAX)
}

/// How the action ended, as it is written down, and when, in seconds since the job began.
fn close(play: &Play) -> (ActionClose, u64) {
    let records = play.store.records.lock().unwrap();
    let finished = records.iter().find_map(|stamped| match &stamped.record {
        Record::Finished { close, .. } => Some((close.clone(), stamped.at)),
        _ => None,
    });
    let (close, at) = finished.unwrap();
    (close, (at - 1_000_000) / 1000)
}

fn told(play: &Play) -> Option<Outcome> {
    let view = JobView::fold(play.store.records.lock().unwrap().iter()).unwrap();
    view.job.nodes().values().next().unwrap().outcome.clone()
}

#[tokio::test(start_paused = true)]
async fn an_action_that_takes_its_node_down_ends_with_another_boot_whatever_comes_first() {
    let ends = [
        ActionEnd::Exited(Exit::Code(0)),
        ActionEnd::Lost("its supervisor is gone".into()),
        // What a shell says of a program that the machine ended as it went down.
        ActionEnd::Exited(Exit::Code(143)),
    ];
    for end in ends {
        let play = play(Policy::default(), goes, end);
        assert_eq!(play.drive().await.unwrap(), Some(End::Completed));
        let (close, at) = close(&play);
        assert_eq!(close, ActionClose::TookDown);
        assert!((100..115).contains(&at), "{at}");
        let order = ["acted 1", "waiting until it is back", "took-down"];
        assert!(order.map(|text| play.tale.place(text)).is_sorted(), "{:#?}", play.tale.all());
        assert_eq!(play.tale.beginning("act ").len(), 1);
    }
}

#[tokio::test(start_paused = true)]
async fn an_action_that_fails_is_believed_once_its_node_has_run_on_for_a_while() {
    let failed = ActionEnd::Exited(Exit::Code(1));
    let play = play(Policy::default(), |_| Some("b1"), failed.clone());
    assert_eq!(play.drive().await.unwrap(), Some(End::Failed { failed: 1, left: 0 }));
    let (end, at) = close(&play);
    assert_eq!(end, ActionClose::Exited(Exit::Code(1)));
    assert!((45..60).contains(&at), "{at}");

    // systemd was told, and its answer came too late.
    let play = self::play(Policy::default(), goes, failed);
    assert_eq!(play.drive().await.unwrap(), Some(End::Completed));
    assert_eq!(close(&play).0, ActionClose::TookDown);
}

#[tokio::test(start_paused = true)]
async fn why_nobody_gets_in_to_a_machine_that_may_be_back_is_told_once() {
    let machine = |since: Duration| match since.as_secs() {
        0..10 => Some("b1"),
        10..50 => None,
        50..200 => Some("refuses: another host key"),
        _ => Some("b2"),
    };
    let play = play(Policy::default(), machine, ActionEnd::Exited(Exit::Code(0)));
    assert_eq!(play.drive().await.unwrap(), Some(End::Completed));
    let records = play.store.records.lock().unwrap();
    let told = records.iter().filter_map(|stamped| match &stamped.record {
        Record::Connection { text, .. } => Some(text.clone()),
        _ => None,
    });
    let told: Vec<String> = told.collect();
    assert!(told.len() == 1 && told[0].contains("another host key"), "{told:?}");
}

#[tokio::test(start_paused = true)]
async fn a_node_that_runs_on_is_waited_for_five_minutes() {
    let ended = ActionEnd::Exited(Exit::Code(0));
    let play = play(Policy::default(), |_| Some("b1"), ended.clone());
    assert_eq!(play.drive().await.unwrap(), Some(End::Failed { failed: 1, left: 0 }));
    let (close, at) = close(&play);
    assert_eq!(close, ActionClose::Exited(Exit::Code(0)));
    assert!((300..312).contains(&at), "{at}");
    assert!(play.tale.has("it ended well, and the node wasn't started anew in 30"));
}

#[tokio::test(start_paused = true)]
async fn a_node_that_does_not_come_back_fails_with_its_time_and_is_not_lost() {
    let policy = || Policy { timeout_ms: Some(600_000), ..Policy::default() };
    let away = |since: Duration| (since.as_secs() < 10).then_some("b1");
    for end in [ActionEnd::Exited(Exit::Code(0)), ActionEnd::Lost("its supervisor is gone".into())]
    {
        let play = play(policy(), away, end);
        assert_eq!(play.drive().await.unwrap(), Some(End::Failed { failed: 1, left: 0 }));
        assert_eq!(close(&play).0, ActionClose::TookDown);
        let view = JobView::fold(play.store.records.lock().unwrap().iter()).unwrap();
        let run = view.job.nodes().values().next().unwrap();
        assert!(run.out && run.phase == Phase::Failed, "{run:?}");
        assert!(view.lost_nodes().is_empty());
    }
}

#[tokio::test(start_paused = true)]
async fn a_machine_that_takes_its_connection_along_counts_as_away() {
    let change = |cluster: &mut Cluster| {
        (cluster.breaks, cluster.takes) = (true, Duration::from_secs(10_000));
    };
    let policy = Policy { timeout_ms: Some(600_000), ..Policy::default() };
    let play = Play::with(1, policy, reboots(), change, usize::MAX);
    assert_eq!(play.drive().await.unwrap(), Some(End::Failed { failed: 1, left: 0 }));
    let view = JobView::fold(play.store.records.lock().unwrap().iter()).unwrap();
    assert_eq!(view.progress.values().next().unwrap(), AWAY);
}

#[tokio::test(start_paused = true)]
async fn nothing_reboots_where_that_could_not_be_seen_or_would_be_this_machine() {
    let ended = || ActionEnd::Exited(Exit::Code(0));
    let blind = play(Policy::default(), |_| Some(""), ended());
    let mut here = play(Policy::default(), goes, ended());
    here.view.created.place = Place::Here { directory: "/".into(), nodetool: false };
    for (play, why) in [(blind, "doesn't tell one boot from another"), (here, "this machine")] {
        assert_eq!(play.drive().await.unwrap(), Some(End::Failed { failed: 1, left: 0 }));
        let Some(Outcome::Failed { message, .. }) = told(&play) else { panic!() };
        assert!(message.contains(why), "{message}");
        assert!(play.tale.beginning("act ").is_empty());
    }
}
