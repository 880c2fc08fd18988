//! Clusters of every version that is read, and nodetools that print what nobody can read. Over
//! JMX, 3.11.17 reports its replication, so the tests of an unknown one run without JMX.
use crate::test_env::TestEnv;
use quorate_sim::{CqlSpec, KeyspaceSpec, SimRelease, SimSpec, Timings};

fn spec_for(version: SimRelease, racks: usize, nodes: usize) -> SimSpec {
    SimSpec { version, timings: Timings::fast(), ..SimSpec::uniform(1, racks, nodes) }
}

#[tokio::test]
async fn restarts_4_0_cluster() {
    let env = TestEnv::from_spec(spec_for(SimRelease::V4_0_17, 3, 2)).await;
    env.run_job("restart", &[]).await.code(0).assert_stdout("all 6 nodes done");
    assert!(env.sim.quorum_losses().is_empty());
    env.shutdown().await;
}

#[tokio::test]
async fn derives_3_11_replication_from_ranges() {
    let env = TestEnv::from_spec(spec_for(SimRelease::V3_11_17, 3, 2)).await.without_jmx();
    let output = env.run_job("restart", &[]).await.code(0);
    let output = output.assert_stdout(
        "3.11.17 does not report the replication of keyspaces, and cqlsh failed too",
    );
    output.assert_stdout("cqlsh wasn't found").assert_stdout("all 6 nodes done");
    assert!(env.sim.quorum_losses().is_empty());
    env.shutdown().await;
}

#[tokio::test]
async fn reads_3_11_replication_from_cqlsh() {
    let mut spec = spec_for(SimRelease::V3_11_17, 3, 1);
    spec.cqlsh = true;
    let env = TestEnv::from_spec(spec).await.without_jmx();
    let output = env.expect_line("restart --host @0 --host @1", 0, "all 2 nodes done").await;
    assert!(!output.out.contains("does not report the replication"), "{}", output.out);
    assert!(!output.out.contains("configured RF is unknown"), "{}", output.out);
    assert!(env.sim.quorum_losses().is_empty());
    env.shutdown().await;
}

/// As during an upgrade to 4.x, when the nodes share no schema version.
#[tokio::test]
async fn reads_3_11_replication_by_cql_when_nodetool_reads_the_ring() {
    let cql = Some(CqlSpec::default());
    let env = TestEnv::from_spec(SimSpec { cql, ..spec_for(SimRelease::V3_11_17, 3, 1) })
        .await
        .without_jmx();
    env.sim.disagree_on_schema(1, true);
    let output = env.inspect("topology", &[]).await.code(0);
    let text = format!("{}{}", output.out, output.err);
    assert!(text.contains("nodetool read the ring instead of CQL"), "{text}");
    assert!(!text.contains("cqlsh") && !text.contains("RF is unknown"), "{text}");
    env.inspect("topology", &["--rf", "shop:dc1=5"]).await.code(3).assert_stderr("remove --rf");
    env.shutdown().await;
}

/// With as many nodes as replicas, the factor is unknown until the operator gives it.
#[tokio::test]
async fn rf_flag_supplies_unknown_factor() {
    let env = TestEnv::from_spec(spec_for(SimRelease::V3_11_17, 3, 1)).await.without_jmx();
    let open = "shop has 3 replicas in dc1, but its configured RF is unknown";
    let config = env.sim.ssh_config().display().to_string();
    let seed = env.sim.seed();
    let plan = |rest: &[&'static str]| {
        let words =
            [&["plan", "restart", "--seed-host", &seed, "-F", &config][..], env.jmx_flags, rest]
                .concat();
        let words: Vec<String> = words.iter().map(|word| (*word).to_owned()).collect();
        words
    };
    let output = async |words: Vec<String>| {
        env.run_cli(&words.iter().map(String::as_str).collect::<Vec<_>>()).await
    };
    let first = output(plan(&[])).await.code(0).assert_stdout(open);
    assert!(first.out.contains("give the RF with --rf shop:dc1=N"), "{}", first.out);
    let told = output(plan(&["--rf", "shop:dc1=3"])).await.code(0);
    assert!(!told.out.contains(open), "{}", told.out);
    env.inspect("topology", &[]).await.code(0).assert_stdout("shop");
    env.run_job("restart", &["--strict"]).await.code(3).assert_stderr("configured RF is unknown");
    let strict = "restart --strict --rf shop:dc1=3 --host @0 --host @1";
    env.expect_line(strict, 0, "all 2 nodes done").await;
    let wrong = env.run_job("restart", &["--rf", "shop:dc1=1"]).await.code(3);
    wrong
        .assert_stderr("--rf shop: nodetool describering shows 3 replicas of a range in dc1")
        .assert_stderr("nothing was touched");
    env.run_job("restart", &["--rf", "nosuch=3"])
        .await
        .code(2)
        .assert_stderr("there is no keyspace nosuch");
    assert!(env.sim.quorum_losses().is_empty());
    env.shutdown().await;
}

