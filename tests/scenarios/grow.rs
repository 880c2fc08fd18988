//! `grow`. Nodes 0 to 2 are the members, and the spare machines follow.
use crate::kills::run_with_kills;
use crate::procedure_helpers::split_args;
use crate::test_env::{CliOutput, RunningCli, TestEnv, write_script};
use quorate_sim::{
    KeyspaceSpec, RingState,
    SimRelease::{self, V4_0_17, V4_1_9, V5_0_4},
    SimSpec,
};
use std::{fs, os::unix::fs::PermissionsExt};

impl TestEnv {
    /// Starts three nodes in one rack, and spare machines with a stock installation.
    pub async fn with_spares(version: SimRelease, spares: usize) -> Self {
        let env = Self::from_spec(SimSpec { spares, ..Self::one_rack_spec(version, 3) }).await;
        env.edit_members("jvm-server.options", "-ea", "-ea\n-Dcassandra.ring_delay_ms=50");
        env
    }

    pub fn conf_text(&self, node: usize, name: &str) -> String {
        fs::read_to_string(self.sim.disk(node).conf().join(name)).unwrap()
    }

    /// Replaces a text in a configuration file of every member.
    pub fn edit_members(&self, name: &str, old: &str, new: &str) {
        for node in 0..self.sim.nodes().len() {
            let text = self.conf_text(node, name);
            assert!(text.contains(old), "{text}");
            fs::write(self.sim.disk(node).conf().join(name), text.replace(old, new)).unwrap();
        }
    }

    pub async fn retry_failed(&self, failed: &CliOutput) -> CliOutput {
        self.run_cli(&["continue", &failed.job_id(), "--retry-failed"]).await
    }

    /// Starts a job, and kills the joining node in the middle of its streams.
    pub async fn kill_during_join(
        &self,
        node: usize,
        start: impl FnOnce() -> RunningCli,
    ) -> CliOutput {
        self.sim.stall_streams(node);
        let mut job = std::pin::pin!(start().finish());
        tokio::select! {
            () = self.wait_until(|sim| sim.is_stalled(node)) => self.sim.kill(node),
            output = &mut job => panic!("{}{}", output.out, output.err),
        }
        self.sim.resume_streams(node);
        job.await.code(1).assert_stdout("Cassandra exited during the join")
    }
}

const FULL_DISK: &str =
    "case $* in *cassandra*) echo; echo 'a 9 9 0 99% /' ;; *) /bin/df \"$@\" ;; esac";
/// A job polls for some seconds before it notices a failed join, hence the longer pause.
const GROW: &str = "grow --new-host @3 --no-cleanup --keep-seeds --round-pause 500ms";

