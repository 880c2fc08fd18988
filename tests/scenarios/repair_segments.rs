//! What `repair` puts into its segments, and what it keeps over retries and changes of the ring.
use crate::test_env::{CliOutput, TestEnv};
use quorate_sim::{CqlSpec, NodetoolFault, RepairRecord, SimRelease, SimSpec, SimTable};

const SHOP: &str = "repair --keyspace-name shop --intensity 1";

async fn with_cql(spec: SimSpec) -> TestEnv {
    TestEnv::from_spec(SimSpec { cql: Some(CqlSpec::default()), ..spec }).await
}

/// Runs a repair of `shop` that succeeds, and returns the segments that it added.
async fn segments(env: &TestEnv, flags: &str, text: &str) -> Vec<RepairRecord> {
    let before = env.sim.repairs().len();
    env.expect_line(&format!("{SHOP} {flags}"), 0, text).await;
    env.sim.repairs().split_off(before)
}

/// Fails unless the successful repairs hold each token exactly once.
fn assert_repaired_once(env: &TestEnv) {
    assert_eq!(env.sim.unrepaired("shop"), []);
    let good = env.sim.repairs().into_iter().filter(|repair| repair.succeeded);
    let widths = good.flat_map(|it| it.ranges).map(|(start, end)| end.wrapping_sub(start) as u64);
    assert_eq!(widths.map(u128::from).sum::<u128>(), 1 << 64);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn segments_follow_the_data_and_not_the_tokens() {
    let env =
        with_cql(SimSpec { vnodes: 256, ..TestEnv::installed_spec(SimRelease::V5_0_4) }).await;
    assert_eq!(segments(&env, "--segment-size 1G", "other replicas have repaired").await.len(), 1);
    assert_repaired_once(&env);
    let reads = |command| (0..3).map(|node| env.sim.reads_of(node, command)).sum::<usize>();
    assert_eq!(["tablestats", "compactionstats"].map(reads), [0, 0]);
    // Over JMX, one look at the ring reads the states before and after the tokens.
    assert_eq!(reads("status"), if env.jmx_flags.is_empty() { 2 } else { 1 });

    env.sim.set_table("shop", "events", SimTable { bytes: 6 << 30, is_twcs: true });
    let incremental = segments(&env, "--incremental", "repaired 2 segments").await;
    assert!(incremental.len() == 6 && incremental.iter().all(|it| it.marks_repaired));
    for flags in ["--skip-twcs", "--skip-twcs --via nodetool", "--exclude-table events"] {
        let found = segments(&env, flags, "leaving out tables of shop: events").await;
        assert!(
            found.len() == 1 && found[0].tables == ["customers", "orders"],
            "{flags}: {found:?}"
        );
    }
    env.expect_line(&format!("{SHOP} --skip-twcs"), 0, "partial result: the repair leaves").await;
    env.expect_line(&format!("{SHOP} --exclude-table evnets"), 1, "no such table").await;
    let line = "repair --intensity 1 --exclude-table events --table shop";
    env.expect_line(line, 0, "leaving out tables of shop: events").await;
    env.expect_line(&format!("{line}.customers"), 2, "choose its whole keyspace").await;
    env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn repair_in_one_data_center_ignores_the_other() {
    let SimSpec { data_centers, keyspaces, .. } = SimSpec::uniform(2, 3, 1);
    let spec = SimSpec { data_centers, keyspaces, ..TestEnv::installed_spec(SimRelease::V4_1_9) };
    let env = TestEnv::from_spec(spec).await;
    let found = segments(&env, "--in-dc dc2 --segments 1 --skip-twcs", "cannot tell which").await;
    assert!(found.len() == 3 && found.iter().all(|it| it.replicas == [3, 4, 5].into()));
    assert_repaired_once(&env);
    env.shutdown_unharmed().await;
}

/// Runs a job in which node 0 repairs one of its two segments and then fails.
async fn fail_halfway(env: &TestEnv) -> CliOutput {
    env.sim.hold_only_repairs_of(0);
    let job = env.spawn_line(&format!("{SHOP} --segments 2"));
    env.wait_until(|sim| sim.held_calls() > 0).await;
    let (command, stderr) = ("repair".into(), "error: broken".into());
    env.sim.break_nodetool(0, Some(NodetoolFault::Refuses { command, code: 2, stderr })).unwrap();
    env.sim.release_all();
    let failed = job.finish().await.code(1).assert_stdout("1 of 2 segments of shop");
    env.sim.break_nodetool(0, None).unwrap();
    failed
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn retry_keeps_segments_after_a_node_has_joined() {
    let spec = SimSpec { spares: 1, vnodes: 16, ..TestEnv::one_rack_spec(SimRelease::V5_0_4, 3) };
    let env = TestEnv::from_spec(spec).await;
    let failed = fail_halfway(&env).await;
    env.sim.start_join(3, "dc1", "rack1");
    env.wait_until(|sim| sim.ring().len() == 4 && sim.is_live(3)).await;
    env.retry_failed(&failed).await.code(0).assert_stdout("is new and is a normal node");
    assert!(env.sim.repairs().iter().any(|repair| repair.replicas.contains(&3)));
    assert_repaired_once(&env);
    env.shutdown().await;
}

/// Cassandra repairs without the joining node, which may already have streamed the range.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn join_during_the_job_fails_the_nodes_whose_ranges_move() {
    let spec = SimSpec { spares: 1, vnodes: 16, ..TestEnv::one_rack_spec(SimRelease::V5_0_4, 3) };
    let env = TestEnv::from_spec(spec).await;
    env.sim.hold("repair");
    let job = env.spawn_line(&format!("{SHOP} --segments 2"));
    env.wait_until(|sim| sim.held_calls() > 0).await;
    // The job uses a view of the ring for 15 s.
    let view_expires = tokio::time::Instant::now() + std::time::Duration::from_secs(16);
    env.sim.stall_streams(3);
    env.sim.start_join(3, "dc1", "rack1");
    env.wait_until(|sim| sim.is_stalled(3)).await;
    tokio::time::sleep_until(view_expires).await;
    env.sim.release_all();
    let failed = job.finish().await.code(1).assert_stdout("ranges of shop are moving to");
    assert_eq!(env.sim.repairs().len(), 1);
    env.sim.resume_streams(3);
    env.wait_until(|sim| sim.ring().len() == 4 && sim.is_live(3)).await;
    env.retry_failed(&failed).await.code(0);
    assert_repaired_once(&env);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stopped_job_covers_the_ranges_of_a_node_that_has_left() {
    let env = TestEnv::one_rack(SimRelease::V4_1_9, 4).await;
    env.sim.hold("repair");
    let mut job = env.spawn_line(&format!("{SHOP} --segments 4"));
    job.wait_for_line(" job ").await;
    env.wait_until(|sim| sim.held_calls() > 0).await;
    env.expect_cli("stop last", 0, "").await;
    job.wait_for_line("stop").await;
    env.sim.release_all();
    job.finish().await.code(4).assert_stdout("4 not finished");
    env.sim.start_decommission(3);
    env.wait_until(|sim| sim.ring().len() == 3).await;
    env.expect_cli("continue last", 0, "the ring has changed").await;
    assert_repaired_once(&env);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn partial_repairs_state_their_share() {
    let SimSpec { data_centers, keyspaces, .. } = SimSpec::uniform(1, 3, 2);
    let spec = SimSpec { data_centers, keyspaces, ..TestEnv::installed_spec(SimRelease::V5_0_4) };
    let env = with_cql(spec).await;
    let mut widths = Vec::new();
    for flags in ["--host @0", "--node @0", "--node @1"] {
        let before = env.sim.repairs().len();
        let output = env.expect_line(&format!("{SHOP} {flags}"), 0, "2 stages done").await;
        let ranges =
            env.sim.repairs().split_off(before).into_iter().flat_map(|repair| repair.ranges);
        let width: u128 =
            ranges.map(|(start, end)| u128::from(end.wrapping_sub(start) as u64)).sum();
        let share = format!("covers {} % of the ring", (width * 100) >> 64);
        assert!(output.out.lines().last().unwrap().contains(&share), "{share}: {}", output.out);
        output.assert_stdout("partial result");
        widths.push(width);
    }
    let shown = env.expect_cli("show last", 0, "1 of 1 done, 0 failed, 0 skipped").await;
    shown.assert_stdout("not chosen");
    // The two nodes of a rack hold each range once.
    assert_eq!(widths[1] + widths[2], 1 << 64);
    assert_eq!(env.sim.unrepaired("shop"), []);
    let output = env.expect_line(SHOP, 0, "; ran a full repair of shop").await;
    assert!(!output.out.contains("partial"), "{}", output.out);
    env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn repair_of_a_dead_node_names_its_start() {
    let env = TestEnv::new(1, 3, 1).await;
    env.kill_node(2).await;
    env.expect_line("repair --node @2", 3, "start it (see `quorate node show @2").await;
    env.expect_line("repair --node @0", 1, "the replica @2 is down").await;
    env.shutdown().await;
}
