//! `demo --keep-running`: its printed commands lose rows, and bring them back from a backup.
use crate::demo_upgrade::{demo, paste};
use crate::shared_cache::home_with_shared_cache;
use crate::test_env::{RunningCli, send_signal};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs rclone"]
async fn printed_commands_bring_deleted_rows_back() {
    let home = home_with_shared_cache();
    let home = home.path();
    let small = ["--no-restart", "--vnodes", "2", "--racks", "2", "--rf", "2"];
    let mut demo = RunningCli::new(demo(home, &small));
    let add = demo.wait_for_line(" cluster add demo ").await;
    paste(home, &format!("{} --stable 200ms --round-pause 100ms", add.trim_end())).await.code(0);
    paste(home, &demo.wait_for_line(" --store ").await).await.code(0);
    let backup = paste(home, &demo.wait_for_line(" backup -c ").await).await.code(0);
    assert!(!format!("{backup:?}").contains("only as SSTables"), "{backup:?}");
    let tag = format!("--tag backup-{}", backup.job_id());
    let mut next = async |part: &str| demo.wait_for_line(part).await.replace("--tag TAG", &tag);

    paste(home, &next("'DELETE ").await).await.code(0);
    let rest = paste(home, &next("'SELECT ").await).await.code(0).assert_stdout("teapot");
    assert!(!rest.out.contains("lamp"), "{rest:?}");
    paste(home, &next(" restore -c ").await).await.code(4);
    let logs = paste(home, &next(" logs last").await).await;
    assert!(!logs.out.contains("Snapshot directory"), "{logs:?}");
    logs.assert_stdout(r#"TRUNCATE "shop"."orders";"#);
    paste(home, &next("'TRUNCATE ").await).await.code(0);
    paste(home, &next(" continue last").await).await.code(0);
    paste(home, &next("'SELECT ").await).await.assert_stdout("teapot").assert_stdout("lamp");

    paste(home, &next("'TRUNCATE ").await).await.code(0);
    let (stream, select) = (next(" --stream ").await, next("'SELECT ").await);
    assert!(!paste(home, &select).await.code(0).out.contains("Ada"));
    paste(home, &stream).await.code(0);
    paste(home, &select).await.assert_stdout("Ada").assert_stdout("Emeka");
    send_signal(&demo.child, "TERM");
    demo.finish().await.code(0);
}