#[tokio::test]
#[ignore = "slow"]
async fn install_and_join_survive_kills() {
    let spec = SimSpec { spares: 1, spares_installed: false, ..TestEnv::one_rack_spec(V5_0_4, 3) };
    let env = TestEnv::from_spec(spec).await;
    env.expect_line(GROW, 1, "Cassandra is not installed").await;
    let script = env.sim.install_script().unwrap();
    let flags = env.with_addresses(&format!("--new-host @3 --install-script {}", script.display()));
    run_with_kills(&env, "grow", &split_args(&flags)).await;
    assert_eq!(env.nodetool_counts("cleanup"), [1; 3]);
    assert_eq!(env.sim.surplus_rows(), [""; 0]);
    env.shutdown_with_ring(&[0, 1, 2, 3]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn preflight_names_all_problems() {
    let env = TestEnv::with_spares(V5_0_4, 1).await;
    env.edit_members("cassandra.yaml", "enabled: false", "enabled: true\n    keystore: conf/keys");
    env.edit_members("cassandra.yaml", "GossipingProperty", "Property");
    let (home, stock) = (env.sim.disk(3).home(), env.conf_text(3, "cassandra.yaml"));
    fs::create_dir_all(home.join("data/commitlog")).unwrap();
    fs::write(home.join("data/commitlog/CommitLog-7-1.log"), "old").unwrap();
    let jar = |version| home.join(format!("lib/apache-cassandra-{version}.jar"));
    fs::rename(jar("5.0.4"), jar("4.1.9")).unwrap();
    for (name, text) in [
        ("date", "exec /bin/date -d '1 minute' \"$@\""),
        ("java", "echo 'openjdk version \"1.8.0\"'"),
        ("ss", "echo 'LISTEN 0 50 *:9042 *:*'"),
        ("df", FULL_DISK),
    ] {
        write_script(&env.sim.home(3).with_file_name("bin").join(name), text);
    }
    let agent = env.sim.disk(0).home().join("agent.jar");
    fs::write(&agent, "").unwrap();
    env.edit_members("jvm-server.options", "-ea", &format!("-javaagent:{}=80", agent.display()));
    env.sim.block_internode(3, true);
    let mut output = env.expect_line(GROW, 1, "11 problems: old data in").await;
    for problem in [
        "s ahead of",
        "agent.jar is missing",
        "port 9042 is in use",
        "cannot be reached on",
        "is blocked from",
        "PropertyFileSnitch needs",
        "Cassandra 4.1.9 is installed, but the cluster runs 5.0.4",
        "does not run on Java 8",
        "free, but needs",
        "conf/keys is missing",
    ] {
        output = output.assert_stdout(problem);
    }
    assert_eq!(env.conf_text(3, "cassandra.yaml"), stock);
    env.shutdown_with_ring(&[0, 1, 2]).await;
}

/// CASSANDRA-12525: a node that joins without a bootstrap resets the default login.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn join_always_bootstraps_and_resumes_a_failed_stream() {
    let env = TestEnv::with_spares(V4_1_9, 1).await;
    env.write_seeds("@3:7000,@0");
    env.edit_members(
        "cassandra.yaml",
        "concurrent_writes: 32",
        "auto_bootstrap: false\ninitial_token: 1,2",
    );
    env.edit_members("jvm-server.options", "-ea", "-Dcassandra.replace_address=192.0.2.9");
    let spoil = env.with_addresses(
        "cd $CONF_DIR; cp cassandra.yaml good; echo 'auto_bootstrap: false' >>cassandra.yaml
         sed -i 's/seeds: \"/&@3:7000,/' cassandra.yaml
         echo rack=x >>cassandra-rackdc.properties",
    );
    let line =
        format!("{GROW} --config-script {}", write_script(&env.home.path().join("s"), &spoil));
    let failed = env.expect_line(&line, 1, "its own seed joins without its data").await;
    let failed =
        failed.assert_stdout("so the node would join empty").assert_stdout("must have rack=rack1");
    let rack_file = "cassandra-rackdc.properties";
    fs::write(env.sim.disk(3).conf().join(rack_file), env.conf_text(0, rack_file)).unwrap();
    assert_eq!(env.sim.ring_state(3), RingState::Outside);
    fs::write(env.sim.disk(3).yaml(), env.conf_text(3, "good")).unwrap();

    // A stream that breaks after days must not cost the data that has arrived.
    env.sim.fail_streams(3);
    let cause = "streaming failed: the log says \"Error while waiting on bootstrap";
    env.retry_failed(&failed).await.code(1).assert_stdout(cause);
    let retry = env.retry_failed(&failed).await.code(0).assert_stdout("resumed the failed streams");
    assert!(!retry.out.contains("moving the data"), "{}", retry.out);
    assert_eq!(env.sim.seeds(3), [env.sim.address(0)]);
    assert_eq!(env.sim.disk(3).setting("initial_token"), None);
    env.shutdown_with_ring(&[0, 1, 2, 3]).await;
}

/// CASSANDRA-16418: before 4.1.1, a cleanup deletes the ranges that a leaving node has sent.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cleanup_waits_for_another_change() {
    let env = TestEnv::with_spares(V4_0_17, 1).await;
    // The stage `seeds` drops the second seed, and reloads the lists.
    env.write_seeds("@0,127.0.0.1");
    env.sim.hold("reloadseeds");
    let mut job = env.spawn_line("grow --new-host @3");
    job.wait_for_line("joined").await;
    env.wait_until(|sim| sim.held_calls() == 4).await;
    env.sim.stall_streams(3);
    env.sim.start_decommission(3);
    env.sim.release_all();
    job.wait_for_line("is leaving").await;
    assert_eq!(env.nodetool_counts("cleanup"), [0; 3]);
    env.sim.resume_streams(3);
    job.finish().await.code(0);
    assert_eq!(env.nodetool_counts("cleanup"), [1; 3]);
    env.shutdown_with_ring(&[0, 1, 2]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn dead_join_starts_over() {
    let env = TestEnv::with_spares(V5_0_4, 1).await;
    let failed = env.kill_during_join(3, || env.spawn_line(GROW)).await;
    let df = write_script(&env.sim.home(3).with_file_name("bin").join("df"), FULL_DISK);
    env.retry_failed(&failed).await.code(1).assert_stdout("earlier data is in");
    fs::remove_file(df).unwrap();
    env.retry_failed(&failed).await.code(0).assert_stdout("the data of the failed join is in");
    env.shutdown_with_ring(&[0, 1, 2, 3]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn retry_keeps_data_of_joined_node() {
    let env = TestEnv::with_spares(V4_1_9, 1).await;
    let failed = env.kill_during_join(3, || env.spawn_line(GROW)).await;
    // A configuration manager resets the file, so the next process skips the finished ranges.
    fs::write(env.sim.disk(3).conf().join("cassandra-env.sh"), "").unwrap();
    env.sim.write_rows();
    env.sim.start_node(3);
    env.wait_until(|sim| sim.serves_clients(3)).await;
    assert!(!env.sim.missing_rows().is_empty());
    let host_id = env.sim.host_id(3);
    env.kill_node(3).await;
    env.retry_failed(&failed).await.code(0).assert_stdout("started with its data");
    assert_eq!(env.sim.host_id(3), host_id);
    env.shutdown_after_early_opening(&[0, 1, 2, 3]).await;
}

/// A supervisor starts the node again between two probes. No repair helps with one replica.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn restart_during_join_loses_no_write() {
    let mut spec = SimSpec { spares: 1, vnodes: 8, ..TestEnv::one_rack_spec(V4_1_9, 3) };
    spec.keyspaces.push(KeyspaceSpec::network_topology("single", &[("dc1", 1)]));
    let env = TestEnv::from_spec(spec).await.without_jmx();
    env.sim.stall_streams(3);
    let job = env.spawn_line("grow --new-host @3 --keep-seeds");
    env.wait_until(|sim| sim.is_stalled(3)).await;
    env.sim.kill(3);
    env.sim.write_rows();
    env.sim.resume_streams(3);
    env.sim.start_node(3);
    let output = job.finish().await.code(0);
    assert_eq!([env.sim.missing_rows(), env.sim.surplus_rows()].concat(), [""; 0]);
    output.assert_stdout("joined and repaired");
    assert!(!env.conf_text(3, "cassandra-env.sh").contains("reset_bootstrap_progress"));
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn skipped_member_holds_the_cleanup() {
    let env = TestEnv::with_spares(V4_1_9, 1).await;
    env.kill_during_join(3, || env.spawn_line(&GROW.replace(" --no-cleanup", ""))).await;
    env.sim.start_node(3);
    env.wait_until(|sim| sim.serves_clients(3)).await;
    env.expect_cli("skip last @3", 0, "").await;
    let continued = env.run_cli(&["continue", "last"]).await;
    assert_ne!(continued.assert_stdout("before its join was checked").code, 0);
    env.expect_line("cleanup --host @0", 3, "has not checked the join of @3").await;
    // A colleague with another SSH account has neither the journal nor the join's record.
    let state = env.home.path().join(".quorate");
    for name in ["state.db", "state.db-wal", "state.db-shm"] {
        let _ = std::fs::remove_file(state.join(name));
    }
    std::fs::remove_dir_all(env.sim.home(3).join(".quorate-join")).unwrap();
    env.expect_line("cleanup --host @0", 3, "the job that added @3 did not finish").await;
    assert_eq!(env.nodetool_counts("cleanup"), [0; 3]);
    env.shutdown().await;
}

/// Cassandra says "A node with address ... already exists", and the usual advice is removenode.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn wiped_member_is_sent_to_replace() {
    let env = TestEnv::with_spares(V5_0_4, 0).await;
    env.kill_node(2).await;
    env.sim.wipe(2);
    env.expect_line("grow --new-host @2", 3, "`quorate replace --node @2 --seed-host ").await;
    env.shutdown().await;
}

/// A node cannot change its number of tokens later, so the stock file's must not count.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn join_copies_the_donor_and_can_be_undone() {
    let env = TestEnv::with_spares(V5_0_4, 1).await;
    let undo = "@3 has joined the ring; to undo: `quorate shrink --node @3 --seed-host ";
    fs::set_permissions(env.sim.disk(0).yaml(), fs::Permissions::from_mode(0o640)).unwrap();
    let stopped = env.expect_line("grow --new-host @3 --no-cleanup --stop-after 1", 4, undo).await;
    let copied = env.with_addresses("copied the configuration of @0, with num_tokens 2");
    let job = stopped.assert_stdout(&copied).job_id();
    assert_eq!(env.sim.tokens(3).len(), 2);
    let disk = env.sim.disk(3);
    assert_eq!(disk.yaml().metadata().unwrap().permissions().mode() & 0o777, 0o640);
    assert!(!disk.conf().join("cassandra-topology.properties").exists());

    // The cleanup of `shrink` removes the very rows that then come back.
    env.sim.add_index("shop", "orders", "by_name");
    assert!(!env.sim.surplus_rows().is_empty());
    env.expect_line("shrink --node @3 --yes-through leave", 0, "@3 has left the ring").await;
    assert_eq!(env.sim.nodes_with_unindexed_rows("shop"), [0_usize; 0]);
    env.run_cli(&["continue", &job]).await.code(0).assert_stdout("seeds, on 3 nodes");
    env.shutdown_with_ring(&[0, 1, 2]).await;
}
