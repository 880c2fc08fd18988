//! What a run that was cut off is told, and what it may not be asked anew for.

use crate::fake;
use crate::fake::{Play, command, shell};
use quorate_contract::Condition;
use quorate_journal::{Blob, JobView, Record, Stamped, encode};
use quorate_nodetool::NodetoolCall;
use quorate_ports::{
    ActionEnd, CallError, CommandHost, Exit, OnLost, Outcome, RunInput, Stream, Work, WorkKind,
};
use quorate_ring::NodeId;
use quorate_runner::{NotShown, NotTakenUp, Retry, TakeUp, shown_now};
use quorate_schedule::{End, FailureBudget, Phase, Policy, Strategy, Transition};
use std::sync::{Arc, Mutex, OnceLock};

/// A command that calls nodetool, runs a program that prints much, and waits; what it was told.
fn asks(told: &Arc<Mutex<Vec<String>>>) -> Arc<dyn CommandHost> {
    let told = told.clone();
    command(move |_, calls| {
        let told = told.clone();
        Box::pin(async move {
            let say = |text: String| told.lock().unwrap().push(text);
            let work = Work { kind: WorkKind::Nodetool(vec!["drain".into()]), ..shell(&["x"]) };
            say(format!("{:?}", calls.act(work).await));
            say(format!("{:?}", calls.act(shell(&["prints"])).await));
            say(format!("{:?}", calls.wait(Condition::Healthy {}, None).await));
            say(format!("{}", calls.now().await));
            calls.act(shell(&["last"])).await.unwrap();
            Outcome::Done(String::new())
        })
    })
}

fn prints(cluster: &mut fake::Cluster) {
    cluster.prints =
        vec![(Stream::Stdout, vec![b'x'; 10_000]), (Stream::Stderr, b"\0\xff\n".into())];
}

/// The records until the last action is to be sent.
fn before_the_last(records: &[Stamped]) -> Vec<Stamped> {
    let is_last = |record: &Stamped| matches!(&record.record, Record::Intended { summary, .. } if summary == "last");
    records[..records.iter().position(is_last).unwrap()].to_vec()
}

#[tokio::test(start_paused = true)]
async fn a_run_is_told_what_it_was_told_whatever_options_its_job_goes_on_with() {
    let (first, second) = (Arc::default(), Arc::default());
    let play = Play::with(1, Policy::default(), asks(&first), prints, usize::MAX);
    assert_eq!(play.drive().await.unwrap(), Some(End::Completed));
    let records = before_the_last(&play.store.records.lock().unwrap());

    let mut again = Play::with(1, Policy::default(), asks(&second), prints, usize::MAX);
    again.goes_on(records, Retry::default());
    // The action that this makes of the component's request would have another digest.
    again.calls(NodetoolCall { port: Some(7_299), ..NodetoolCall::default() });
    assert_eq!(again.drive().await.unwrap(), Some(End::Completed));
    assert_eq!(*first.lock().unwrap(), *second.lock().unwrap());
    assert_eq!(again.tale.beginning("act ").len(), 1, "only the last one is new");
}

/// A command that asks for something which only a newer host understands, and else does without.
fn wishes(host_is_newer: bool) -> Arc<dyn CommandHost> {
    command(move |_, calls| {
        Box::pin(async move {
            let mut program = "without";
            if calls.refused("shell.run").is_none() {
                if host_is_newer {
                    program = "with";
                } else {
                    let why = CallError::Invalid("options: there is no nice".into());
                    calls.refuse("shell.run", why).await.unwrap();
                }
            }
            calls.act(shell(&[program])).await.unwrap();
            calls.act(shell(&["last"])).await.unwrap();
            Outcome::Done(String::new())
        })
    })
}

#[tokio::test(start_paused = true)]
async fn what_a_run_was_refused_it_is_refused_again_by_a_newer_host() {
    let play = Play::new(1, Policy::default(), wishes(false));
    assert_eq!(play.drive().await.unwrap(), Some(End::Completed));
    let records = before_the_last(&play.store.records.lock().unwrap());
    let mut again = Play::new(1, Policy::default(), wishes(true));
    again.goes_on(records, Retry::default());
    assert_eq!(again.drive().await.unwrap(), Some(End::Completed));
    assert_eq!(again.tale.beginning("act ").len(), 1, "only the last one is new");
}

