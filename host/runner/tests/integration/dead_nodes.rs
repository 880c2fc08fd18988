//! A Cassandra that ends while the job waits for its node.

use crate::fake::{FakeCluster, RunnerEnv, StartupTimes, command, run_true_once, shell};
use quorate_contract::Condition;
use quorate_journal::JobView;
use quorate_ports::{CallError, Outcome};
use quorate_ring::NodeId;
use quorate_schedule::{Gate, Impact, Instruction, JobEnd, Policy};
use std::time::Duration;

const HEALTHY: Option<Condition> = Some(Condition::Healthy {});
const CANCEL: Instruction = Instruction::Cancel { kill: false };

/// Returns a restart whose nodes are silent for ten minutes. `probe` gets the seconds since the
/// start, and returns the findings of the process probe, separated by commas.
fn slow_restart(impact: Impact, wait: Option<Condition>, probe: fn(u64) -> String) -> RunnerEnv {
    restart(Policy { impact, ..Policy::default() }, 600, wait, probe)
}

/// Like [`slow_restart`], but nodetool answers after `answers_s` seconds.
fn restart(
    policy: Policy,
    answers_s: u64,
    wait: Option<Condition>,
    probe: fn(u64) -> String,
) -> RunnerEnv {
    let restart = command(move |_, calls| {
        let wait = wait.clone();
        Box::pin(async move {
            calls.run_action(shell(&["stop", "start"])).await.unwrap();
            if let Some(condition) = wait
                && let Err(CallError::Other { code, message }) = calls.wait(condition, None).await
            {
                return Outcome::failed(code, message);
            }
            Outcome::Done(String::new())
        })
    });
    let change = |cluster: &mut FakeCluster| {
        let time = Duration::from_secs(600);
        cluster.boot =
            Some(StartupTimes { answers: Duration::from_secs(answers_s), serves: time, up: time });
        cluster.process = Some(Box::new(move |since| {
            format!(",{},end", probe(since.as_secs())).replace(',', "\nprocess ")
        }));
    };
    RunnerEnv::with(3, policy, restart, change, usize::MAX)
}

/// Runs a job whose first node must fail. Returns the message, and the seconds that it took.
async fn failure(env: &RunnerEnv) -> (String, u64) {
    assert_eq!(env.drive().await, Ok(Some(JobEnd::Failed { failed: 1, left: 2 })));
    let view = JobView::fold(&*env.store.records.lock().unwrap()).unwrap();
    let run = &view.job.nodes()[&NodeId(0)];
    let Some(Outcome::Failed { message, .. }) = &run.outcome else { panic!("{run:?}") };
    assert!(run.out);
    (message.clone(), (run.ended_at.unwrap() - run.started_at.unwrap()) / 1000)
}

#[tokio::test(start_paused = true)]
async fn failed_start_fails_node_with_logged_cause() {
    for wait in [HEALTHY, Some(Condition::Mode { is: "NORMAL".into() }), None] {
        let probe = |age| format!("logs /log,age {age},error Invalid yaml,fatal");
        let (message, seconds) = failure(&slow_restart(Impact::Down, wait, probe)).await;
        assert!(message.ends_with("/log/system.log is \"Invalid yaml\""), "{message}");
        assert!(seconds < 30, "{seconds}");
    }
}

#[tokio::test(start_paused = true)]
async fn missing_process_fails_node_without_old_error() {
    let probe = |_| "absent,logs /log,age 9000,error old,fatal".into();
    for (wait, expected) in [(HEALTHY, 60..90), (None, 300..350)] {
        let (message, seconds) = failure(&slow_restart(Impact::Down, wait, probe)).await;
        assert!(message.contains("has exited; /log/system.log has no new error"), "{message}");
        assert!(expected.contains(&seconds), "{seconds}");
    }
}

#[tokio::test(start_paused = true)]
async fn restart_loop_fails_node() {
    let probes: [fn(u64) -> String; 3] = [
        |seconds| format!("pid {}", seconds / 40),
        |seconds| format!("age 0,start {}", seconds / 40),
        |seconds| format!("pending,age 0,fatal,error {}", seconds / 40),
    ];
    for probe in probes {
        let (message, _) = failure(&slow_restart(Impact::Down, HEALTHY, probe)).await;
        assert!(message.starts_with("Cassandra keeps restarting"), "{message}");
    }
}

#[tokio::test(start_paused = true)]
async fn long_replay_is_no_failure() {
    for impact in [Impact::Down, Impact::Load] {
        let env = slow_restart(impact, HEALTHY, |_| "pid 7,age 0,error harmless".into());
        assert_eq!(env.drive().await, Ok(Some(JobEnd::Completed)));
    }
}

#[tokio::test(start_paused = true)]
async fn hidden_process_is_awaited_with_warning() {
    let env = slow_restart(Impact::Down, HEALTHY, |_| "age 9000,error old,fatal".into());
    assert_eq!(env.drive().await, Ok(Some(JobEnd::Completed)));
    assert!(env.trace.has("stop waiting with `quorate skip k1 10.0.0.1`"));
}

#[tokio::test(start_paused = true)]
async fn node_that_dies_under_load_job_fails() {
    let (message, seconds) = failure(&slow_restart(Impact::Load, None, |_| String::new())).await;
    assert!(message.contains("the node is down") && seconds < 90, "{message}, {seconds}");
}

#[tokio::test(start_paused = true)]
async fn dead_target_does_not_block_cancel() {
    let env = slow_restart(Impact::Down, None, |_| String::new());
    let cancel = async {
        env.trace.wait_for("\"unconfirmed\"").await;
        env.operator.instruct(CANCEL);
    };
    let ((_, seconds), ()) = tokio::join!(failure(&env), cancel);
    assert!(seconds < 90, "{seconds}");
}

#[tokio::test(start_paused = true)]
async fn dead_neighbour_does_not_block_cancel() {
    let env = RunnerEnv::new(3, Policy::default(), run_true_once());
    let cancel = async {
        env.trace.wait_for("act ").await;
        env.cluster.mute.lock().unwrap().insert(3);
        env.operator.instruct(CANCEL);
    };
    let ((message, seconds), ()) = tokio::join!(failure(&env), cancel);
    assert!(message.contains("too few nodes answered") && seconds < 90, "{message}, {seconds}");
}

#[tokio::test(start_paused = true)]
async fn node_closed_for_repair_fails_once_it_runs() {
    let probe = |_| "pid 7,until-repaired /env".into();
    for wait in [HEALTHY, None] {
        let (message, seconds) = failure(&restart(Policy::default(), 100, wait, probe)).await;
        assert!(message.contains("or: (1) run `quorate repair --node 10.0.0.1`"), "{message}");
        assert!((100..150).contains(&seconds), "{seconds}");
    }
}

#[tokio::test(start_paused = true)]
async fn job_without_clients_fails_only_unjoined_node() {
    let policy = Policy { disabled_gates: [Gate::Serving].into(), ..Policy::default() };
    let closed = restart(policy.clone(), 1, HEALTHY, |_| "pid 7,until-repaired /env".into());
    assert_eq!(closed.drive().await, Ok(Some(JobEnd::Completed)));
    let unjoined = restart(policy, 1, HEALTHY, |_| "pid 7,until-joined /env".into());
    assert!(failure(&unjoined).await.0.contains("`until-joined`, (2) restart Cassandra, (3) run"));
}
