//! The replay of interrupted runs: they get their journalled answers, and no action runs twice.

use crate::fake;
use crate::fake::{RunnerEnv, command, shell};
use quorate_contract::Condition;
use quorate_journal::{Blob, JobView, JournalEntry, Record, encode};
use quorate_nodetool::NodetoolCall;
use quorate_ports::{
    ActionEnd, ActionKind, ActionRequest, CallError, CommandHost, Exit, OnLost, Outcome,
    OutputStream, RunInput,
};
use quorate_ring::NodeId;
use quorate_runner::{
    LocateError, RecoveryError, RecoveryPlan, RetryOptions, read_gossip_addresses,
};
use quorate_schedule::{FailureBudget, JobEnd, NodePhase, Policy, Strategy, Transition};
use std::sync::{Arc, Mutex, OnceLock};

/// A command that calls nodetool, runs a program that prints much, and waits. It records each
/// answer.
fn recording_command(told: &Arc<Mutex<Vec<String>>>) -> Arc<dyn CommandHost> {
    let told = told.clone();
    command(move |_, calls| {
        let told = told.clone();
        Box::pin(async move {
            let say = |text: String| told.lock().unwrap().push(text);
            let work =
                ActionRequest { kind: ActionKind::Nodetool(vec!["drain".into()]), ..shell(&["x"]) };
            say(format!("{:?}", calls.run_action(work).await));
            say(format!("{:?}", calls.run_action(shell(&["prints"])).await));
            say(format!("{:?}", calls.wait(Condition::Healthy {}, None).await));
            say(format!("{}", calls.now().await));
            calls.run_action(shell(&["last"])).await.unwrap();
            Outcome::Done(String::new())
        })
    })
}

fn prints(cluster: &mut fake::FakeCluster) {
    cluster.prints = vec![
        (OutputStream::Stdout, vec![b'x'; 10_000]),
        (OutputStream::Stderr, b"\0\xff\n".into()),
    ];
}

/// The records until the last action is to be sent.
fn records_before_last_action(records: &[JournalEntry]) -> Vec<JournalEntry> {
    let is_last = |record: &JournalEntry| matches!(&record.record, Record::Intended { summary, .. } if summary == "last");
    records[..records.iter().position(is_last).unwrap()].to_vec()
}

#[tokio::test(start_paused = true)]
async fn replay_gets_same_answers_despite_new_options() {
    let (first, second) = (Arc::default(), Arc::default());
    let env = RunnerEnv::with(1, Policy::default(), recording_command(&first), prints, usize::MAX);
    assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Completed));
    let records = records_before_last_action(&env.store.records.lock().unwrap());

    let mut resumed =
        RunnerEnv::with(1, Policy::default(), recording_command(&second), prints, usize::MAX);
    resumed.recover_from(records, RetryOptions::default());
    // The action that this makes of the component's request would have another digest.
    resumed.set_nodetool(NodetoolCall { port: Some(7_299), ..NodetoolCall::default() });
    assert_eq!(resumed.drive().await.unwrap(), Some(JobEnd::Completed));
    assert_eq!(*first.lock().unwrap(), *second.lock().unwrap());
    assert_eq!(resumed.trace.starting_with("act ").len(), 1, "only the last one is new");
}

/// A command that asks for something which only a newer host understands, and else does without.
fn command_with_fallback(host_is_newer: bool) -> Arc<dyn CommandHost> {
    command(move |_, calls| {
        Box::pin(async move {
            let mut program = "without";
            if calls.recorded_refusal("shell.run").is_none() {
                if host_is_newer {
                    program = "with";
                } else {
                    let why = CallError::Invalid("options: there is no nice".into());
                    calls.record_refusal("shell.run", why).await.unwrap();
                }
            }
            calls.run_action(shell(&[program])).await.unwrap();
            calls.run_action(shell(&["last"])).await.unwrap();
            Outcome::Done(String::new())
        })
    })
}

#[tokio::test(start_paused = true)]
async fn newer_host_replays_journalled_refusal() {
    let env = RunnerEnv::new(1, Policy::default(), command_with_fallback(false));
    assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Completed));
    let records = records_before_last_action(&env.store.records.lock().unwrap());
    let mut resumed = RunnerEnv::new(1, Policy::default(), command_with_fallback(true));
    resumed.recover_from(records, RetryOptions::default());
    assert_eq!(resumed.drive().await.unwrap(), Some(JobEnd::Completed));
    assert_eq!(resumed.trace.starting_with("act ").len(), 1, "only the last one is new");
}

