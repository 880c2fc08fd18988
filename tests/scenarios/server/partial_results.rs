//! A partial result in the server's lists and events.
use super::ServerEnv;
use crate::test_env::wait_for_file;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lists_and_events_call_a_result_partial() {
    let server = ServerEnv::start(2).await;
    let command = server.blocking_command() + " --impact none";
    server
        .run(&format!("schedule add some --cron '@every 365d' --zone UTC -- {command}"))
        .await
        .code(0);
    server.run("schedule run some").await.code(0);
    wait_for_file(&server.path("ran")).await;
    let job = server.json("jobs").await["jobs"][0]["job"].take();
    let job = job.as_str().unwrap();
    server.run(&format!("skip {job} {}", server.env.sim.address(1))).await.code(0);
    server.release();
    server.wait_for_log(&format!("task {job} is done (partial)")).await;
    for list in ["jobs --state done", "schedule list", "schedule show some"] {
        server.run(list).await.code(0).assert_stdout("done (partial)");
    }
    assert!(
        server.json("schedule show some").await["schedule"].get("last_success").unwrap().is_null()
    );
    server.shutdown().await;
}
