//! Actions that take their node down, in virtual time: another boot is their end.

use crate::fake::{FakeCluster, RunnerEnv, command, shell};
use quorate_journal::{ActionClose, ExecutionSite, JobView, REBOOTING_STATUS, Record};
use quorate_ports::{ActionEnd, ActionRequest, CommandHost, Exit, OnLost, Outcome};
use quorate_schedule::{JobEnd, NodePhase, Policy};
use std::{sync::Arc, time::Duration};

/// A command that reboots its node, and says how that ended.
fn reboot_command() -> Arc<dyn CommandHost> {
    command(|_, calls| {
        Box::pin(async move {
            let reboot = ActionRequest { on_lost: OnLost::Expected, ..shell(&["reboot"]) };
            match calls.run_action(reboot).await {
                Ok(outcome) if outcome.exit == Exit::Code(0) => Outcome::Done("back".into()),
                Ok(outcome) => Outcome::failed("exit", outcome.exit.to_string()),
                Err(error) => Outcome::failed("act", error.to_string()),
            }
        })
    })
}

/// Nobody gets in from 10 s after the action's end on, and another boot is there after 100 s.
fn rebooting_machine(since: Duration) -> Option<&'static str> {
    match since.as_secs() {
        0..10 => Some("b1"),
        10..100 => None,
        _ => Some("b2"),
    }
}

fn reboot_job(
    policy: Policy,
    machine: fn(Duration) -> Option<&'static str>,
    end: ActionEnd,
) -> RunnerEnv {
    let change = |cluster: &mut FakeCluster| {
        cluster.boot_id = Some(Box::new(machine));
        *cluster.ends.get_mut().unwrap() = Some(Ok(end));
    };
    RunnerEnv::with(1, policy, reboot_command(), change, usize::MAX)
}

/// Returns the action's journalled end, and its time in seconds since the job started.
fn action_close(env: &RunnerEnv) -> (ActionClose, u64) {
    let records = env.store.records.lock().unwrap();
    let finished = records.iter().find_map(|stamped| match &stamped.record {
        Record::Finished { close, .. } => Some((close.clone(), stamped.at)),
        _ => None,
    });
    let (close, at) = finished.unwrap();
    (close, (at - 1_000_000) / 1000)
}

fn node_outcome(env: &RunnerEnv) -> Option<Outcome> {
    let view = JobView::fold(env.store.records.lock().unwrap().iter()).unwrap();
    view.job.nodes().values().next().unwrap().outcome.clone()
}

#[tokio::test(start_paused = true)]
async fn reboot_action_ends_only_with_new_boot() {
    let ends = [
        ActionEnd::Exited(Exit::Code(0)),
        ActionEnd::Lost("its supervisor is gone".into()),
        // What a shell says of a program that the machine ended as it went down.
        ActionEnd::Exited(Exit::Code(143)),
    ];
    for end in ends {
        let env = reboot_job(Policy::default(), rebooting_machine, end);
        assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Completed));
        let (close, at) = action_close(&env);
        assert_eq!(close, ActionClose::TookNodeDown);
        assert!((100..115).contains(&at), "{at}");
        let order = ["acted 1", "waiting for the node to return", "took-down"];
        assert!(order.map(|text| env.trace.position(text)).is_sorted(), "{:#?}", env.trace.all());
        assert_eq!(env.trace.starting_with("act ").len(), 1);
    }
}

#[tokio::test(start_paused = true)]
async fn failed_reboot_counts_after_node_stays_up() {
    let failed = ActionEnd::Exited(Exit::Code(1));
    let env = reboot_job(Policy::default(), |_| Some("b1"), failed.clone());
    assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Failed { failed: 1, left: 0 }));
    let (end, at) = action_close(&env);
    assert_eq!(end, ActionClose::Exited(Exit::Code(1)));
    assert!((45..60).contains(&at), "{at}");

    // systemd was told, and its answer came too late.
    let env = self::reboot_job(Policy::default(), rebooting_machine, failed);
    assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Completed));
    assert_eq!(action_close(&env).0, ActionClose::TookNodeDown);
}

