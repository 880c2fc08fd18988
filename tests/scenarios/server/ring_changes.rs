//! Changes of the ring through a server.
use super::ServerEnv;
use crate::test_env::TestEnv;
use quorate_sim::SimRelease::V5_0_4;
use std::fs;

/// The node that leaves is the cluster's only saved seed host.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn grows_from_a_file_and_shrinks_the_seed_host() {
    let server = ServerEnv::without_cluster(TestEnv::with_spares(V5_0_4, 1).await, &[]).await;
    server.add_cluster("prod", &server.env).await;
    let (sim, file, token) = (&server.env.sim, server.path("new-hosts"), server.path("token"));
    fs::write(&file, sim.address(3)).unwrap();
    fs::write(&token, server.run("token create ann --role operator").await.code(0).out).unwrap();
    let as_operator = async |line: &str| {
        server.run_with("QUORATE_TOKEN_FILE", token.to_str().unwrap(), line).await
    };

    // A new host gets the cluster's configuration, with its passwords.
    let refused = as_operator(&format!("grow -c prod --new-host {}", sim.address(3))).await;
    assert!(refused.err.contains("--allow-shell"), "{}", refused.err);
    let grow = format!("grow -c prod --new-hosts {}", file.display());
    let grown = server.run(&grow).await.code(0).assert_stdout("has joined the ring");
    grown.assert_stdout("grow --new-hosts …/new-hosts");

    let shrink = format!("shrink -c prod --node {} --yes-through leave", sim.address(0));
    as_operator(&shrink).await.code(0).assert_stdout("has left the ring");
    assert_eq!((sim.ring(), sim.missing_rows()), (vec![1, 2, 3], vec![]));
    server.run("topology -c prod").await.code(0).assert_stdout(&sim.address(3));
    server.shutdown().await;
}
