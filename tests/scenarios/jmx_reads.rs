//! Reads over JMX: the JVMs that they save, and the fallback to nodetool.
use crate::procedure_helpers::per_node;
use crate::test_env::{TestEnv, files_containing, wait_for_exit, wait_for_file, write_script};
use quorate_sim::{CqlSpec, JmxFault, NodetoolFault, SimRelease, SimSpec, Timings};
use std::path::PathBuf;

const FALLBACK: &str = "using nodetool instead of JMX";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn restart_starts_one_jvm_a_node_for_reads() {
    let env = TestEnv::new(1, 3, 1).await;
    let output = env.expect_line("restart -vv", 0, "reading the nodes started 3 JVMs").await;
    assert!(!output.err.contains(FALLBACK), "{}", output.err);
    for node in 0..3 {
        let calls = env.sim.nodetool_arguments(node);
        let commands = Vec::from_iter(calls.iter().map(|words| words[0].as_str()));
        assert_eq!(commands, ["info", "disablebinary", "drain"], "node {node}");
    }
    env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn broken_nodetool_refuses_only_jobs_that_need_it() {
    let env = TestEnv::from_spec(TestEnv::cql_spec(1, CqlSpec::default())).await;
    env.expect_cli(&format!("cluster add prod --seed-host @0 {}", env.access_flags()), 0, "").await;
    let fault = NodetoolFault::Fails { code: 1, stderr: "disk on fire\n".into() };
    (0..3).for_each(|node| env.sim.break_nodetool(node, Some(fault.clone())).unwrap());
    let calls = || per_node(|node| env.sim.nodetool_calls(node));
    let before = calls();
    env.expect_cli("topology -c prod", 0, "@2").await;
    env.expect_cli("run -c prod --host @1 -- true", 0, "1 node done").await;
    assert_eq!(calls(), before);
    // Only nodetool can say which Cassandra an unsaved seed means.
    for verb in ["topology", "health"] {
        env.inspect(verb, &[]).await.code(3).assert_stderr("disk on fire");
    }
    env.expect_cli("restart -c prod", 3, "disk on fire").await;
    env.expect_cli("repair -c prod", 3, "disk on fire").await;
    env.expect_line("repair", 3, "disk on fire").await;
    // A node that does not answer is no proof that nodetool works.
    env.sim.sshd_down(1).await;
    env.expect_cli("repair -c prod --host @1", 3, "disk on fire").await;
    env.sim.sshd_up(1).await.unwrap();
    for node in 0..3 {
        env.sim.break_nodetool(node, Some(NodetoolFault::MissingFromPath)).unwrap();
    }
    env.expect_cli("repair -c prod", 3, "--nodetool").await;
    // CQL names the seed, but its nodetool must agree, even if it is no target.
    (1..3).for_each(|node| env.sim.break_nodetool(node, None).unwrap());
    let line = format!("restart --seed-host @0 --host @1 {}", env.access_flags());
    env.expect_cli(&line, 3, "--nodetool").await;
    env.sim.break_nodetool(0, Some(fault)).unwrap();
    env.expect_cli(&line, 3, "disk on fire").await;
    env.sim.break_nodetool(0, None).unwrap();
    env.sim.break_nodetool(1, Some(NodetoolFault::Reaches(2))).unwrap();
    env.expect_cli("flush -c prod --host @1", 1, "nodetool reaches another Cassandra").await;
    assert_eq!(env.nodetool_counts("flush"), [0; 3]);
    assert_eq!(env.sim.max_down("dc1"), 0);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn jmx_and_nodetool_show_one_topology() {
    for version in [SimRelease::V3_11_17, SimRelease::V4_1_9, SimRelease::V6_0_ALPHA2] {
        let spec = SimSpec { version, timings: Timings::fast(), ..SimSpec::uniform(2, 3, 1) };
        let env = TestEnv::from_spec(SimSpec { cqlsh: true, vnodes: 2, ..spec }).await;
        env.kill_node(4).await;
        let topology = async |mode| env.inspect("topology", &["--jmx", mode]).await.code(0).out;
        let by_nodetool = topology("off").await;
        assert_eq!(env.sim.jmx_tunnels(0), 0);
        let rings = env.nodetool_counts("ring");
        assert_eq!(topology("require").await, by_nodetool, "{version}");
        assert_eq!(env.nodetool_counts("ring"), rings, "{version}");
        env.shutdown().await;
    }
}

/// `topology` reads both nodes.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn auto_says_once_why_require_refuses() {
    let env = TestEnv::new(1, 1, 2).await;
    let check = async |reason: &str| {
        let before = env.sim.calls_of(1, "status").len();
        let output = env.inspect("topology", &[]).await.code(0).assert_stderr(reason);
        assert_eq!(output.err.matches(FALLBACK).count(), 1, "{}", output.err);
        assert!(env.sim.calls_of(1, "status").len() > before, "{reason}");
        let refused = env.inspect("topology", &["--jmx", "require"]).await.code(3);
        refused.assert_stderr(reason).assert_stderr("hint:");
    };
    for (faults, reason) in [
        ([JmxFault::Closed; 2], "nothing listens on the JMX port 7199"),
        ([JmxFault::SecondPortProhibited; 2], "sshd refuses the tunnel to JMX's second port"),
        ([1, 0].map(JmxFault::OtherCassandra), "belongs to another Cassandra"),
    ] {
        (0..2).for_each(|node| env.sim.jmx_fault(node, Some(faults[node])));
        check(reason).await;
    }
    (0..2).for_each(|node| env.sim.refuse_tunnels(node, true));
    check("sshd refuses the tunnel to the JMX port 7199").await;
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn wrong_password_is_sent_once_and_stays_secret() {
    const WRONG: &str = "Tb5nC8wXq2";
    let jmx_login = Some(("ops".into(), "another".into()));
    let env = TestEnv::from_spec(SimSpec { jmx_login, ..SimSpec::default() }).await;
    let login = format!("--jmx-username ops --jmx-password {WRONG}");
    let line = format!("restart -vvvv --seed-host @1 --seed-host @2 {login}");
    let output = env.expect_line(&line, 3, "Invalid username or password").await;
    assert_eq!((0..3).map(|node| env.sim.jmx_logins(node)).sum::<usize>(), 1);
    assert!(!format!("{output:?}{:?}", env.sim.commands(0)).contains(WRONG));
    assert_eq!(files_containing(env.home.path(), WRONG), Vec::<PathBuf>::new());
    env.shutdown_without_secrets(&[WRONG]).await;
}

/// The service's `stop` returns while Cassandra still runs, and then all tunnels fail.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lost_tunnel_is_no_stop() {
    let env = TestEnv::new(1, 1, 1).await;
    let text = ": >\"$0.$1\"; [ $1 = stop ] || exec service cassandra $1";
    let service = write_script(&env.home.path().join("ctl"), text) + " {verb}";
    let job = env.spawn_job("restart", &["--service", &service]);
    wait_for_file(&env.home.path().join("ctl.stop")).await;
    let (calls, start) = (env.sim.nodetool_calls(0), env.home.path().join("ctl.start"));
    env.sim.jmx_fault(0, Some(JmxFault::TunnelsFail));
    env.wait_until(|sim| sim.nodetool_calls(0) > calls + 3).await;
    assert!(!start.exists(), "Cassandra was started while it still ran");
    env.sim.stop_node(0);
    wait_for_exit(job).await.code(0).assert_stderr(FALLBACK);
    env.shutdown().await;
}
