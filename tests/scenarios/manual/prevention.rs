//! The pages about preventing outages.
use super::{prod, small_prod};
use quorate_sim::KeyspaceSpec;
use std::fs;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn health_checks_and_tls() {
    let mut reader = small_prod(1).await;
    reader.prepare("quorate cluster set prod --arg no-slowdown.window=1ms").await;
    reader.replace("/usr/local/bin/check-disk", "true");
    reader.follow("docs/how-to/health-checks.md").await;
    reader.assert_printed("health checks passed: no-slowdown");
    reader.assert_printed("the health check disk passes");
    reader.follow("docs/how-to/tls.md").await;
    reader.assert_printed("internode  off");
    reader.env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn advise_and_drift() {
    let mut reader = prod().await;
    reader.follow("docs/how-to/advise.md").await;
    let edited = reader.env.yamls()[1].replace("concurrent_reads: 32", "concurrent_reads: 64");
    fs::write(reader.env.sim.disk(1).yaml(), edited).unwrap();
    reader.follow("docs/how-to/drift.md").await;
    reader.assert_printed("a restart would change concurrent_reads");
    reader.env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn replication() {
    let mut reader = small_prod(3).await;
    reader.env.sim.set_keyspace(KeyspaceSpec::network_topology("shop", &[("dc1", 2)]));
    reader.follow("docs/how-to/replication.md").await;
    reader.assert_printed("shop has dc1=3");
    reader.env.shutdown().await;
}
