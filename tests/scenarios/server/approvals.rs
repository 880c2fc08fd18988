//! The approval of a task that has changed.
use super::ServerEnv;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn approval_names_the_revision_that_was_read() {
    let server = ServerEnv::start(1).await;
    server.run("suspend -c prod --for 1h --reason incident").await.code(0);
    let secret = server.run("token create ann --role operator").await.code(0).out;
    let as_ann = async |line: &str| server.run_with("QUORATE_TOKEN", &secret, line).await.code(0);
    let task = as_ann("restart -c prod --force --stop-after 1 --detach").await.out;
    let task = task.trim();
    as_ann(&format!("stop {task}")).await;
    as_ann(&format!("continue {task} --stop-after 3 --detach")).await;

    let approve = format!("queue approve {task} --revision 2");
    let refused = server.run(&format!("queue approve {task}")).await.code(3);
    refused.assert_stderr("continuing with --stop-after 3").assert_stderr(&approve);
    server.run("queue").await.code(0).assert_stdout(&approve);
    assert_eq!(server.json("queue").await["queues"][0]["tasks"][0]["approval"]["revision"], 2);
    server.run(&approve).await.code(0);
    server.shutdown().await;
}
