//! `restore-cluster`, with a real rclone and a directory as the store.
use crate::test_env::TestEnv;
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

    let (store, hosts) = (new.home.path().join("store"), new.home.path().join("hosts"));
    fs::create_dir(&store).unwrap();
    let store = format!("file://{}", store.display());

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
    let job = new.expect_cli(&line, 1, "the backup lacks the node").await.job_id();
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
