//! `scrub` where a step fails. `kills.rs` runs each mode to its end.
use crate::procedure_helpers::{per_node, split_args};
use crate::test_env::{TestEnv, files_containing};
use quorate_sim::{NodetoolFault, SimRelease};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn failed_offline_scrub_restarts_node_and_stops_job() {
    let env = TestEnv::installed(SimRelease::V4_1_9).await;
    // The tool also plays an operator who starts the node too early.
    let tool = "service cassandra start; service cassandra stop; echo out of memory >&2; exit 1";
    env.install_program("sstablescrub", tool);
    let flags = split_args("--mode offline --keyspace-name shop --table orders");
    env.run_job("scrub", &flags).await.code(1).assert_stdout("out of memory");
    assert_eq!(env.nodetool_counts("drain").iter().sum::<usize>(), 1);
    let logs = per_node(|node| std::fs::read_to_string(env.sim.disk(node).log()).unwrap());
    assert!(logs.concat().contains("being_scrubbed_by_quorate_job"), "{logs:?}");
    env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_lacking_data_stays_out_until_repaired() {
    let env = TestEnv::installed(SimRelease::V5_0_4).await;
    let rows = env.order_rows();
    let count = |amount| env.sim.add_to_counter("shop", "orders", amount).unwrap();
    let mut total = count(1000);
    let fault =
        NodetoolFault::Refuses { command: "repair".into(), code: 2, stderr: "error".into() };
    (0..3).for_each(|node| env.sim.break_nodetool(node, Some(fault.clone())).unwrap());
    let flags = "--mode delete --all-sstables --keyspace-name shop --table orders --max-wait 0s \
                 --yes-through delete --host @0 --host @1";
    let job = env
        .run_job("scrub", &split_args(&env.with_addresses(flags)))
        .await
        .code(1)
        .assert_stdout("may lack data")
        .job_id();
    assert_eq!(env.launch_counts(), [0, 0, 1]);
    let lacking = env.order_rows().iter().position(Vec::is_empty).unwrap();
    assert!(!env.sim.serves_clients(lacking));
    total += count(1);
    assert_eq!(env.sim.counter((lacking + 1) % 3, "shop", "orders"), total);

    // `restart` takes its `disablebinary` back after a failed drain.
    let fault = NodetoolFault::Refuses { command: "drain".into(), code: 2, stderr: "error".into() };
    env.sim.break_nodetool(lacking, Some(fault)).unwrap();
    let host = env.sim.nodes()[lacking].address.to_string();
    env.run_job("restart", &["--host", &host]).await.code(3).assert_stderr("--no-gate serving");
    env.run_job("restart", &["--host", &host, "--no-gate", "serving", "--force"])
        .await
        .code(1)
        .assert_stdout("started without clients");
    assert!(!env.sim.serves_clients(lacking));

    (0..3).for_each(|node| env.sim.break_nodetool(node, None).unwrap());
    let restart = ["--host", &host, "--command", "service cassandra stop; service cassandra start"];
    let restarted = env.run_job("run", &restart).await.code(1);
    restarted.assert_stdout(&format!("`quorate repair --node {host} --seed-host "));
    assert!(env.sim.is_live(lacking) && !env.sim.serves_clients(lacking));
    env.run_cli(&["continue", &job, "--retry-failed"]).await.code(0);
    assert_eq!(count(1), 3);
    assert_eq!(per_node(|node| env.sim.counter(node, "shop", "orders")), [total + 3; 3]);
    let repairs = env.sim.repairs();
    assert!(repairs.len() == 2 && repairs.iter().all(|repair| repair.succeeded), "{repairs:?}");
    assert_eq!(repairs[0].coordinator, lacking);
    let kept = files_containing(env.sim.disk(lacking).home(), &rows[lacking][0]);
    assert!(kept[0].to_str().unwrap().contains("quarantine"), "{kept:?}");
    env.shutdown_unharmed().await;
}
