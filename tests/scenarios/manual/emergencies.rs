//! The pages for emergencies. Each test causes the trouble, and checks that the page cures it.
use super::{backups::use_local_store, prod, reader::Reader, small_prod};
use crate::shell::terminal::Terminal;
use crate::test_env::{RunningCli, wait_for_exit, wait_for_file};
use quorate_sim::{SimRelease::V5_0_4, SimSpec};
use std::{fs, time::Duration};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn dead_node_is_started_and_repaired() {
    let mut reader = prod().await;
    reader.env.kill_node(2).await;
    let error = "java.lang.OutOfMemoryError: Java heap space\n";
    fs::write(reader.env.sim.disk(2).log(), error).unwrap();
    reader.follow("docs/how-to/node-down.md").await;
    assert_eq!(reader.env.launch_counts(), [0, 0, 1]);
    assert!(reader.env.sim.unrepaired("shop").is_empty());
    reader.env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn job_blocked_by_dead_node_finishes() {
    let mut reader = prod().await;
    reader.env.kill_node(2).await;
    let line = "exec quorate restart -c prod --node 10.0.0.2 --enforced-job-id 2rwq63lq";
    let mut job = RunningCli::new(reader.spawn(line));
    job.wait_for_line_with_all(&["waiting: keyspace shop", "is down"]).await;
    reader.follow_blocks("docs/how-to/job-stuck.md", &[0, 1, 2]).await;

    // The job frees the lock while a person types the next command, and prints nothing about it.
    job.wait_for_line("pause").await;
    let doctor = || wait_for_exit(reader.spawn("quorate doctor -c prod"));
    let is_free = async { while doctor().await.out.contains("is locked by") {} };
    tokio::time::timeout(Duration::from_secs(120), is_free).await.expect("the job keeps the lock");
    reader.follow_blocks("docs/how-to/job-stuck.md", &[3]).await;
    job.finish().await.code(0);
    assert_eq!(reader.env.launch_counts(), [0, 1, 1]);
    reader.env.shutdown_unharmed().await;
}

/// Starts the page's job on one node. Each attempt adds a line to `tries`, and runs `script`.
fn start_job(reader: &Reader, script: &str) -> RunningCli {
    reader
        .script("work", &format!("cd '{}'; echo try >>tries; {script}", reader.path("").display()));
    let line = "exec quorate run -c prod --impact none --script ./work --enforced-job-id 2rwq63lq";
    RunningCli::new(reader.spawn(line))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn failed_job_runs_again() {
    let mut reader = small_prod(1).await;
    start_job(&reader, "test -e fixed").finish().await.code(1);
    reader.write("fixed", "");
    reader.follow_blocks("docs/how-to/job-stuck.md", &[4]).await;
    assert_eq!(fs::read_to_string(reader.path("tries")).unwrap(), "try\ntry\n");
    reader.env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn interrupted_job_repeats_nothing() {
    let mut reader = small_prod(1).await;
    let mut job = start_job(&reader, "until test -e killed; do sleep 0.05; done");
    wait_for_file(&reader.path("tries")).await;
    job.child.kill().await.unwrap();
    reader.write("killed", "");
    reader.follow_blocks("docs/how-to/job-stuck.md", &[5]).await;
    reader.assert_printed("1 node done");
    assert_eq!(fs::read_to_string(reader.path("tries")).unwrap(), "try\n");
    reader.env.shutdown_unharmed().await;
}

/// Saves two nodes as `prod`, whose rows are really in their SSTables.
async fn prod_with_rows() -> Reader {
    Reader::with_prod(SimSpec { stores_rows: true, ..Reader::small_spec(V5_0_4, 1, 2) }).await
}

async fn cql(reader: &Reader, statement: &str) -> String {
    reader.prepare(&format!("quorate cql -c prod \"{statement}\"")).await.out
}

async fn orders(reader: &Reader) -> String {
    cql(reader, "SELECT * FROM shop.orders").await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn truncated_rows_return_beside_newer_ones() {
    let mut reader = prod_with_rows().await;
    cql(&reader, "TRUNCATE shop.orders").await;
    cql(&reader, "INSERT INTO shop.orders (id, item) VALUES (9, 'newer')").await;
    assert!(orders(&reader).await.contains("(1 row)"));
    reader.follow_blocks("docs/how-to/deleted-data.md", &[0, 4, 5, 6]).await;
    reader.assert_printed("\ntruncated-");
    assert!(orders(&reader).await.contains("(6 rows)"));
    assert_eq!(reader.env.snapshot_counts(), [2, 2]);
    assert_eq!([0, 1].map(|node| reader.env.sim.reads_of(node, "import")), [1, 1]);
    reader.env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs rclone"]
async fn deleted_row_returns_from_backup() {
    let mut reader = prod_with_rows().await;
    use_local_store(&mut reader);
    reader.prepare("quorate cluster set prod --store s3://backups/cassandra").await;
    reader.prepare("quorate backup -c prod --label nightly --enforced-job-id 2rwq63lq").await;
    let before = orders(&reader).await;
    cql(&reader, "DELETE FROM shop.orders WHERE id = 2").await;
    assert_ne!(orders(&reader).await, before);
    let fast = "--quiet-time 1ms --segments 1";
    reader.replace("--roll-back", &format!("--roll-back {fast} --enforced-job-id 2rx06kpd"));
    reader.follow_blocks("docs/how-to/deleted-data.md", &[0, 1, 2, 3]).await;
    assert_eq!(orders(&reader).await, before);
    let undo = "restore --roll-back --snapshot before-restore-2rx06kpd --table shop.orders";
    reader.assert_printed(undo);

    // On a terminal the undo is one command. A client writes during its load.
    let mut shell = Terminal::open(&reader.env, "", &[("QUORATE_CLUSTER", "prod")]).await;
    reader.env.sim.hold("import");
    shell.send(&format!("{undo} {fast} --plain\r")).await;
    shell.expect("Continue now? [y/N] ").await;
    shell.send("y\r").await;
    reader.env.wait_until(|sim| sim.held_calls() == 2).await;
    cql(&reader, "INSERT INTO shop.orders (id, item) VALUES (9, 'late')").await;
    reader.env.sim.release_all();
    let printed = shell.prompt().await;
    assert!(printed.contains("arrived during the roll-back"), "{printed}");
    let rows = orders(&reader).await;
    assert!(rows.contains("(5 rows)") && !rows.contains("lamp"), "{rows}");
    shell.exit().await;
    reader.env.shutdown_unharmed().await;
}
