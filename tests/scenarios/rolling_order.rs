//! Restarts and runs over whole clusters.
use crate::test_env::TestEnv;
use quorate_sim::{CqlSpec, SimEvent, SimSpec, Timings};

fn restarts(env: &TestEnv, node: usize) -> usize {
    env.sim.history().iter().filter(|(_, who, what)| *who == node && *what == SimEvent::Up).count()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rolling_restart_touches_each_node_once_keeping_quorum() {
    let env = TestEnv::new(2, 3, 2).await;
    let output = env.run_job("restart", &["--dc-parallel"]).await.code(0);
    output.assert_stdout("all 12 nodes done");
    for node in 0..12 {
        assert_eq!(restarts(&env, node), 1, "node {node}");
    }
    assert_eq!(env.sim.quorum_losses(), Vec::<String>::new());
    assert_eq!((env.sim.max_down("dc1"), env.sim.max_down("dc2")), (2, 2));
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn data_centers_run_serially_by_default() {
    let env = TestEnv::new(2, 3, 1).await;
    env.run_job("restart", &[]).await.code(0);
    let downs: Vec<_> = env
        .sim
        .history()
        .iter()
        .filter(|(_, _, what)| *what == SimEvent::Stopped)
        .map(|(_, node, _)| env.sim.nodes()[*node].dc.clone())
        .collect();
    assert_eq!(downs, ["dc1", "dc1", "dc1", "dc2", "dc2", "dc2"]);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn control_restart_of_all_loses_quorum() {
    let env = TestEnv::new(1, 3, 1).await;
    env.run_job("restart", &["--strategy", "all"]).await.code(2).assert_stderr("add --force");
    assert_eq!(env.sim.max_down("dc1"), 0);
    let output = env.run_job("restart", &["--strategy", "all", "--force"]).await.code(0);
    output.assert_stdout("warning: --strategy all");
    assert_eq!(env.sim.max_down("dc1"), 3);
    assert!(!env.sim.quorum_losses().is_empty(), "the judge must be able to see a loss");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn dc_filter_selects_or_lists_data_centers() {
    let env = TestEnv::new(2, 1, 1).await;
    let run = ["--impact", "none", "--command", "true"];
    let both = [&["--dc-filter", "dc2"][..], &run].concat();
    env.run_job("run", &both).await.code(0).assert_stdout("1 node done");
    let wrong = [&["--dc-filter", "dc9"][..], &run].concat();
    let output = env.run_job("run", &wrong).await.code(3);
    output
        .assert_stderr("no data center dc9")
        .assert_stderr("dc1, dc2")
        .assert_stderr("nothing was touched");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rack_and_except_narrow_jobs_and_verbs() {
    let (cql, timings) = (Some(CqlSpec::default()), Timings::fast());
    let env = TestEnv::from_spec(SimSpec { cql, timings, ..SimSpec::uniform(2, 2, 1) }).await;
    let run = "run --impact none --command true";
    let output = env.expect_line(&format!("{run} --rack rack1"), 0, "2 nodes done").await;
    let printed = format!("{}{}", output.out, output.err);
    assert!(printed.contains("rack rack1 has nodes in dc1 and dc2; add --dc"), "{printed}");
    for (flags, code, text) in [
        ("--rack rack1 --dc dc2", 0, "1 node done"),
        ("--node @0,@1,@2 --except @0,@2", 0, "1 node done"),
        ("--rack rack1,rack9 --dc dc2", 3, "racks in dc2: rack1, rack2"),
        ("--except 127.0.0.254", 3, "@0 (dc1 rack1)"),
        ("--node @0 --rack rack2", 3, "no node matches the selection"),
    ] {
        env.expect_line(&format!("{run} {flags}"), code, text).await;
    }
    let config = env.sim.ssh_config().display().to_string();
    let health = format!("health --seed-host @0 -F {config} --max-latency 5s --output json");
    let output = env.expect_cli(&format!("{health} --dc dc1 --except @0"), 0, "@1").await;
    let report: serde_json::Value = serde_json::from_str(&output.out).unwrap();
    assert_eq!(report["nodes"].as_array().unwrap().len(), 1, "{report}");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn named_hosts_are_the_only_targets() {
    let env = TestEnv::new(1, 3, 1).await;
    let (config, nodes) = (env.sim.ssh_config().display().to_string(), env.sim.nodes());
    let host = nodes[1].address.to_string();
    let list = env.home.path().join("hosts");
    std::fs::write(&list, format!("# one of three\n{host}\n")).unwrap();
    let list = list.display().to_string();
    for spec in [["--host", &host], ["--host-file", &list]] {
        let words =
            [&["run"][..], &spec, &["-F", &config, "--impact", "none", "--command", "true"]];
        env.run_cli(&words.concat()).await.code(0).assert_stdout("1 node done");
    }
    let stranger =
        ["run", "--host", &host, "--host", "127.99.99.99", "-F", &config, "--command", "true"];
    env.run_cli(&stranger).await.code(3).assert_stderr("127.99.99.99 is not a node of");
    env.shutdown().await;
}
