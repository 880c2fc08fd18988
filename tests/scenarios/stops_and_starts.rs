//! The host's checks before a stop and a start, whichever command takes that step.
use crate::{
    long_down::kill_days_ago,
    test_env::{RunningCli, TestEnv},
};
use quorate_sim::{CqlSpec, SimRelease, SimSpec};
use std::{fs, path::PathBuf, time::Duration};

/// Three nodes with two data directories each, whose processes are visible.
async fn cluster() -> TestEnv {
    let (cql, spec) = (Some(CqlSpec::default()), TestEnv::installed_spec(SimRelease::V5_0_4));
    let env =
        TestEnv::from_spec(SimSpec { cql, data_directories: 2, shows_processes: true, ..spec })
            .await;
    (0..3).for_each(|node| env.sim.show_no_cassandra_process(node).unwrap());
    env
}

/// Puts an empty disk under a node's second data directory. Returns a function that undoes it.
fn swap_disk(env: &TestEnv, node: usize) -> impl FnOnce() + use<> {
    swap_directory(env.sim.disk(node).data_directories().remove(1))
}

fn swap_directory(directory: PathBuf) -> impl FnOnce() {
    let old = PathBuf::from(format!("{}.old", directory.display()));
    fs::rename(&directory, &old).unwrap();
    fs::create_dir(&directory).unwrap();
    move || {
        fs::remove_dir_all(&directory).unwrap();
        fs::rename(old, directory).unwrap();
    }
}

/// Starts a job on node 2, and holds it at this order to the service.
async fn held_at(env: &TestEnv, order: &str, line: &str) -> RunningCli {
    env.sim.hold(order);
    let job = env.spawn_line(line);
    env.wait_until(|sim| sim.held_calls() > 0).await;
    job
}

/// Leaves a restart of node 2 interrupted after its stop.
async fn interrupted_restart(env: &TestEnv) {
    let mut job = held_at(env, "stop", "restart --node @2").await;
    job.child.kill().await.unwrap();
    env.sim.release_all();
    env.wait_until(|sim| !sim.is_live(2) && sim.observed_up(0, 2) == Some(false)).await;
    env.wait_until(|sim| sim.observed_up(1, 2) == Some(false)).await;
}

/// Switches node 2 off while a restart gives this order to its service, and swaps a disk.
async fn restart_that_loses_power_and_a_disk(env: &TestEnv, order: &str) -> RunningCli {
    env.sim.hold_step(2, order);
    let job = env.spawn_line("restart --node @2");
    env.wait_until(|sim| sim.is_holding(2)).await;
    env.sim.abandon_held_calls();
    env.sim.machine_controls().power_off(2).await;
    // A start writes files into the first directory.
    let _ = swap_directory(env.sim.disk(2).data_directories().remove(0));
    job
}