#[tokio::test(start_paused = true)]
async fn a_run_of_which_refusals_were_not_written_down_yet_goes_on() {
    let play = Play::new(1, Policy::default(), wishes(false));
    play.drive().await.unwrap();
    let mut records = before_the_last(&play.store.records.lock().unwrap());
    let is_refusal = |record: &Stamped| encode(record).unwrap().contains("\"refused\"");
    let (before, mut calls) = (records.len(), 0);
    records.retain(|record| !is_refusal(record));
    assert_eq!(records.len(), before - 1);
    for record in &mut records {
        match &mut record.record {
            Record::Run { start, .. } => start.told = None,
            Record::Intended { sent: Some(sent), .. } => sent.call = 1,
            Record::Answered { call, .. } => {
                calls += 1;
                *call = calls;
            }
            _ => {}
        }
    }
    let mut again = Play::new(1, Policy::default(), wishes(false));
    again.goes_on(records, Retry::default());
    assert_eq!(again.drive().await.unwrap(), Some(End::Completed));
    assert_eq!(again.tale.beginning("act ").len(), 1, "only the last one is new");
}

#[tokio::test(start_paused = true)]
async fn answers_that_nothing_follows_from_are_written_down_all_the_same() {
    let (play, most) = (Arc::new(OnceLock::<Play>::new()), Arc::new(Mutex::new(0)));
    let (known, longest) = (play.clone(), most.clone());
    let looks = command(move |_, calls| {
        let (play, most) = (known.clone(), longest.clone());
        Box::pin(async move {
            let written = || play.get().unwrap().store.records.lock().unwrap().len();
            let before = written();
            for asked in 1..=1_000 {
                calls.now().await;
                let mut most = most.lock().unwrap();
                *most = (*most).max(asked + before - written());
            }
            Outcome::Done(String::new())
        })
    });
    let begun = play.get_or_init(|| Play::new(1, Policy::default(), looks));
    assert_eq!(begun.drive().await.unwrap(), Some(End::Completed));
    let most = *most.lock().unwrap();
    assert!((100..300).contains(&most), "{most} waited in memory");
}

#[tokio::test(start_paused = true)]
async fn what_is_long_is_in_the_journal_once() {
    let play = Play::with(3, Policy::default(), asks(&Arc::default()), prints, usize::MAX);
    assert_eq!(play.drive().await.unwrap(), Some(End::Completed));
    let records = play.store.records.lock().unwrap();
    let blobs = records.iter().filter(|record| matches!(record.record, Record::Blob(Blob { .. })));
    assert_eq!(blobs.count(), 1, "nine actions of three nodes print the same");
}

#[tokio::test(start_paused = true)]
async fn a_start_that_nothing_followed_is_decided_anew() {
    let play = Play::new(1, Policy::default(), asks(&Arc::default()));
    play.drive().await.unwrap();
    let records = play.store.records.lock().unwrap().clone();
    let is_run = |record: &Stamped| matches!(record.record, Record::Run { .. });
    let run = records.iter().position(is_run).unwrap();

    let mut again = Play::new(1, Policy::default(), asks(&Arc::default()));
    again.goes_on(records[..=run].to_vec(), Retry::default());
    assert_eq!(again.drive().await.unwrap(), Some(End::Completed));
    let records = again.store.records.lock().unwrap();
    let is_put_back =
        |record: &&Stamped| matches!(record.record, Record::Step(Transition::PutBack { .. }));
    assert_eq!(records.iter().filter(is_put_back).count(), 1);
    assert!(again.tale.beginning("act ").iter().all(|line| line.contains("/main/2/")));
}

/// A command that runs these programs.
fn runs(programs: &'static [&'static str]) -> Arc<dyn CommandHost> {
    command(move |_, calls| {
        Box::pin(async move {
            for program in programs {
                match calls.act(shell(&[program])).await {
                    Ok(_) => {}
                    Err(error) => {
                        return Outcome::Failed { code: "act".into(), message: error.to_string() };
                    }
                }
            }
            Outcome::Done(String::new())
        })
    })
}

