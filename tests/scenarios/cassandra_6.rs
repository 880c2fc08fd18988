//! Cassandra 6: every cluster has the same host ids, and a metadata service needs its own quorum.
use crate::test_env::{CliOutput, RunningCli, TestEnv, wait_for_exit};
use quorate_sim::{CqlSpec, NodetoolFault, SimRelease, SimSpec, Timings};
use serde_json::Value;
use std::fs;

const FIRST_ID: &str = "6d194555-f6eb-41d0-c000-000000000001";

/// Returns the spec of three nodes. The seed decides the tokens, and not the host ids.
fn spec(seed: u64) -> SimSpec {
    let (version, timings) = (SimRelease::V6_0_ALPHA2, Timings::fast());
    SimSpec { version, timings, seed, ..SimSpec::default() }
}

/// Starts two clusters, and writes an SSH configuration for both. Returns its path too.
async fn two_clusters(other: SimSpec) -> (TestEnv, TestEnv, String) {
    let (env, other) = (TestEnv::from_spec(spec(1)).await, TestEnv::from_spec(other).await);
    let config = write_ssh_config(&env, &other);
    (env, other, config)
}

fn write_ssh_config(env: &TestEnv, other: &TestEnv) -> String {
    let include = |env: &TestEnv| format!("Include {}\n", env.sim.ssh_config().display());
    let config = env.home.path().join("config");
    fs::write(&config, include(env) + &include(other)).unwrap();
    config.display().to_string()
}

/// Runs quorate on the machine of `env`, with this SSH configuration and these seeds.
async fn run(env: &TestEnv, words: &[&str], config: &str, seeds: &str) -> CliOutput {
    let mut command = env.command(words);
    wait_for_exit(command.args(["-F", config, "--seed-host", seeds]).spawn().unwrap()).await
}