/// Asserts the exit code of `node show` for node 2, and a text in its output.
async fn expect_shown(env: &TestEnv, code: i32, text: &str) {
    let show = format!("node show @2 --seed-host @0 -F {}", env.sim.ssh_config().display());
    env.expect_cli(&show, code, text).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_command_starts_a_node_with_an_empty_disk() {
    let env = cluster().await;
    env.kill_node(2).await;
    let _ = swap_disk(&env, 2);
    for line in ["restart", "restart --dry-run", "reboot --node @2", "run --command true"] {
        let code = if line.contains("--dry-run") { 1 } else { 3 };
        env.expect_line(line, code, "@2: has no data files in").await;
    }
    let address = env.sim.address(2);
    expect_shown(&env, 1, "quorate replace --node @2").await;
    assert!(!env.sim.is_live(2));

    // The operator may mend the node, but a start by that command is no success.
    env.expect_line("run --node @2 --impact none --command true", 0, "1 node done").await;
    let touch = "touch ~/.quorate-may-be-empty";
    env.expect_line("node-start --node @2", 3, &format!("--impact none --command '{touch}'")).await;
    env.run_job("run", &["--node", &address, "--impact", "none", "--command", touch]).await.code(0);
    env.expect_line("restart --node @2", 0, "1 node done").await;
    env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn own_command_that_starts_an_empty_node_fails() {
    let env = cluster().await;
    env.kill_node(2).await;
    let _ = swap_disk(&env, 2);
    let words = ["--node", &env.sim.address(2), "--command", "service cassandra start"];
    env.run_job("run", &words).await.code(1).assert_stdout("no data files in");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_that_loses_a_disk_during_the_job_is_not_started() {
    let env = cluster().await;
    let job = held_at(&env, "stop", "restart --node @2").await;
    let mount = swap_disk(&env, 2);
    env.sim.release_all();
    job.finish().await.code(1).assert_stdout("has no data files in");
    env.expect_cli("continue last --retry-failed", 3, "has no data files in").await;
    assert!(!env.sim.is_live(2));
    mount();
    env.expect_cli("continue last --retry-failed", 0, "1 node done").await;
    env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn start_that_is_lost_with_the_machine_is_checked_again() {
    let env = cluster().await;
    let job = restart_that_loses_power_and_a_disk(&env, "start").await;
    env.sim.machine_controls().power_on(2).await.unwrap();
    job.finish().await.code(1).assert_stdout("has no data files in");
    assert!(!env.sim.is_live(2));
    env.shutdown().await;
}

/// The files of that process make the directory look filled when the job comes to its start.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn start_at_boot_with_an_empty_disk_fails_the_restart() {
    let env = cluster().await;
    let job = restart_that_loses_power_and_a_disk(&env, "stop").await;
    // The log has only whole seconds.
    tokio::time::sleep(Duration::from_secs(2)).await;
    env.start_by_hand(2).await;
    env.sim.machine_controls().power_on(2).await.unwrap();
    job.finish().await.code(1).assert_stdout("has started with no data files in");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_that_dies_before_its_turn_is_checked() {
    let env = cluster().await;
    let mut job = held_at(&env, "start", "restart --node @1 --node @2").await;
    let other = if env.sim.is_live(2) { 2 } else { 1 };
    env.run_cli(&["pause", "last"]).await.code(0);
    env.sim.release_all();
    job.wait_for_line("verified healthy").await;
    env.kill_node(other).await;
    let _ = swap_disk(&env, other);
    env.run_cli(&["resume", "last"]).await.code(0);
    job.finish().await.code(1).assert_stdout("has no data files in");
    assert!(!env.sim.is_live(other));
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn directory_that_was_empty_before_the_stop_is_no_loss() {
    let env = cluster().await;
    let _ = swap_disk(&env, 2);
    let calls = env.home.path().join("calls");
    env.install_program(
        "date",
        &format!("echo \"$*\" >>{}; exec /bin/date \"$@\"", calls.display()),
    );
    env.expect_line("restart --node @2", 0, "1 node done").await;
    // Each reading asks for the time once. One precedes the job, one the stop and one the start.
    assert_eq!(fs::read_to_string(calls).unwrap().matches("+%s %Y").count(), 3);
    // The one JVM that reads the node is the preflight's trial of nodetool.
    assert_eq!((env.sim.calls_of(2, "info").len(), env.nodetool_counts("gossipinfo")), (1, [0; 3]));
    env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn replay_does_not_start_a_node_without_its_data() {
    let env = cluster().await;
    interrupted_restart(&env).await;
    let _ = swap_disk(&env, 2);
    env.expect_cli("continue last", 1, "has no data files in").await;
    assert!(!env.sim.is_live(2));
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn replay_does_not_start_a_node_marked_meanwhile() {
    let env = cluster().await;
    interrupted_restart(&env).await;
    let job = env.run_cli(&["show", "last", "--output", "json"]).await.out;
    let job: serde_json::Value = serde_json::from_str(&job).unwrap();
    let job = job["job"].as_str().unwrap();
    env.expect_line("node-stop --node @2 --reason fan", 0, "in maintenance").await;
    env.expect_cli(&format!("continue {job}"), 1, "run `quorate node start @2").await;
    assert!(!env.sim.is_live(2));
    env.expect_line("node-start --node @2", 0, "its maintenance has ended").await;
    env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_with_a_lock_cannot_be_marked() {
    let env = cluster().await;
    let mut job = held_at(&env, "start", "restart --node @2").await;
    env.wait_until(|sim| (0..2).all(|peer| sim.observed_up(peer, 2) == Some(false))).await;
    job.wait_for_line("stopping").await;
    let refusal = env.expect_line("node-stop --node @2", 3, "may start Cassandra there").await;
    refusal.assert_stderr(&format!("job {} (restart)", job.job_id()));
    env.sim.release_all();
    job.finish().await.code(0);
    env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn copied_files_do_not_hide_a_long_downtime() {
    let env = cluster().await;
    kill_days_ago(&env, 2, 0).await;
    let line = "INFO  [main] 2020-01-01 10:00:00,000 Gossiper.java:1 - Announcing shutdown\n";
    fs::write(env.sim.disk(2).log(), line).unwrap();
    env.expect_line("node-stop --node @2 --for 300h", 0, "is planned for 12 days").await;
    env.expect_line("node-start --node @2", 3, "longer than gc_grace_seconds").await;
    expect_shown(&env, 1, "so plan its replacement").await;

    // A start at boot does not hide it either. The log has only whole seconds.
    tokio::time::sleep(Duration::from_secs(2)).await;
    env.start_by_hand(2).await;
    env.expect_line("node-start --node @2", 3, "@2: was down for").await;
    env.expect_line("node-start --node @2 --allow-long-down", 0, "quorate repair --node @2").await;
    env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn mark_stays_on_a_node_that_came_back_empty() {
    let env = cluster().await;
    env.expect_line("node-stop --node @2", 0, "in maintenance").await;
    let mount = swap_disk(&env, 2);
    env.start_by_hand(2).await;
    let refusal = env.expect_line("node-start --node @2", 3, "has started with no data").await;
    refusal.assert_stderr(&env.with_addresses("quorate node stop @2"));
    expect_shown(&env, 0, "quorate node stop @2").await;
    env.expect_line("node-stop --node @2", 0, "in maintenance").await;
    mount();
    env.expect_line("node-start --node @2", 0, "its maintenance has ended").await;
    env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn continued_reboot_stops_a_node_that_came_back_empty() {
    let env = cluster().await;
    env.sim.hold_step(2, "reboot");
    let mut job = env.spawn_line("reboot --node @2");
    env.wait_until(|sim| sim.is_holding(2)).await;
    job.child.kill().await.unwrap();
    let mount = swap_disk(&env, 2);
    env.sim.release_step(2);
    env.wait_until_back(2).await;
    env.expect_cli("continue last", 1, "Cassandra is stopped on this node").await;
    assert!(!env.sim.serves_clients(2));
    mount();
    env.expect_line("node-start --node @2", 0, "started").await;
    env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_start_asks_a_node_that_the_ring_shows_as_up() {
    let env = cluster().await;
    (0..2).for_each(|peer| env.sim.misreport(peer, 2, Some(true)));
    env.sim.kill(2);
    let job = held_at(&env, "start", "node-start --node @2").await;
    (0..2).for_each(|peer| env.sim.misreport(peer, 2, None));
    env.sim.release_all();
    job.finish().await.code(0).assert_stdout("started, healthy");
    env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn command_without_impact_runs_on_a_marked_node() {
    let env = cluster().await;
    env.expect_line("node-stop --node @2", 0, "in maintenance").await;
    env.expect_line("run --node @2 --command true", 3, "add --impact none").await;
    let restart = env.expect_line("restart --node @2", 3, "which is in maintenance").await;
    assert!(!restart.err.contains("--impact"), "{}", restart.err);
    env.expect_line("run --node @2 --command true --impact none", 0, "1 node done").await;
    env.expect_line("run --command true --impact none", 0, "3 nodes done").await;
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_that_cannot_start_again_is_not_stopped() {
    let env = cluster().await;
    let (file, yaml) = (env.sim.disk(2).yaml(), env.yamls()[2].clone());
    let options = env.sim.disk(2).conf().join("jvm-server.options");
    let stock = fs::read_to_string(&options).unwrap();
    fs::write(&options, format!("{stock}-Dcassandra.replace_address=192.0.2.1\n")).unwrap();
    let problem = "@2: Cassandra would not start again: -Dcassandra.replace_address is left over";
    env.expect_line("restart", 3, problem).await.assert_stderr("remove it (in /");
    env.inspect("doctor", &[]).await.assert_stdout(&env.with_addresses(problem));
    env.expect_line("run --node @2 --command true", 0, problem).await;
    assert_eq!(env.nodetool_counts("drain"), [0; 3]);

    fs::write(options, stock).unwrap();
    backdate_process(&env, 2);
    fs::write(&file, format!("{yaml}concurrent_raeds: 8\n")).unwrap();
    env.expect_line("restart", 3, "does not accept concurrent_raeds").await;
    env.expect_line("node-stop --node @2", 0, "would not start again").await;
    fs::write(file, yaml).unwrap();
    env.expect_line("node-start --node @2", 0, "its maintenance has ended").await;
    env.shutdown_unharmed().await;
}

/// Makes a node's process a minute older, so that a new file is certainly newer.
fn backdate_process(env: &TestEnv, node: usize) {
    let proc = env.sim.home(node).with_file_name("proc");
    let files = fs::read_dir(proc).unwrap().map(|entry| entry.unwrap().path().join("stat"));
    for (stat, text) in
        files.filter_map(|file| Some((file.clone(), fs::read_to_string(file).ok()?)))
    {
        let mut fields = Vec::from_iter(text.split(' ').map(String::from));
        fields[21] = (fields[21].parse::<u64>().unwrap() - 6000).to_string();
        fs::write(stat, fields.join(" ")).unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_that_dies_after_its_restart_fails_the_job() {
    let env = TestEnv::new(2, 3, 1).await;
    let mut job = env.spawn_line("restart --node @1 --node @3 --node @4 --node @5 --dc-serial");
    job.wait_for_line_with_all(&[&env.sim.address(1), "verified healthy"]).await;
    env.sim.kill(1);
    let output = job.finish().await.code(1);
    let job = output.assert_stdout("went down after").job_id();
    assert_eq!(env.sim.calls_of(4, "drain").len() + env.sim.calls_of(5, "drain").len(), 0);

    env.expect_line("restart --node @1", 0, "1 node done").await;
    env.expect_cli(&format!("continue {job}"), 0, "4 nodes done").await;
    assert_eq!(env.sim.calls_of(1, "drain").len(), 1);
    env.shutdown().await;
}
