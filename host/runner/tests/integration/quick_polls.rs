//! The runner's pace: polls over JMX, and the batches of a large job.

use crate::{
    cheap_cluster::CheapCluster,
    fake::{FakeCluster, RunnerEnv, StartupTimes, command, shell},
};
use quorate_contract::Condition;
use quorate_journal::{Record, StoredSpec};
use quorate_ports::Outcome;
use quorate_schedule::{Gate, Impact, JobEnd, Policy, Strategy, Transition};
use quorate_spec::{Spec, Targets};
use std::time::Duration;

/// Each node answers 2.3 s after its start, and serves after 6.5 s.
#[tokio::test(start_paused = true)]
async fn cheap_polls_are_quick_unless_the_pause_is_given() {
    for round_pause_ms in [None, Some(2_000)] {
        let restart = command(move |_, calls| {
            Box::pin(async move {
                calls.run_action(shell(&["service", "cassandra", "stop"])).await.unwrap();
                calls.wait(Condition::Stopped {}, Some(0)).await.unwrap();
                calls.run_action(shell(&["service", "cassandra", "start"])).await.unwrap();
                let answers = Condition::Mode { is: "NORMAL".into() };
                let mut waited_ms = 0;
                for (condition, true_at) in [(answers, 2_300), (Condition::Healthy {}, 6_500)] {
                    waited_ms += calls.wait(condition, None).await.unwrap().waited_ms;
                    assert_eq!(waited_ms < true_at + 300, round_pause_ms.is_none(), "{waited_ms}");
                }
                Outcome::Done(String::new())
            })
        });
        let boots = |cluster: &mut FakeCluster| {
            let [answers, up, call] = [2_300, 6_500, 2].map(Duration::from_millis);
            cluster.boot = Some(StartupTimes { answers, up, serves: up });
            *cluster.latency.lock().unwrap() = Some(Box::new(move |_, _| [call; 2]));
        };
        let policy = Policy { gates: [Gate::NewProcess].into(), ..Policy::default() };
        let mut env = RunnerEnv::with(3, policy, restart, boots, usize::MAX);
        let mut spec = Spec::new("restart", Targets::default());
        spec.limits.set_round_pause(round_pause_ms);
        env.view.definition.spec = Some(StoredSpec::Known(Box::new(spec)));
        let cluster = CheapCluster::install(&mut env);
        assert_eq!(env.drive().await, Ok(Some(JobEnd::Completed)));
        // Only the generation before each restart must not trust a closed port.
        assert_eq!(*cluster.strict_reads.lock().unwrap(), ["10.0.0.1", "10.0.0.2", "10.0.0.3"]);
    }
}

/// One run ends in each millisecond, and a batch of 150 targets lasts five.
#[tokio::test(start_paused = true)]
async fn large_job_batches_successes_but_no_failures() {
    let failure = Outcome::failed("exit", "broken");
    for (outcome, expected) in [(Outcome::Done(String::new()), 25..=35), (failure, 150..=150)] {
        let begin = tokio::time::Instant::now();
        let staggered = command(move |input, _| {
            let outcome = outcome.clone();
            Box::pin(async move {
                let ends_after_ms = 1_000 + u64::from(input.context.target_index);
                tokio::time::sleep_until(begin + Duration::from_millis(ends_after_ms)).await;
                outcome
            })
        });
        let policy = Policy { impact: Impact::None, strategy: Strategy::All, ..Policy::default() };
        let env = RunnerEnv::new(150, policy, staggered);
        env.drive().await.unwrap();
        let records = env.store.records.lock().unwrap();
        let ends = records
            .iter()
            .filter(|entry| matches!(entry.record, Record::Step(Transition::Ended { .. })));
        let mut times = Vec::from_iter(ends.map(|entry| entry.at));
        assert_eq!(times.len(), 150);
        times.dedup();
        assert!(expected.contains(&times.len()), "{times:?}");
    }
}
