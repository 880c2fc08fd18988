//! Windows follow the wall clock, which shows 00:16:40 UTC when a test starts.

use crate::fake::{RunnerEnv, run_true_once};
use quorate_schedule::{Impact, JobEnd, Policy};
use std::{sync::atomic::Ordering, time::Duration};
use tokio::time::sleep;

const MINUTE: Duration = Duration::from_secs(60);

fn job_with_window(window: &str, impact: Impact) -> RunnerEnv {
    let mut policy = Policy { impact, ..Policy::default() };
    policy.windows.between.push(window.parse().unwrap());
    RunnerEnv::new(3, policy, run_true_once())
}

fn action_count(env: &RunnerEnv) -> usize {
    env.trace.starting_with("act ").len()
}

fn set_ahead(env: &RunnerEnv, by: Duration) {
    env.clock.wall_offset_ms.store(by.as_millis() as u64, Ordering::Relaxed);
}

#[tokio::test(start_paused = true)]
async fn window_follows_suspension_and_clock_changes() {
    let env = job_with_window("02:00-03:00 UTC", Impact::Down);
    let meanwhile = async {
        sleep(MINUTE).await;
        env.clock.suspend(180 * MINUTE);
        sleep(MINUTE).await;
        assert_eq!(action_count(&env), 0);
        set_ahead(&env, 23 * 60 * MINUTE);
        sleep(MINUTE).await;
        assert_eq!(action_count(&env), 3);
    };
    assert_eq!(tokio::join!(env.drive(), meanwhile).0, Ok(Some(JobEnd::Completed)));
}

#[tokio::test(start_paused = true)]
async fn start_is_requeued_if_window_closes_before_send() {
    for impact in [Impact::None, Impact::Down] {
        for record in ["\"started\"", "\"intended\""] {
            let env = job_with_window("00:00-01:00 UTC", impact);
            *env.store.faults.busy.lock().unwrap() = Some(record);
            let meanwhile = async {
                sleep(Duration::from_secs(2)).await;
                set_ahead(&env, 60 * MINUTE);
                *env.store.faults.busy.lock().unwrap() = None;
                sleep(MINUTE).await;
                assert_eq!(action_count(&env), 0, "{impact:?}, {record}");
                set_ahead(&env, Duration::ZERO);
            };
            assert_eq!(tokio::join!(env.drive(), meanwhile).0, Ok(Some(JobEnd::Completed)));
            assert!(env.trace.position(record) < env.trace.position("\"put-back\""));
            assert_eq!(action_count(&env), 3);
        }
    }
}
