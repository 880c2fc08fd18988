//! Harmless output on standard error never fails a command, and hides no failure.
use crate::{procedures::words, stage::Stage};
use quorate_sim::Version;

/// What start scripts and their helpers print and then go on. The last line has no end.
const NOISE: &str = r#"{
    echo "$0: line 41: [: : integer expression expected"
    echo 'nodetool: 12: [: Illegal number: 11.0'
    echo 'error: XDG_RUNTIME_DIR not set in the environment.'
    echo 'Aborted (core dumped)'
    printf 'agent: connecting... '
} >&2"#;

/// Installs a nodetool that prints the noise and then runs `body`. Returns `flags` with its name.
fn noisy(stage: &Stage, body: &str, flags: &'static str) -> Vec<&'static str> {
    stage.program("noisy-nodetool", &format!("{NOISE}\n{body}"));
    [words(flags), vec!["--nodetool", "noisy-nodetool"]].concat()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn repair_and_scripts_succeed_despite_noise() {
    let stage = Stage::installed(Version::V4_1_9).await;
    for (command, flags) in
        [("repair", "--keyspace-name shop --whole"), ("snapshot", "--tag a --ttl 3d")]
    {
        stage.job_on_seed(command, &noisy(&stage, r#"exec nodetool "$@""#, flags)).await.code(0);
    }
    assert_eq!(stage.sim.repairs().len(), 1);
    assert_eq!(stage.ran("snapshot"), [1, 0, 0]);
    stage.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn script_fails_on_nodetool_error_with_status_0() {
    let stage = Stage::installed(Version::V4_1_9).await;
    let body = r#"[ "$1" = flush ] || exec nodetool "$@"
        printf '\nerror: No space left on device\n-- StackTrace --\n' >&2"#;
    let failed = stage.job_on_seed("flush", &noisy(&stage, body, "")).await.code(1);
    failed.says("nodetool flush failed: error: No space left on device");
    stage.end().await;
}