#[tokio::test(start_paused = true)]
async fn lasting_login_error_after_reboot_is_reported_once() {
    let machine = |since: Duration| match since.as_secs() {
        0..10 => Some("b1"),
        10..50 => None,
        50..200 => Some("refuses: another host key"),
        _ => Some("b2"),
    };
    let env = reboot_job(Policy::default(), machine, ActionEnd::Exited(Exit::Code(0)));
    assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Completed));
    let records = env.store.records.lock().unwrap();
    let messages = records.iter().filter_map(|stamped| match &stamped.record {
        Record::Connection { text, .. } => Some(text.clone()),
        _ => None,
    });
    let messages: Vec<String> = messages.collect();
    assert!(messages.len() == 1 && messages[0].contains("another host key"), "{messages:?}");
}

#[tokio::test(start_paused = true)]
async fn node_that_stays_up_fails_after_five_minutes() {
    let ended = ActionEnd::Exited(Exit::Code(0));
    let env = reboot_job(Policy::default(), |_| Some("b1"), ended.clone());
    assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Failed { failed: 1, left: 0 }));
    let (close, at) = action_close(&env);
    assert_eq!(close, ActionClose::Exited(Exit::Code(0)));
    assert!((300..312).contains(&at), "{at}");
    assert!(env.trace.has("the command succeeded, but the node did not reboot within 30"));
}

#[tokio::test(start_paused = true)]
async fn node_not_back_times_out_and_is_not_lost() {
    let policy = || Policy { timeout_ms: Some(600_000), ..Policy::default() };
    let away = |since: Duration| (since.as_secs() < 10).then_some("b1");
    for end in [ActionEnd::Exited(Exit::Code(0)), ActionEnd::Lost("its supervisor is gone".into())]
    {
        let env = reboot_job(policy(), away, end);
        assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Failed { failed: 1, left: 0 }));
        assert_eq!(action_close(&env).0, ActionClose::TookNodeDown);
        let view = JobView::fold(env.store.records.lock().unwrap().iter()).unwrap();
        let run = view.job.nodes().values().next().unwrap();
        assert!(run.out && run.phase == NodePhase::Failed, "{run:?}");
        assert!(view.lost_nodes().is_empty());
    }
}

#[tokio::test(start_paused = true)]
async fn broken_connection_during_reboot_counts_as_down() {
    let change = |cluster: &mut FakeCluster| {
        (cluster.breaks_connection, cluster.action_duration) = (true, Duration::from_secs(10_000));
    };
    let policy = Policy { timeout_ms: Some(600_000), ..Policy::default() };
    let env = RunnerEnv::with(1, policy, reboot_command(), change, usize::MAX);
    assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Failed { failed: 1, left: 0 }));
    let view = JobView::fold(env.store.records.lock().unwrap().iter()).unwrap();
    assert_eq!(view.progress.values().next().unwrap(), REBOOTING_STATUS);
}

#[tokio::test(start_paused = true)]
async fn reboot_is_refused_locally_or_without_boot_id() {
    let ended = || ActionEnd::Exited(Exit::Code(0));
    let blind = reboot_job(Policy::default(), |_| Some(""), ended());
    let mut here = reboot_job(Policy::default(), rebooting_machine, ended());
    here.view.definition.execution_site =
        ExecutionSite::Local { directory: "/".into(), nodetool: false };
    for (env, why) in [(blind, "has no boot id"), (here, "this machine")] {
        assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Failed { failed: 1, left: 0 }));
        let Some(Outcome::Failed { message, .. }) = node_outcome(&env) else { panic!() };
        assert!(message.contains(why), "{message}");
        assert!(env.trace.starting_with("act ").is_empty());
    }
}