#[tokio::test(start_paused = true)]
async fn run_from_before_journalled_refusals_replays() {
    let env = RunnerEnv::new(1, Policy::default(), command_with_fallback(false));
    env.drive().await.unwrap();
    let mut records = records_before_last_action(&env.store.records.lock().unwrap());
    let is_refusal = |record: &JournalEntry| encode(record).unwrap().contains("\"refused\"");
    let (before, mut calls) = (records.len(), 0);
    records.retain(|record| !is_refusal(record));
    assert_eq!(records.len(), before - 1);
    for record in &mut records {
        match &mut record.record {
            Record::Run { start, .. } => start.settings = None,
            Record::Intended { details: Some(sent), .. } => sent.call = 1,
            Record::Answered { call, .. } => {
                calls += 1;
                *call = calls;
            }
            _ => {}
        }
    }
    let mut resumed = RunnerEnv::new(1, Policy::default(), command_with_fallback(false));
    resumed.recover_from(records, RetryOptions::default());
    assert_eq!(resumed.drive().await.unwrap(), Some(JobEnd::Completed));
    assert_eq!(resumed.trace.starting_with("act ").len(), 1, "only the last one is new");
}

#[tokio::test(start_paused = true)]
async fn answer_buffer_is_bounded() {
    let (env, max_buffered) = (Arc::new(OnceLock::<RunnerEnv>::new()), Arc::new(Mutex::new(0)));
    let (known, longest) = (env.clone(), max_buffered.clone());
    let looks = command(move |_, calls| {
        let (env, max_buffered) = (known.clone(), longest.clone());
        Box::pin(async move {
            let written = || env.get().unwrap().store.records.lock().unwrap().len();
            let before = written();
            for asked in 1..=1_000 {
                calls.now().await;
                let mut max_buffered = max_buffered.lock().unwrap();
                *max_buffered = (*max_buffered).max(asked + before - written());
            }
            Outcome::Done(String::new())
        })
    });
    let begun = env.get_or_init(|| RunnerEnv::new(1, Policy::default(), looks));
    assert_eq!(begun.drive().await.unwrap(), Some(JobEnd::Completed));
    let max_buffered = *max_buffered.lock().unwrap();
    assert!((100..300).contains(&max_buffered), "{max_buffered} waited in memory");
}

#[tokio::test(start_paused = true)]
async fn long_value_is_journalled_once() {
    let env = RunnerEnv::with(
        3,
        Policy::default(),
        recording_command(&Arc::default()),
        prints,
        usize::MAX,
    );
    assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Completed));
    let records = env.store.records.lock().unwrap();
    let blobs = records.iter().filter(|record| matches!(record.record, Record::Blob(Blob { .. })));
    assert_eq!(blobs.count(), 1, "nine actions of three nodes print the same");
}

#[tokio::test(start_paused = true)]
async fn interrupted_start_without_action_is_requeued() {
    let env = RunnerEnv::new(1, Policy::default(), recording_command(&Arc::default()));
    env.drive().await.unwrap();
    let records = env.store.records.lock().unwrap().clone();
    let is_run = |record: &JournalEntry| matches!(record.record, Record::Run { .. });
    let run = records.iter().position(is_run).unwrap();

    let mut resumed = RunnerEnv::new(1, Policy::default(), recording_command(&Arc::default()));
    resumed.recover_from(records[..=run].to_vec(), RetryOptions::default());
    assert_eq!(resumed.drive().await.unwrap(), Some(JobEnd::Completed));
    let records = resumed.store.records.lock().unwrap();
    let is_put_back =
        |record: &&JournalEntry| matches!(record.record, Record::Step(Transition::Requeued { .. }));
    assert_eq!(records.iter().filter(is_put_back).count(), 1);
    assert!(resumed.trace.starting_with("act ").iter().all(|line| line.contains("/main/2/")));
}

/// A command that runs these programs.
fn command_running(programs: &'static [&'static str]) -> Arc<dyn CommandHost> {
    command(move |_, calls| {
        Box::pin(async move {
            for program in programs {
                match calls.run_action(shell(&[program])).await {
                    Ok(_) => {}
                    Err(error) => {
                        return Outcome::failed("act", error.to_string());
                    }
                }
            }
            Outcome::Done(String::new())
        })
    })
}