/// `continue` goes by the same.
#[tokio::test]
async fn rf_flag_persists_across_continue() {
    let env = TestEnv::from_spec(spec_for(SimRelease::V3_11_17, 3, 1)).await.without_jmx();
    let args = ["--strict", "--rf", "shop:dc1=3", "--stop-after", "1"];
    let job = env.run_job("restart", &args).await.code(4).job_id();
    // A new schema makes it reload the topology, with the given factor.
    for node in 0..3 {
        env.sim.disagree_on_schema(node, true);
    }
    let output = env.run_cli(&["continue", &job]).await.code(0);
    assert!(output.out.contains("schema"), "{}", output.out);
    assert!(env.sim.quorum_losses().is_empty());
    env.shutdown().await;
}

#[tokio::test]
async fn rf_contradicting_cluster_is_refused() {
    let env = TestEnv::new(1, 3, 1).await;
    let output = env.run_job("restart", &["--rf", "shop:dc1=2"]).await.code(3);
    output
        .assert_stderr("--rf shop: the cluster reports a different replication")
        .assert_stderr("dc1=3")
        .assert_stderr("correct or remove --rf");
    env.shutdown().await;
}

/// The seed is the first node: of the old release, or of the new one.
#[tokio::test]
async fn mixed_versions_are_read_from_either_seed() {
    for (old, new) in [
        (SimRelease::V3_11_17, SimRelease::V4_0_17),
        (SimRelease::V4_0_17, SimRelease::V4_1_9),
        (SimRelease::V4_0_17, SimRelease::V5_0_4),
    ] {
        for (rest, seed) in [(old, new), (new, old)] {
            let mut spec = spec_for(rest, 3, 1);
            spec.other_versions = vec![(0, seed)];
            let env = TestEnv::from_spec(spec).await;
            env.expect_line("restart --host @0 --host @1", 0, "all 2 nodes done").await;
            assert!(env.sim.quorum_losses().is_empty(), "{seed} in {rest}");
            env.shutdown().await;
        }
    }
}

#[tokio::test]
async fn derives_multi_dc_simple_strategy_from_ranges() {
    let mut spec = SimSpec {
        version: SimRelease::V3_11_17,
        timings: Timings::fast(),
        ..SimSpec::uniform(2, 3, 1)
    };
    spec.keyspaces.push(KeyspaceSpec::simple("old", 2));
    let env = TestEnv::from_spec(spec).await.without_jmx();
    let output = env.inspect("topology", &[]).await;
    output
        .code(0)
        .assert_stdout("SimpleStrategy {replication_factor=2}")
        .assert_stdout("dc1=3, dc2=3");
    env.shutdown().await;
}

/// `--force` has come with 5.0. In the releases before a drain closes clients' connections at once
/// anyway.
#[tokio::test]
async fn closes_clients_before_draining_5_0_node() {
    let mut spec = spec_for(SimRelease::V5_0_4, 3, 1);
    spec.other_versions = vec![(1, SimRelease::V4_1_9)];
    let env = TestEnv::from_spec(spec).await;
    env.expect_line("restart --host @0 --host @1", 0, "all 2 nodes done").await;
    for (node, expected) in [(0, vec!["disablebinary --force", "drain"]), (1, vec!["drain"])] {
        let calls = env.sim.nodetool_arguments(node).into_iter().map(|words| words.join(" "));
        let told: Vec<_> =
            calls.filter(|words| words.contains("binary") || words == "drain").collect();
        assert_eq!(told, expected, "node {node}");
        assert!(env.sim.serves_clients(node));
    }
    env.shutdown().await;
}
