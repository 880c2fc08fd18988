//! Benchmarks that compare CQL with nodetool in the same run. The suite `bench-cql` prints their
//! figures.
use crate::test_env::{TestEnv, peak_memory_kb};
use quorate_sim::{CqlSpec, SimSpec, Timings};
use serde_json::Value;
use std::{process::Stdio, time::Instant};

async fn cluster(dcs: usize, racks: usize, nodes: usize) -> TestEnv {
    let (cql, timings) = (Some(CqlSpec::default()), Timings::fast());
    TestEnv::from_spec(SimSpec { cql, timings, vnodes: 16, ..SimSpec::uniform(dcs, racks, nodes) })
        .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "a measurement"]
async fn a_thousand_nodes_are_read() {
    rlimit::increase_nofile_limit(1 << 16).unwrap();
    let env = cluster(2, 5, 100).await;
    let calls = || (0..1000).map(|node| env.sim.nodetool_calls(node)).sum::<usize>();
    for line in ["topology --via cql", "topology --via nodetool", "health --quick --max-latency 5s"]
    {
        let (mut runs, before) = (Vec::new(), calls());
        for _ in 0..3 {
            let mut command = env.command(&line.split(' ').collect::<Vec<_>>());
            command.args(["--seed-host", &env.sim.seed(), "-F"]).arg(env.sim.ssh_config());
            let (began, mut child) =
                (Instant::now(), command.stdout(Stdio::null()).spawn().unwrap());
            let kb = peak_memory_kb(&mut child).await;
            assert!(child.wait().await.unwrap().success(), "{line}");
            runs.push((began.elapsed(), kb / 1024));
        }
        runs.sort();
        let ((took, mb), calls) = (runs[1], (calls() - before) / 3);
        println!("{line}: {took:.2?}, {mb} MB, {calls} calls of nodetool");
    }
    env.shutdown().await;
}

/// The milliseconds of an event's minute.
fn ms(event: &Value) -> i64 {
    event["time"].as_str().unwrap()[17..23].replace('.', "").parse().unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "a measurement"]
async fn from_healthy_to_the_next_start() {
    let env = cluster(1, 3, 17).await;
    for via in ["cql", "nodetool"] {
        let output =
            env.run_job("restart", &["--via", via, "--strategy", "one", "--output", "json"]).await;
        let (mut healthy, mut beyond) = (None, Vec::new());
        for line in output.code(0).out.lines() {
            let event: Value = serde_json::from_str(line).unwrap();
            if event["event"] == "healthy" {
                healthy = Some(ms(&event));
            } else if let Some(healthy) = healthy.filter(|_| event["event"] == "started") {
                beyond.push((ms(&event) - healthy).rem_euclid(60_000) - 200);
            }
        }
        beyond.sort_unstable();
        println!("{via}: beyond --stable 200ms, median {} ms, worst {} ms", beyond[25], beyond[49]);
    }
    env.shutdown().await;
}