#[tokio::test(start_paused = true)]
async fn replay_with_other_or_fewer_calls_diverges() {
    let others: [&'static [&'static str]; 3] = [&["two", "one", "last"], &["one"], &[]];
    for (programs, told) in
        others.into_iter().zip(["`two`", "`end of the run`", "`end of the run`"])
    {
        let env = RunnerEnv::new(1, Policy::default(), command_running(&["one", "two", "last"]));
        env.drive().await.unwrap();
        let records = records_before_last_action(&env.store.records.lock().unwrap());
        let mut resumed = RunnerEnv::new(1, Policy::default(), command_running(programs));
        resumed.recover_from(records, RetryOptions::default());
        assert_eq!(resumed.drive().await.unwrap(), Some(JobEnd::Failed { failed: 1, left: 0 }));
        assert_eq!(resumed.trace.starting_with("act ").len(), 0, "{programs:?}");
        let view = JobView::fold(resumed.store.records.lock().unwrap().iter()).unwrap();
        let run = &view.job.nodes()[&NodeId(0)];
        let Some(Outcome::Failed { code, message, .. }) = &run.outcome else { panic!("{run:?}") };
        assert_eq!(code, "diverged");
        assert!(message.contains(told), "{message}");
        assert!(run.out && run.stays_out && !view.lost_nodes().is_empty());
    }
}

#[tokio::test(start_paused = true)]
async fn lost_action_is_terminated_before_retry() {
    let env = RunnerEnv::new(1, Policy::default(), command_running(&["one"]));
    *env.cluster.ends.lock().unwrap() = Some(Ok(ActionEnd::Lost("nobody knows".into())));
    assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Failed { failed: 1, left: 0 }));
    let records = env.store.records.lock().unwrap().clone();
    let mut resumed = RunnerEnv::new(1, Policy::default(), command_running(&["one"]));
    resumed.recover_from(records, RetryOptions { failed: false, lost: true });
    assert_eq!(resumed.drive().await.unwrap(), Some(JobEnd::Completed));
    // The guard must admit the node first, because terminating the action may take it down. Until
    // then the action itself may do so, however healthy the node looks.
    let order = [
        "given-up",
        "\"started\"",
        "end k1/10.0.0.1/main/1/1",
        "\"ended\"",
        "act k1/10.0.0.1/main/2/1",
    ];
    let positions: Vec<_> = order.iter().map(|text| resumed.trace.position(text)).collect();
    assert!(positions.is_sorted(), "{positions:?} {:#?}", resumed.trace.all());
    assert!(resumed.trace.position("confirmed") > positions[4]);
    let view = JobView::fold(resumed.store.records.lock().unwrap().iter()).unwrap();
    assert!(view.lost_nodes().is_empty() && view.lost_actions().next().is_none());
}

#[tokio::test(start_paused = true)]
async fn lost_action_is_not_terminated_on_stale_round() {
    let env = RunnerEnv::new(1, Policy::default(), command_running(&["one"]));
    *env.cluster.ends.lock().unwrap() = Some(Ok(ActionEnd::Lost("nobody knows".into())));
    env.drive().await.unwrap();
    let records = env.store.records.lock().unwrap().clone();
    let slow =
        |cluster: &mut fake::FakeCluster| cluster.connect_delay = std::time::Duration::from_secs(8);
    let mut resumed =
        RunnerEnv::with(1, Policy::default(), command_running(&["one"]), slow, usize::MAX);
    resumed.recover_from(records, RetryOptions { failed: false, lost: true });
    assert_eq!(resumed.drive().await.unwrap(), Some(JobEnd::Completed));
    assert!(
        resumed.trace.position("put-back") < resumed.trace.position("end k1/10.0.0.1/main/1/1")
    );
}

#[tokio::test(start_paused = true)]
async fn unterminable_action_stays_lost() {
    let env = RunnerEnv::new(1, Policy::default(), command_running(&["one"]));
    *env.cluster.ends.lock().unwrap() = Some(Ok(ActionEnd::Lost("nobody knows".into())));
    env.drive().await.unwrap();
    let records = env.store.records.lock().unwrap().clone();
    let unendable = |cluster: &mut fake::FakeCluster| cluster.fails_to_terminate = true;
    let mut resumed =
        RunnerEnv::with(1, Policy::default(), command_running(&["one"]), unendable, usize::MAX);
    resumed.recover_from(records, RetryOptions { failed: false, lost: true });
    assert_eq!(resumed.drive().await.unwrap(), Some(JobEnd::Failed { failed: 1, left: 0 }));
    assert_eq!(resumed.trace.starting_with("act ").len(), 0);
    let view = JobView::fold(resumed.store.records.lock().unwrap().iter()).unwrap();
    let run = &view.job.nodes()[&NodeId(0)];
    assert!(run.out && run.stays_out && !view.lost_nodes().is_empty(), "{run:?}");
}

