//! A nodetool that prints garbage, nothing, or a hundred megabytes: refused before anything is
//! touched, in little memory; in the middle of a job nothing starts by it.
use crate::test_env::{TestEnv, peak_memory_kb, wait_for_exit};
use quorate_sim::NodetoolFault;
use std::{fs, time::Duration};

const HUGE: NodetoolFault = NodetoolFault::Huge { bytes: 100 << 20 };

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn huge_nodetool_output_is_refused_in_little_memory() {
    const PEAK_KB: u64 = 160 << 10;
    let env = TestEnv::new(1, 1, 2).await.without_jmx();
    env.sim.break_nodetool(0, Some(HUGE)).unwrap();
    let mut child = env.spawn_job("restart", &[]);
    let peak = peak_memory_kb(&mut child).await;
    let output = wait_for_exit(child).await.code(3);
    output
        .assert_stderr(&env.sim.seed())
        .assert_stderr("nodetool")
        .assert_stderr("nothing was touched");
    assert!(peak > 0 && peak < PEAK_KB, "peak {peak} kB");
    println!("100 MB of output: {peak} kB at most");
    assert_eq!(env.sim.max_down("dc1"), 0);
    env.shutdown().await;
}

/// Two of three observers print unreadable output, and the third alone admits no start. Once they
/// are fixed, the job continues.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unreadable_observers_block_every_start() {
    for fault in [NodetoolFault::Garbage, NodetoolFault::Silent, HUGE] {
        let env = TestEnv::new(1, 3, 1).await.without_jmx();
        for node in [1, 2] {
            env.sim.break_nodetool(node, Some(fault.clone())).unwrap();
        }
        let ran = env.home.path().join("ran");
        let command = format!("echo run >> {}", ran.display());
        let child = env.spawn_job("run", &["--command", &command]);
        let asked = async {
            while env.sim.nodetool_calls(1) < 3 || env.sim.nodetool_calls(2) < 3 {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
        };
        tokio::time::timeout(Duration::from_secs(60), asked).await.expect("nobody asks them");
        assert!(!ran.exists(), "{fault:?}: a node was started");
        for node in [1, 2] {
            env.sim.break_nodetool(node, None).unwrap();
        }
        wait_for_exit(child).await.code(0).assert_stdout("all 3 nodes done");
        assert_eq!(fs::read_to_string(&ran).unwrap().lines().count(), 3);
        env.shutdown().await;
    }
}
