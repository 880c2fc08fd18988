//! Harmless output on standard error never fails a command, and hides no failure.
use crate::{procedure_helpers::split_args, test_env::TestEnv};
use quorate_sim::SimRelease;

/// What start scripts and their helpers print and then go on. The last line has no end.
const NOISE: &str = r#"{
    echo "$0: line 41: [: : integer expression expected"
    echo 'nodetool: 12: [: Illegal number: 11.0'
    echo 'error: XDG_RUNTIME_DIR not set in the environment.'
    echo 'Aborted (core dumped)'
    printf 'agent: connecting... '
} >&2"#;

/// Installs a nodetool that prints the noise and then runs `body`. Returns `flags` with its name.
fn noisy(env: &TestEnv, body: &str, flags: &'static str) -> Vec<&'static str> {
    env.install_program("noisy-nodetool", &format!("{NOISE}\n{body}"));
    [split_args(flags), vec!["--nodetool", "noisy-nodetool"]].concat()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn repair_and_scripts_succeed_despite_noise() {
    let env = TestEnv::installed(SimRelease::V4_1_9).await.without_jmx();
    for (command, flags) in
        [("repair", "--keyspace-name shop --whole"), ("snapshot", "--tag a --ttl 3d")]
    {
        env.run_job_on_seed(command, &noisy(&env, r#"exec nodetool "$@""#, flags)).await.code(0);
    }
    assert_eq!(env.sim.repairs().len(), 1);
    assert_eq!(env.nodetool_counts("snapshot"), [1, 0, 0]);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn script_fails_on_nodetool_error_with_status_0() {
    let env = TestEnv::installed(SimRelease::V4_1_9).await;
    let body = r#"[ "$1" = flush ] || exec nodetool "$@"
        printf '\nerror: No space left on device\n-- StackTrace --\n' >&2"#;
    let failed = env.run_job_on_seed("flush", &noisy(&env, body, "")).await.code(1);
    failed.assert_stdout("nodetool flush failed: error: No space left on device");
    env.shutdown().await;
}