#[tokio::test(start_paused = true)]
async fn lost_action_is_terminated_even_without_new_action() {
    let env = RunnerEnv::new(1, Policy::default(), command_running(&["one"]));
    *env.cluster.ends.lock().unwrap() = Some(Ok(ActionEnd::Lost("nobody knows".into())));
    env.drive().await.unwrap();
    let records = env.store.records.lock().unwrap().clone();
    let mut resumed = RunnerEnv::new(1, Policy::default(), command_running(&[]));
    resumed.recover_from(records, RetryOptions { failed: false, lost: true });
    assert_eq!(resumed.drive().await.unwrap(), Some(JobEnd::Completed));
    assert!(
        resumed.trace.position("end k1/10.0.0.1/main/1/1") < resumed.trace.position("confirmed")
    );
}

/// A command that repeats what was lost.
fn retrying_command() -> Arc<dyn CommandHost> {
    command(|_, calls| {
        Box::pin(async move {
            let work = ActionRequest { on_lost: OnLost::Again, ..shell(&["one"]) };
            // A node of which an action is lost fails whatever its command makes of it.
            let _ = calls.run_action(work).await;
            Outcome::Done(String::new())
        })
    })
}

#[tokio::test(start_paused = true)]
async fn action_is_lost_if_node_is_not_located() {
    for command in [command_running(&["one"]), retrying_command()] {
        assert_lost_if_not_located(command).await;
    }
}

async fn assert_lost_if_not_located(command: Arc<dyn CommandHost>) {
    let env = RunnerEnv::new(1, Policy::default(), command.clone());
    env.drive().await.unwrap();
    let mut records = env.store.records.lock().unwrap().clone();
    let is_sent = |record: &JournalEntry| matches!(record.record, Record::Intended { .. });
    records.truncate(records.iter().position(is_sent).unwrap() + 1);
    let shut = |cluster: &mut fake::FakeCluster| cluster.is_unreachable = true;
    let mut resumed = RunnerEnv::with(1, Policy::default(), command, shut, usize::MAX);
    resumed.recover_from(records, RetryOptions::default());
    // Nobody tells whether whoever is there is still the same node.
    resumed.view.roster.unverified.insert(NodeId(0));
    let host = resumed.view.roster.hosts[0].host.clone();
    resumed.cluster.dead_hosts.lock().unwrap().insert(host);
    assert_eq!(resumed.drive().await.unwrap(), Some(JobEnd::Failed { failed: 1, left: 0 }));
    let view = JobView::fold(resumed.store.records.lock().unwrap().iter()).unwrap();
    assert_eq!(view.lost_nodes(), [NodeId(0)].into());
    assert!(view.job.nodes()[&NodeId(0)].out);
}

#[tokio::test(start_paused = true)]
async fn slow_shell_does_not_starve_the_node() {
    let slow =
        |cluster: &mut fake::FakeCluster| cluster.connect_delay = std::time::Duration::from_secs(8);
    let env =
        RunnerEnv::with(1, Policy::default(), command_running(&["one", "two"]), slow, usize::MAX);
    assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Completed));
    assert_eq!(env.trace.starting_with("act ").len(), 2);
}

