//! `restore-cluster`, with a real rclone and a directory as the store.
use crate::backup_store::create_store;
use crate::test_env::{TestEnv, files_containing};
use quorate_sim::{KeyspaceSpec, SimRelease::V5_0_4, SimSpec};
use std::fs;

/// The third node is down during the backup.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs rclone"]
async fn empty_hosts_get_tokens_and_rows_of_their_racks() {
    let keyspaces = [KeyspaceSpec::stock(), vec![KeyspaceSpec::simple("shop", 2)]].concat();
    // The simulator reads no schema from SSTables, so both clusters are given the keyspaces.
    let bare = SimSpec { keyspaces, ..TestEnv::bare_spec(V5_0_4, 3) };
    let data_centers = SimSpec::uniform(1, 3, 1).data_centers;
    let spec = SimSpec { data_centers, spares: 0, cluster_name: "old".into(), ..bare.clone() };
    let (old, new) = (TestEnv::from_spec(spec).await, TestEnv::from_spec(bare).await);
    let contents = |env: &TestEnv, node: usize| {
        (env.sim.location(node), env.sim.tokens(node), env.sim.disk(node).rows("shop", "orders"))
    };

    let (store, hosts) = (create_store(&new), new.home.path().join("hosts"));

    // The hosts are listed in the other order, so only their racks can pair them with the nodes.
    let expected = [1, 0, 2].map(|node| contents(&old, node));
    assert_ne!(expected[0].2, expected[1].2);
    old.kill_node(2).await;
    let job = old.run_job("backup", &["--store", &store, "--ignore-down-nodes"]).await;
    let job = job.code(0).job_id();
    old.sim.stop().await.unwrap();

    let lines = [0, 1, 2].map(|host| {
        let (dc, rack) = &expected[host].0;
        format!("{} dc={dc} rack={rack}\n", new.sim.address(host))
    });
    fs::write(&hosts, lines.concat()).unwrap();
    let line = format!(
        "restore-cluster --name copy --from-cluster old --store {store} --tag backup-{job} \
         --no-auth --new-hosts {} {}",
        hosts.display(),
        new.access_flags()
    );
    // As in a backup of an older quorate, the stage `match` has to infer the missing tokens.
    let placement = new.home.path().join(format!("store/old/backups/backup-{job}/placement.txt"));
    let recorded = fs::read(&placement).unwrap();
    fs::remove_file(&placement).unwrap();
    let refused = new.expect_cli(&line, 1, "the backup lacks the node").await;
    // The replication is unknown too, so nothing proves that `shop` has another copy.
    let job = refused.assert_stdout("accept-loss=shop").job_id();
    fs::write(&placement, recorded).unwrap();
    new.expect_cli(&format!("set {job} accept-incomplete=true"), 0, "").await;
    new.sim.hold("repair");
    let retry = format!("continue {job} --retry-failed");
    tokio::join!(new.expect_cli(&retry, 0, "run `quorate repair -c "), async {
        new.wait_until(|sim| sim.held_calls() > 0).await;
        assert!(!(0..3).any(|node| new.sim.serves_clients(node)));
        assert_eq!([0, 1].map(|node| contents(&new, node)), expected[..2]);
        assert_eq!(new.sim.tokens(2), expected[2].1);
        new.sim.release_all();
    });

    assert_eq!((new.sim.cluster_name(), new.sim.ring()), ("copy".to_owned(), vec![0, 1, 2]));
    for node in 0..3 {
        assert!(new.sim.serves_clients(node));
        assert_eq!(new.written_seeds(node).split(',').count(), 3);
        assert!(!new.conf_text(node, "cassandra.yaml").contains("\nauto_bootstrap"));
    }
    new.expect_cli("topology --cluster copy", 0, "@1").await;
    new.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs rclone"]
async fn lost_roles_need_consent_and_cause_a_restart() {
    let bare = TestEnv::bare_spec(V5_0_4, 1);
    let data_centers = SimSpec::uniform(1, 1, 1).data_centers;
    let spec = SimSpec { data_centers, spares: 0, cluster_name: "old".into(), ..bare.clone() };
    let (old, new) = (TestEnv::from_spec(spec).await, TestEnv::from_spec(bare).await);
    let yaml = old.conf_text(0, "cassandra.yaml")
        + "\nauthenticator: PasswordAuthenticator\nauthorizer: CassandraAuthorizer\n";
    fs::write(old.sim.disk(0).conf().join("cassandra.yaml"), yaml).unwrap();
    let (store, hosts) = (create_store(&new), new.home.path().join("hosts"));
    let job = old.run_job("backup", &["--store", &store]).await.code(0).job_id();
    let role = &old.sim.disk(0).rows("system_auth", "roles")[0];
    for object in files_containing(&new.home.path().join("store"), role) {
        fs::remove_file(object).unwrap();
    }
    let (dc, rack) = old.sim.location(0);
    fs::write(&hosts, format!("{} dc={dc} rack={rack}\n", new.sim.address(0))).unwrap();
    old.sim.stop().await.unwrap();

    let line = format!(
        "restore-cluster --name old --store {store} --tag backup-{job} --accept-incomplete \
         --accept-loss system_auth --new-hosts {} {}",
        hosts.display(),
        new.access_flags()
    );
    let job = new.expect_cli(&line, 1, "accept-default-login=true").await.job_id();
    assert_eq!(new.launch_counts(), [0, 0, 0]);
    new.expect_cli(&format!("set {job} accept-default-login=true"), 0, "").await;
    let retry = format!("continue {job} --retry-failed");
    new.expect_cli(&retry, 0, "superuser cassandra with the password cassandra").await;
    assert_eq!(new.launch_counts(), [0, 0, 2]);
    assert!(new.sim.serves_clients(0));
    assert!(!new.conf_text(0, "cassandra-env.sh").contains("superuser_setup_delay"));
    new.shutdown().await;
}