#[tokio::test(start_paused = true)]
async fn a_run_that_asks_for_something_else_or_for_less_diverges() {
    let others: [&'static [&'static str]; 3] = [&["two", "one", "last"], &["one"], &[]];
    for (programs, told) in others.into_iter().zip(["`two`", "`its end`", "`its end`"]) {
        let play = Play::new(1, Policy::default(), runs(&["one", "two", "last"]));
        play.drive().await.unwrap();
        let records = before_the_last(&play.store.records.lock().unwrap());
        let mut again = Play::new(1, Policy::default(), runs(programs));
        again.goes_on(records, Retry::default());
        assert_eq!(again.drive().await.unwrap(), Some(End::Failed { failed: 1, left: 0 }));
        assert_eq!(again.tale.beginning("act ").len(), 0, "{programs:?}");
        let view = JobView::fold(again.store.records.lock().unwrap().iter()).unwrap();
        let run = &view.job.nodes()[&NodeId(0)];
        let Some(Outcome::Failed { code, message }) = &run.outcome else { panic!("{run:?}") };
        assert_eq!(code, "diverged");
        assert!(message.contains(told), "{message}");
        assert!(run.out && run.stays_out && !view.lost_nodes().is_empty());
    }
}

#[tokio::test(start_paused = true)]
async fn what_was_lost_is_ended_before_its_command_runs_again() {
    let play = Play::new(1, Policy::default(), runs(&["one"]));
    *play.cluster.ends.lock().unwrap() = Some(Ok(ActionEnd::Lost("nobody knows".into())));
    assert_eq!(play.drive().await.unwrap(), Some(End::Failed { failed: 1, left: 0 }));
    let records = play.store.records.lock().unwrap().clone();
    let mut again = Play::new(1, Policy::default(), runs(&["one"]));
    again.goes_on(records, Retry { failed: false, lost: true });
    assert_eq!(again.drive().await.unwrap(), Some(End::Completed));
    // Once the guard lets its node go out: to end it may take it down. Until then what still runs
    // may do so, however well the node looks.
    let order = [
        "given-up",
        "\"started\"",
        "end k1/10.0.0.1/main/1/1",
        "\"ended\"",
        "act k1/10.0.0.1/main/2/1",
    ];
    let places: Vec<_> = order.iter().map(|text| again.tale.place(text)).collect();
    assert!(places.is_sorted(), "{places:?} {:#?}", again.tale.all());
    assert!(again.tale.place("confirmed") > places[4]);
    let view = JobView::fold(again.store.records.lock().unwrap().iter()).unwrap();
    assert!(view.lost_nodes().is_empty() && view.lost().next().is_none());
}

#[tokio::test(start_paused = true)]
async fn what_was_lost_is_not_ended_on_an_old_look() {
    let play = Play::new(1, Policy::default(), runs(&["one"]));
    *play.cluster.ends.lock().unwrap() = Some(Ok(ActionEnd::Lost("nobody knows".into())));
    play.drive().await.unwrap();
    let records = play.store.records.lock().unwrap().clone();
    let slow = |cluster: &mut fake::Cluster| cluster.way = std::time::Duration::from_secs(8);
    let mut again = Play::with(1, Policy::default(), runs(&["one"]), slow, usize::MAX);
    again.goes_on(records, Retry { failed: false, lost: true });
    assert_eq!(again.drive().await.unwrap(), Some(End::Completed));
    assert!(again.tale.place("put-back") < again.tale.place("end k1/10.0.0.1/main/1/1"));
}

#[tokio::test(start_paused = true)]
async fn what_cannot_be_ended_stays_lost() {
    let play = Play::new(1, Policy::default(), runs(&["one"]));
    *play.cluster.ends.lock().unwrap() = Some(Ok(ActionEnd::Lost("nobody knows".into())));
    play.drive().await.unwrap();
    let records = play.store.records.lock().unwrap().clone();
    let unendable = |cluster: &mut fake::Cluster| cluster.unendable = true;
    let mut again = Play::with(1, Policy::default(), runs(&["one"]), unendable, usize::MAX);
    again.goes_on(records, Retry { failed: false, lost: true });
    assert_eq!(again.drive().await.unwrap(), Some(End::Failed { failed: 1, left: 0 }));
    assert_eq!(again.tale.beginning("act ").len(), 0);
    let view = JobView::fold(again.store.records.lock().unwrap().iter()).unwrap();
    let run = &view.job.nodes()[&NodeId(0)];
    assert!(run.out && run.stays_out && !view.lost_nodes().is_empty(), "{run:?}");
}