fn assert_untouched(env: &TestEnv) {
    assert!((0..3).all(|node| !env.sim.home(node).join(".quorate/actions").exists()));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cql_and_nodetool_show_one_topology() {
    let env = TestEnv::from_spec(SimSpec { cql: Some(CqlSpec::default()), ..spec(1) }).await;
    env.sim.set_metadata_members(&[0, 2]);
    let topology = async |via| {
        let output = env.inspect("topology", &["--via", via, "--output", "json"]).await.code(0);
        assert!(!output.err.contains("instead of CQL"), "{}", output.err);
        serde_json::from_str::<Value>(&output.out).unwrap()
    };
    let by_cql = topology("cql").await;
    assert_eq!(by_cql, topology("nodetool").await);
    assert!(by_cql.to_string().contains("metadata service (system_cluster_metadata) has only 2"));
    env.inspect("health", &["--quick"]).await.code(0).assert_stdout(" 00000009 ");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn single_metadata_member_needs_an_accepted_outage() {
    let env = TestEnv::from_spec(spec(1)).await;
    let warning = format!("schema and ring changes fail while {} is down", env.sim.seed());
    let refused = env.run_job("restart", &["--strict"]).await.code(3);
    refused.assert_stderr(&warning).assert_stderr("--accept-outage system_cluster_metadata");
    let keep = ["--keep", "system_cluster_metadata=ONE"];
    env.run_job("restart", &keep).await.code(2).assert_stderr("always needs a majority");
    let accepted = ["--strict", "--accept-outage", "system_cluster_metadata"];
    env.run_job_on_seed("restart", &accepted).await.code(0);
    env.shutdown().await;
}

/// At `ONE` the data can spare the target, so only the service holds it.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn guard_follows_changed_metadata_members() {
    let data_centers = SimSpec::uniform(1, 3, 2).data_centers;
    let env = TestEnv::from_spec(SimSpec { data_centers, ..spec(1) }).await;
    let address = |node: usize| env.sim.nodes()[node].address.to_string();
    env.sim.set_metadata_members(&[0, 2, 4]);
    env.kill_node(4).await;
    let target = address(2);
    let flags = ["--host", &target, "--ignore-down-nodes", "--keep", "shop=ONE"];
    let mut job = RunningCli::new(env.spawn_job("restart", &flags));
    job.wait_for_line("keyspace system_cluster_metadata needs 2 of 3 replicas up").await;
    env.sim.set_metadata_members(&[1, 2, 5]);
    job.wait_for_line(&format!("the metadata service is now on {}", address(1))).await;
    job.finish().await.code(0);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unreadable_metadata_service_holds_with_its_error() {
    let env = TestEnv::from_spec(spec(1)).await;
    let break_all = |fault: Option<NodetoolFault>| {
        (0..3).for_each(|node| env.sim.break_nodetool(node, fault.clone()).unwrap());
    };
    let mut job = RunningCli::new(env.spawn_job("restart", &[]));
    job.wait_for_line("work begun").await;
    let (command, stderr) = ("cms".into(), "error: the log is unavailable".into());
    break_all(Some(NodetoolFault::Refuses { command, code: 2, stderr }));
    job.wait_for_line("the log is unavailable").await;
    break_all(None);
    job.finish().await.code(0);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn named_clusters_with_equal_host_ids_stay_apart() {
    let (env, other, config) = two_clusters(spec(2)).await;
    let (own_seed, other_seed) = (env.sim.seed(), other.sim.seed());
    run(&env, &["cluster", "add", "prod"], &config, &own_seed).await.code(0);
    run(&env, &["cluster", "add", "test"], &config, &other_seed).await.code(0);
    let twin = run(&env, &["cluster", "add", "twin"], &config, &other_seed).await;
    twin.code(3).assert_stderr("saved as test");
    run(&env, &["topology", "-c", "prod"], &config, &own_seed).await.code(0);
    let wrong = run(&env, &["restart", "-c", "prod"], &config, &other_seed).await;
    wrong.code(3).assert_stderr("not in cluster prod");
    assert_untouched(&other);
    other.shutdown().await;
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn seeds_with_equal_host_ids_are_two_clusters() {
    let (env, other, config) = two_clusters(spec(2)).await;
    let seeds = format!("{},{}", env.sim.seed(), other.sim.seed());
    let both = run(&env, &["topology"], &config, &seeds).await.code(0);
    both.assert_stdout(&env.sim.seed()).assert_stdout(&other.sim.seed());
    let by_id = run(&env, &["restart", "--host", FIRST_ID], &config, &seeds).await;
    by_id.code(2).assert_stderr(&format!("host id {FIRST_ID} is ambiguous"));
    let variables = env.home.path().join("variables");
    fs::write(&variables, format!(r#"{{"{FIRST_ID}": {{"ROLE": "seed"}}}}"#)).unwrap();
    let words = ["restart", "--hosts-variables", variables.to_str().unwrap()];
    run(&env, &words, &config, &seeds).await.code(2).assert_stderr("is ambiguous");
    other.shutdown().await;
    env.shutdown().await;
}

/// Same name, host ids and tokens. Taken for one cluster, the second would be left out silently.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn seeds_of_identical_clusters_are_refused() {
    let (env, other, config) = two_clusters(spec(1)).await;
    let seeds = format!("{},{}", env.sim.seed(), other.sim.seed());
    run(&env, &["restart"], &config, &seeds).await.code(3).assert_stderr("show different rings");
    other.shutdown().await;
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn host_map_cannot_lead_into_another_cluster() {
    let same_tokens = SimSpec { cluster_name: "staging".into(), ..spec(1) };
    for (other, difference) in [(spec(2), "but other tokens"), (same_tokens, "in cluster staging")]
    {
        let (env, other, config) = two_clusters(other).await;
        let map = env.home.path().join("map");
        let (own, foreign) = (env.sim.nodes()[1].address, other.sim.nodes()[1].address);
        fs::write(&map, format!("{own} {foreign}\n")).unwrap();
        let words = ["restart", "--host-map", map.to_str().unwrap()];
        let refused = run(&env, &words, &config, &env.sim.seed()).await.code(3);
        refused.assert_stderr(&format!("{foreign} is the wrong node")).assert_stderr(difference);
        assert_untouched(&other);
        other.shutdown().await;
        env.shutdown().await;
    }
}

/// Pauses a job on `env`, and continues it while `other` answers at its addresses.
async fn assert_continue_refused(env: TestEnv, other: TestEnv, text: &str) {
    let config = write_ssh_config(&env, &other);
    let words = ["restart", "--stop-after", "1", "--stable", "100ms", "--round-pause", "50ms"];
    let job = run(&env, &words, &config, &env.sim.seed()).await.code(4).job_id();
    let own_config = fs::read_to_string(&config).unwrap();
    let mut redirected = String::new();
    for (own, foreign) in env.sim.nodes().iter().zip(other.sim.nodes()) {
        redirected += &format!("Host {}\n    HostName {}\n", own.address, foreign.address);
    }
    let foreign_config = fs::read_to_string(other.sim.ssh_config()).unwrap();
    redirected += &format!("Host *\n{}", foreign_config.split_once('\n').unwrap().1);
    fs::write(&config, redirected).unwrap();
    let refused = env.run_cli(&["continue", &job]).await.code(3);
    refused.assert_stderr(text);
    assert_untouched(&other);
    fs::write(&config, own_config).unwrap();
    env.run_cli(&["continue", &job]).await.code(0);
    other.shutdown().await;
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn continue_refuses_a_cluster_with_equal_host_ids() {
    let (env, other) = (TestEnv::from_spec(spec(1)).await, TestEnv::from_spec(spec(2)).await);
    assert_continue_refused(env, other, "a node of another cluster now answers at").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn continue_explains_the_new_host_ids_of_an_upgrade() {
    let old = TestEnv::from_spec(SimSpec { version: SimRelease::V5_0_4, ..spec(1) }).await;
    assert_continue_refused(old, TestEnv::from_spec(spec(1)).await, "start a new job").await;
}
