//! `restore-cluster`, with a real rclone and a directory as the store.
use crate::test_env::TestEnv;
use quorate_sim::{KeyspaceSpec, SimRelease::V5_0_4, SimSpec};
use std::fs;

/// Two nodes are the fewest with which the stages `join` and `seeds` run.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs rclone"]
async fn empty_hosts_get_tokens_and_rows_of_their_racks() {
    let keyspaces = [KeyspaceSpec::stock(), vec![KeyspaceSpec::simple("shop", 2)]].concat();
    // The simulator reads no schema from SSTables, so both clusters are given the keyspaces.
    let bare = SimSpec { keyspaces, ..TestEnv::bare_spec(V5_0_4, 2) };
    let data_centers = SimSpec::uniform(1, 2, 1).data_centers;
    let spec = SimSpec { data_centers, spares: 0, cluster_name: "old".into(), ..bare.clone() };
    let (old, new) = (TestEnv::from_spec(spec).await, TestEnv::from_spec(bare).await);
    let contents = |env: &TestEnv, node: usize| {
        (env.sim.location(node), env.sim.tokens(node), env.sim.disk(node).rows("shop", "orders"))
    };

    let (store, hosts) = (new.home.path().join("store"), new.home.path().join("hosts"));
    fs::create_dir(&store).unwrap();
    let store = format!("file://{}", store.display());
    let job = old.run_job("backup", &["--store", &store]).await.code(0).job_id();
    // The hosts are listed in the other order, so only their racks can pair them with the nodes.
    let expected = [1, 0].map(|node| contents(&old, node));
    assert_ne!(expected[0].2, expected[1].2);
    old.sim.stop().await.unwrap();

    let lines = [0, 1].map(|host| {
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
    new.expect_cli(&line, 0, "run `quorate repair -c ").await;

    assert_eq!([0, 1].map(|node| contents(&new, node)), expected);
    assert_eq!((new.sim.cluster_name(), new.sim.ring()), ("copy".to_owned(), vec![0, 1]));
    for node in 0..2 {
        assert!(new.sim.serves_clients(node));
        assert_eq!(new.written_seeds(node).split(',').count(), 2);
        assert!(!new.conf_text(node, "cassandra.yaml").contains("\nauto_bootstrap"));
    }
    new.expect_cli("topology --cluster copy", 0, "@1").await;
    new.shutdown().await;
}