#[tokio::test(start_paused = true)]
async fn what_is_lost_is_ended_although_its_command_has_nothing_left_to_do() {
    let play = Play::new(1, Policy::default(), runs(&["one"]));
    *play.cluster.ends.lock().unwrap() = Some(Ok(ActionEnd::Lost("nobody knows".into())));
    play.drive().await.unwrap();
    let records = play.store.records.lock().unwrap().clone();
    let mut again = Play::new(1, Policy::default(), runs(&[]));
    again.goes_on(records, Retry { failed: false, lost: true });
    assert_eq!(again.drive().await.unwrap(), Some(End::Completed));
    assert!(again.tale.place("end k1/10.0.0.1/main/1/1") < again.tale.place("confirmed"));
}

/// A command that repeats what was lost.
fn tries() -> Arc<dyn CommandHost> {
    command(|_, calls| {
        Box::pin(async move {
            let work = Work { on_lost: OnLost::Again, ..shell(&["one"]) };
            // A node of which an action is lost fails whatever its command makes of it.
            let _ = calls.act(work).await;
            Outcome::Done(String::new())
        })
    })
}

#[tokio::test(start_paused = true)]
async fn an_action_whose_node_is_not_found_again_is_lost() {
    for command in [runs(&["one"]), tries()] {
        not_found_again(command).await;
    }
}

async fn not_found_again(command: Arc<dyn CommandHost>) {
    let play = Play::new(1, Policy::default(), command.clone());
    play.drive().await.unwrap();
    let mut records = play.store.records.lock().unwrap().clone();
    let is_sent = |record: &Stamped| matches!(record.record, Record::Intended { .. });
    records.truncate(records.iter().position(is_sent).unwrap() + 1);
    let shut = |cluster: &mut fake::Cluster| cluster.shut = true;
    let mut again = Play::with(1, Policy::default(), command, shut, usize::MAX);
    again.goes_on(records, Retry::default());
    // Nobody tells whether whoever is there is still the same node.
    again.view.roster.unproved.insert(NodeId(0));
    let host = again.view.roster.hosts[0].host.clone();
    again.cluster.deserted.lock().unwrap().insert(host);
    assert_eq!(again.drive().await.unwrap(), Some(End::Failed { failed: 1, left: 0 }));
    let view = JobView::fold(again.store.records.lock().unwrap().iter()).unwrap();
    assert_eq!(view.lost_nodes(), [NodeId(0)].into());
    assert!(view.job.nodes()[&NodeId(0)].out);
}

#[tokio::test(start_paused = true)]
async fn a_node_whose_shell_always_opens_slowly_has_its_command_all_the_same() {
    let slow = |cluster: &mut fake::Cluster| cluster.way = std::time::Duration::from_secs(8);
    let play = Play::with(1, Policy::default(), runs(&["one", "two"]), slow, usize::MAX);
    assert_eq!(play.drive().await.unwrap(), Some(End::Completed));
    assert_eq!(play.tale.beginning("act ").len(), 2);
}

