//! A step that has ended halfway keeps its cluster's queue, also after its runbook has ended.
use super::ServerEnv;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cancelled_runbook_names_the_job_that_keeps_the_queue() {
    let server = ServerEnv::start(3).await;
    let (file, node) = (server.path("book"), server.env.sim.seed());
    let line = format!("run --node {node} --command 'service cassandra stop; false'\nflush\n");
    std::fs::write(&file, line).unwrap();
    let failed = server.run(&format!("runbook start {} -c prod", file.display())).await.code(1);
    let last_hint = |text: &str| text.rsplit('`').nth(1).unwrap().replacen("quorate ", "", 1);
    let cancelled = server.run(&last_hint(&failed.out)).await.code(0);
    let cancelled = cancelled.assert_stdout("the repairs and other disruptive jobs of prod wait");
    server.run("queue").await.code(0).assert_stdout("blocked");
    server.run(&last_hint(&cancelled.out)).await.code(0);
    server.run("queue").await.code(0).assert_stdout("no task is running or waiting");
    server.shutdown().await;
}
