//! `advise` on a whole cluster. The plugin's own tests cover each rule.
use crate::test_env::TestEnv;
use quorate_sim::{CqlSpec, KeyspaceSpec, NodeDisk, SimRelease::V5_0_4, SimSpec};
use std::{fs, os::unix::fs::PermissionsExt, time::Duration};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn is_quiet_until_faults_appear_and_takes_waivers() {
    let cql = CqlSpec { login: Some(("ops".into(), "ops-4c1d".into())), ..CqlSpec::default() };
    let spec =
        SimSpec { cql: Some(cql), shows_processes: true, ..TestEnv::small_spec(V5_0_4, 1, 1) };
    let env = TestEnv::from_spec(spec).await;
    // The real df would show this machine's disk.
    env.install_program("df", "echo Filesystem; echo disk 100 10 90 10% /data");
    let disk = env.sim.disk(0);
    let yaml = fs::read_to_string(disk.yaml()).unwrap() + "disk_failure_policy: stop\n";
    fs::write(disk.yaml(), yaml).unwrap();
    let password = env.home.path().join("password");
    fs::write(&password, "ops-4c1d").unwrap();
    fs::set_permissions(&password, fs::Permissions::from_mode(0o600)).unwrap();
    let login = ["--cql-username", "ops", "--cql-password-file", password.to_str().unwrap()];
    env.sim.kill(0);
    env.sim.start_node(0);
    env.wait_until(|sim| sim.serves_clients(0)).await;
    assert_eq!(env.run_job("advise", &login).await.code(0).out, "no advice\n");

    env.sim.revive_default_role();
    env.sim.set_keyspace(KeyspaceSpec::network_topology("shop", &[("dc1", 3)]));
    env.sim.set_table_extremes("shop", "orders", 120, 2299);
    disk.take_snapshot("yearly", Duration::from_hours(31 * 24));
    env.run_job("advise", &[&login[..], &["--waive", "old-snapshots:yearly"]].concat())
        .await
        .code(6)
        .assert_stdout("finding: default-login: ")
        .assert_stdout("Fix: `quorate replication set --factor shop=1 --dc dc1 --seed-host ")
        .assert_stdout("shop.orders has a partition over 100 MiB")
        .assert_stdout("2299 in the 99th percentile")
        .assert_stdout("waived: old-snapshots\n");
    env.shutdown_without_secrets(&[NodeDisk::KEYSTORE_PASSWORD]).await;
}