#[tokio::test(start_paused = true)]
async fn a_lost_node_stays_out_while_others_are_brought_to_their_ends() {
    let together = Policy {
        strategy: Strategy::All,
        unguarded: true,
        max_failures: FailureBudget::Percent(100),
        ..Policy::default()
    };
    let naps = || {
        command(|_, calls| {
            Box::pin(async move {
                if !calls.act(shell(&["one"])).await.is_ok_and(|end| end.exit == Exit::Code(0)) {
                    return Outcome::Failed { code: "act".into(), message: String::new() };
                }
                calls.sleep(5_000).await;
                calls.act(shell(&["two"])).await.unwrap();
                Outcome::Done(String::new())
            })
        })
    };
    let play = Play::new(3, together.clone(), naps());
    let ends = [ActionEnd::Lost("nobody knows".into()), ActionEnd::Exited(Exit::Code(1))];
    play.cluster.queued.lock().unwrap().extend(ends.map(Ok));
    play.drive().await.unwrap();
    let mut records = play.store.records.lock().unwrap().clone();
    let ended = |record: &Stamped| matches!(record.record, Record::Step(Transition::Ended { .. }));
    // The third is in the middle of its command.
    records.truncate(records.iter().rposition(ended).unwrap());
    let left = JobView::fold(&records).unwrap();
    let lost = left.lost_nodes();
    assert_eq!(lost.len(), 1);
    for failed in [false, true] {
        let mut again = Play::new(3, together.clone(), naps());
        again.goes_on(records.clone(), Retry { failed, lost: false });
        again.drive().await.unwrap();
        let records = again.store.records.lock().unwrap().clone();
        let view = JobView::fold(&records).unwrap();
        for (node, run) in view.job.nodes() {
            // Who failed isn't reset either, where nothing is to begin.
            let expected = match left.job.nodes()[node].phase {
                Phase::Failed => (Phase::Failed, lost.contains(node)),
                _ => (Phase::Done, false),
            };
            assert_eq!((run.phase, run.out), expected, "{node:?}, though it looks healthy");
        }
        let next = TakeUp::of(&view, &records, Retry::default());
        assert_eq!(next, Err(NotTakenUp::Lost(*lost.first().unwrap())));
    }
}

#[tokio::test(start_paused = true)]
async fn a_lost_try_is_ended_before_the_next_whoever_makes_that() {
    let play = Play::new(1, Policy::default(), tries());
    *play.cluster.ends.lock().unwrap() = Some(Ok(ActionEnd::Lost("nobody knows".into())));
    play.drive().await.unwrap();
    let records = play.store.records.lock().unwrap().clone();
    let is_over = |record: &Stamped| matches!(record.record, Record::Finished { .. });
    let lost = records.iter().position(is_over).unwrap();
    let mut again = Play::new(1, Policy::default(), tries());
    again.goes_on(records[..=lost].to_vec(), Retry::default());
    assert_eq!(again.drive().await.unwrap(), Some(End::Completed));
    let order = ["end k1/10.0.0.1/main/1/1", "\"ended\"", "act k1/10.0.0.1/main/1/2"];
    let places: Vec<_> = order.iter().map(|text| again.tale.place(text)).collect();
    assert!(places.is_sorted(), "{places:?} {:#?}", again.tale.all());
}

#[tokio::test(start_paused = true)]
async fn a_run_begins_with_what_it_began_with() {
    let seen: Arc<Mutex<Vec<RunInput>>> = Arc::default();
    let sees = || {
        let seen = seen.clone();
        command(move |input, calls| {
            seen.lock().unwrap().push(input);
            Box::pin(async move {
                calls.act(shell(&["one"])).await.unwrap();
                calls.act(shell(&["last"])).await.unwrap();
                Outcome::Done(String::new())
            })
        })
    };
    let play = Play::new(1, Policy::default(), sees());
    play.drive().await.unwrap();
    let records = before_the_last(&play.store.records.lock().unwrap());
    let mut again = Play::new(1, Policy::default(), sees());
    again.clock.sleep(std::time::Duration::from_secs(86_400));
    again.goes_on(records, Retry::default());
    assert_eq!(again.drive().await.unwrap(), Some(End::Completed));
    let seen = seen.lock().unwrap();
    assert_eq!((seen.len(), &seen[0]), (2, &seen[1]));
}

#[tokio::test(start_paused = true)]
async fn only_where_every_node_refuses_the_login_that_is_why_nobody_tells_anything() {
    for (locked, refuses) in [(1..=3, true), (1..=2, false)] {
        let change = |cluster: &mut fake::Cluster| {
            cluster.mute.lock().unwrap().insert(3);
            cluster.locked = locked.collect();
        };
        let play = Play::with(3, Policy::default(), runs(&[]), change, usize::MAX);
        let hosts = &play.view.roster.hosts;
        let shown = shown_now(&play.deps.cluster, play.view.job.topology(), hosts).await;
        assert_eq!(matches!(shown, Err(NotShown::Refused(_))), refuses, "{shown:?}");
        assert!(shown.is_err());
    }
}