#[tokio::test(start_paused = true)]
async fn lost_node_stays_out_while_others_finish() {
    let together = Policy {
        strategy: Strategy::All,
        unguarded: true,
        max_failures: FailureBudget::Percent(100),
        ..Policy::default()
    };
    let naps = || {
        command(|_, calls| {
            Box::pin(async move {
                if !calls
                    .run_action(shell(&["one"]))
                    .await
                    .is_ok_and(|end| end.exit == Exit::Code(0))
                {
                    return Outcome::failed("act", "");
                }
                calls.sleep(5_000).await;
                calls.run_action(shell(&["two"])).await.unwrap();
                Outcome::Done(String::new())
            })
        })
    };
    let env = RunnerEnv::new(3, together.clone(), naps());
    let ends = [ActionEnd::Lost("nobody knows".into()), ActionEnd::Exited(Exit::Code(1))];
    env.cluster.queued.lock().unwrap().extend(ends.map(Ok));
    env.drive().await.unwrap();
    let mut records = env.store.records.lock().unwrap().clone();
    let ended =
        |record: &JournalEntry| matches!(record.record, Record::Step(Transition::Ended { .. }));
    // The third is in the middle of its command.
    records.truncate(records.iter().rposition(ended).unwrap());
    let left = JobView::fold(&records).unwrap();
    let lost = left.lost_nodes();
    assert_eq!(lost.len(), 1);
    for failed in [false, true] {
        let mut resumed = RunnerEnv::new(3, together.clone(), naps());
        resumed.recover_from(records.clone(), RetryOptions { failed, lost: false });
        resumed.drive().await.unwrap();
        let records = resumed.store.records.lock().unwrap().clone();
        let view = JobView::fold(&records).unwrap();
        for (node, run) in view.job.nodes() {
            // Failed nodes are not reset either, since nothing may start.
            let expected = match left.job.nodes()[node].phase {
                NodePhase::Failed => (NodePhase::Failed, lost.contains(node)),
                _ => (NodePhase::Done, false),
            };
            assert_eq!((run.phase, run.out), expected, "{node:?}, though it looks healthy");
        }
        let next = RecoveryPlan::from_journal(&view, &records, RetryOptions::default());
        assert_eq!(next, Err(RecoveryError::Lost(*lost.first().unwrap())));
    }
}

#[tokio::test(start_paused = true)]
async fn lost_try_is_terminated_before_next_after_crash() {
    let env = RunnerEnv::new(1, Policy::default(), retrying_command());
    *env.cluster.ends.lock().unwrap() = Some(Ok(ActionEnd::Lost("nobody knows".into())));
    env.drive().await.unwrap();
    let records = env.store.records.lock().unwrap().clone();
    let is_over = |record: &JournalEntry| matches!(record.record, Record::Finished { .. });
    let lost = records.iter().position(is_over).unwrap();
    let mut resumed = RunnerEnv::new(1, Policy::default(), retrying_command());
    resumed.recover_from(records[..=lost].to_vec(), RetryOptions::default());
    assert_eq!(resumed.drive().await.unwrap(), Some(JobEnd::Completed));
    let order = ["end k1/10.0.0.1/main/1/1", "\"ended\"", "act k1/10.0.0.1/main/1/2"];
    let positions: Vec<_> = order.iter().map(|text| resumed.trace.position(text)).collect();
    assert!(positions.is_sorted(), "{positions:?} {:#?}", resumed.trace.all());
}

#[tokio::test(start_paused = true)]
async fn replay_gets_original_run_input() {
    let seen: Arc<Mutex<Vec<RunInput>>> = Arc::default();
    let sees = || {
        let seen = seen.clone();
        command(move |input, calls| {
            seen.lock().unwrap().push(input);
            Box::pin(async move {
                calls.run_action(shell(&["one"])).await.unwrap();
                calls.run_action(shell(&["last"])).await.unwrap();
                Outcome::Done(String::new())
            })
        })
    };
    let env = RunnerEnv::new(1, Policy::default(), sees());
    env.drive().await.unwrap();
    let records = records_before_last_action(&env.store.records.lock().unwrap());
    let mut resumed = RunnerEnv::new(1, Policy::default(), sees());
    resumed.clock.suspend(std::time::Duration::from_secs(86_400));
    resumed.recover_from(records, RetryOptions::default());
    assert_eq!(resumed.drive().await.unwrap(), Some(JobEnd::Completed));
    let seen = seen.lock().unwrap();
    assert_eq!((seen.len(), &seen[0]), (2, &seen[1]));
}

#[tokio::test(start_paused = true)]
async fn login_refusal_is_reported_only_if_all_refuse() {
    for (locked, refuses) in [(1..=3, true), (1..=2, false)] {
        let change = |cluster: &mut fake::FakeCluster| {
            cluster.mute.lock().unwrap().insert(3);
            cluster.refusing_login = locked.collect();
        };
        let env = RunnerEnv::with(3, Policy::default(), command_running(&[]), change, usize::MAX);
        let hosts = &env.view.roster.hosts;
        let shown = read_gossip_addresses(&env.deps.cluster, env.view.job.topology(), hosts).await;
        assert_eq!(matches!(shown, Err(LocateError::LoginRefused(_))), refuses, "{shown:?}");
        assert!(shown.is_err());
    }
}
