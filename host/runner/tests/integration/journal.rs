//! What a job does while its journal can't be written, and once another process has it.

use crate::fake::{Play, once};
use quorate_journal::JobView;
use quorate_ports::StoreError;
use quorate_ring::NodeId;
use quorate_runner::{RunnerError, Stop};
use quorate_schedule::{End, Phase, Policy};
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// From this call on, and for so long, records with this text can't be written; nothing is run
/// meanwhile.
fn busy_for<'a>(
    play: &'a Play,
    text: &'static str,
    time: Duration,
) -> impl Future<Output = ()> + use<'a> {
    *play.store.faults.busy.lock().unwrap() = Some(text);
    async move {
        sleep(time).await;
        assert!(play.tale.beginning("act ").is_empty(), "{:#?}", play.tale.all());
        *play.store.faults.busy.lock().unwrap() = None;
    }
}

/// The third node is down from 300 s to 900 s after the beginning: nobody else runs anything before
/// it is back.
async fn the_third_dies(play: &Play) {
    sleep(Duration::from_secs(300)).await;
    play.cluster.down.lock().unwrap().insert(3);
    sleep(Duration::from_secs(600)).await;
    // The one that is down may go: nothing is lost by it.
    let others = ["act k1/10.0.0.1/", "act k1/10.0.0.2/"];
    let acted = others.iter().any(|text| !play.tale.beginning(text).is_empty());
    assert!(!acted, "{:#?}", play.tale.all());
    play.cluster.down.lock().unwrap().clear();
}

fn all_done(play: &Play, nodes: usize) {
    let view = JobView::fold(play.store.records.lock().unwrap().iter()).unwrap();
    assert!(view.job.nodes().values().all(|run| run.phase == Phase::Done && !run.out));
    assert_eq!(play.tale.beginning("act ").len(), nodes, "each once");
    let journal = play.journal_waits.lock().unwrap();
    assert_eq!(*journal, [Some("state.db: database is locked".to_owned()), None]);
}

#[tokio::test(start_paused = true)]
async fn a_busy_journal_holds_the_job_which_goes_on_by_itself() {
    // A moment: what was seen is still new.
    let play = Play::new(2, Policy::default(), once());
    let busy = busy_for(&play, "\"started\"", Duration::from_secs(3));
    let (end, ()) = tokio::join!(play.drive(), busy);
    assert_eq!(end.unwrap(), Some(End::Completed));
    all_done(&play, 2);
    assert!(play.tale.beginning("record").iter().all(|line| !line.contains("put-back")));
}

#[tokio::test(start_paused = true)]
async fn a_start_that_took_long_to_write_down_asks_for_a_new_round() {
    // Each three nodes share every range: with one down, none of the others may go.
    let play = Play::new(3, Policy::default(), once());
    let busy = busy_for(&play, "\"started\"", Duration::from_secs(600));
    let (end, (), ()) = tokio::join!(play.drive(), busy, the_third_dies(&play));
    assert_eq!(end.unwrap(), Some(End::Completed));
    all_done(&play, 3);
    assert!(play.tale.place("\"started\"") < play.tale.place("\"put-back\""));
    let view = JobView::fold(play.store.records.lock().unwrap().iter()).unwrap();
    assert!(view.job.nodes().values().any(|run| run.attempt == 2));
}

#[tokio::test(start_paused = true)]
async fn a_first_action_that_took_long_to_write_down_is_not_sent() {
    let play = Play::new(3, Policy::default(), once());
    let busy = busy_for(&play, "\"intended\"", Duration::from_secs(600));
    let (end, (), ()) = tokio::join!(play.drive(), busy, the_third_dies(&play));
    assert_eq!(end.unwrap(), Some(End::Completed));
    all_done(&play, 3);
    assert!(play.tale.place("\"not-started\"") < play.tale.place("\"put-back\""));
}

#[tokio::test(start_paused = true)]
async fn what_is_never_looked_at_starts_however_long_it_took() {
    let policy = Policy { impact: quorate_schedule::Impact::None, ..Policy::default() };
    let play = Play::new(2, policy, once());
    let busy = busy_for(&play, "\"started\"", Duration::from_secs(600));
    let (end, ()) = tokio::join!(play.drive(), busy);
    assert_eq!(end.unwrap(), Some(End::Completed));
    all_done(&play, 2);
    assert!(play.tale.beginning("record").iter().all(|line| !line.contains("put-back")));
}

#[tokio::test(start_paused = true)]
async fn an_action_whose_node_has_no_time_left_when_it_is_written_is_not_sent() {
    let impact = quorate_schedule::Impact::None;
    let policy = Policy { impact, timeout_ms: Some(60_000), ..Policy::default() };
    let play = Play::new(1, policy, once());
    let busy = busy_for(&play, "\"intended\"", Duration::from_secs(600));
    let (end, ()) = tokio::join!(play.drive(), busy);
    assert_eq!(end.unwrap(), Some(End::Failed { failed: 1, left: 0 }));
    assert!(play.tale.beginning("act ").is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_person_can_leave_while_the_journal_is_busy() {
    for text in ["\"started\"", "\"intended\"", "\"finished\"", "\"taken-up\""] {
        let play = Play::new(2, Policy::default(), once());
        *play.store.faults.busy.lock().unwrap() = Some(text);
        let (stop, store) = (play.stop.clone(), play.store.clone());
        tokio::spawn(async move {
            sleep(Duration::from_secs(100)).await;
            // Nothing else is written either.
            *store.faults.busy.lock().unwrap() = Some("\"record\"");
            stop.send_replace(Stop::Starting);
            sleep(Duration::from_secs(100)).await;
            stop.send_replace(Stop::Now);
        });
        let began = Instant::now();
        assert_eq!(play.drive().await, Ok(None), "{text}");
        assert!(began.elapsed() >= Duration::from_secs(200), "{text}: {:?}", began.elapsed());
        assert!(began.elapsed() < Duration::from_secs(202), "{text}: {:?}", began.elapsed());
        let acted = play.tale.beginning("act ").len();
        assert_eq!(acted, usize::from(text == "\"finished\""), "{text}");
        // Nobody could write it: nobody is told the contrary.
        let journal = play.journal_waits.lock().unwrap();
        assert_eq!(*journal, [Some("state.db: database is locked".to_owned())], "{text}");
    }
}

#[tokio::test(start_paused = true)]
async fn who_is_deposed_starts_nothing_more() {
    for text in ["\"taken-up\"", "\"started\"", "\"intended\"", "\"finished\""] {
        let play = Play::new(2, Policy::default(), once());
        *play.store.faults.deposed.lock().unwrap() = Some(text);
        let error = play.drive().await.unwrap_err();
        assert!(matches!(error, RunnerError::Store(StoreError::Deposed(_))), "{error}");
        assert!(error.to_string().contains("belongs to another process"), "{error}");
        sleep(Duration::from_secs(3_600)).await;
        let acted = play.tale.beginning("act ").len();
        assert_eq!(acted, usize::from(text == "\"finished\""), "{text}");
        let view = JobView::fold(play.store.records.lock().unwrap().iter()).unwrap();
        assert_eq!(view.job.nodes()[&NodeId(1)].phase, Phase::Waiting);
    }
}
