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

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn approver_sees_the_plan_and_the_reason() {
    let server = ServerEnv::start(3).await;
    let secret = server.run("token create ann --role operator").await.code(0).out;
    let as_ann = async |line: &str| server.run_with("QUORATE_TOKEN", &secret, line).await.code(0);
    let (outage, reason) = ("restart --strategy all --force", "--reason 'new kernel' --detach");
    let task = as_ann(&format!("{outage} -c prod {reason}")).await.out;
    let shown = server.run(&format!("show {}", task.trim())).await.code(0);
    let shown = shown.assert_stdout("new kernel").assert_stdout("the whole cluster may be down");
    shown
        .assert_stdout("targets  3 nodes: ")
        .assert_stdout("up to 3 at a time")
        .assert_stdout("health ");
    server.run("audit --kind approval").await.code(0).assert_stdout("reason: new kernel");
    server.run(&format!("cancel {}", task.trim())).await.code(0);

    let file = server.path("book");
    std::fs::write(&file, format!("wait --for 1h\n{outage}\n")).unwrap();
    let started = as_ann(&format!("runbook start {} -c prod {reason}", file.display())).await.out;
    let approve = started.split("`quorate ").last().unwrap().split('`').next().unwrap();
    let own = server.run_with("QUORATE_TOKEN", &secret, approve).await;
    own.code(3).assert_stderr("your own request");
    let listed = server.run(approve).await.code(0).assert_stdout("new kernel");
    listed.assert_stdout("the whole cluster may be down").assert_stdout("approved 1 step");
    server.run(approve).await.code(3).assert_stderr("needs an approval");
    server.shutdown().await;
}
