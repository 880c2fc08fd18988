//! The hints of a backup and of a second try, after a roll-back has failed in its load.
use crate::{
    backup::{download_command, upload_command},
    procedure_helpers::split_args,
    test_env::TestEnv,
};
use quorate_sim::{NodetoolFault, SimRelease, SimSpec};

const FAST: &str = "--quiet-time 1ms --segments 1 --yes-through load";

/// The simulated repair also writes the rows that a node has.
fn distinct_rows(env: &TestEnv) -> Vec<Vec<String>> {
    let mut rows = env.order_rows();
    rows.iter_mut().for_each(Vec::dedup);
    rows
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn hints_after_a_failed_load_bring_the_old_rows_back() {
    let (small, cql) = (TestEnv::small_spec(SimRelease::V5_0_4, 1, 2), Some(Default::default()));
    let env = TestEnv::from_spec(SimSpec { stores_rows: true, cql, ..small }).await;
    let (upload, download, saved) =
        (upload_command(&env), download_command(&env), env.order_rows());
    let back_up = ["--upload", upload.as_str()];
    let tag = format!("backup-{}", env.run_job("backup", &back_up).await.code(0).job_id());
    env.inspect("cql", &["DELETE FROM shop.orders WHERE id = 2"]).await.code(0);
    let select = ["SELECT * FROM shop.orders"];
    let old = env.inspect("cql", &select).await.code(0).out;

    let flags = format!("--roll-back --tag {tag} --table shop.orders {FAST} --download");
    let mut roll_back = split_args(&flags);
    roll_back.push(&download);
    let (command, stderr) = ("import".into(), "error: disk failure".into());
    env.sim.break_nodetool(1, Some(NodetoolFault::Refuses { command, code: 2, stderr })).unwrap();
    let first = env.run_job("restore", &roll_back).await.code(1).job_id();
    env.sim.break_nodetool(1, None).unwrap();

    let undo = format!("--roll-back --snapshot before-restore-{first} --table shop.orders");
    let refused = env.run_job("backup", &back_up).await.code(1);
    refused.assert_stdout(&format!("`quorate cancel {first}")).assert_stdout(&undo);
    env.run_cli(&["cancel", &first]).await.code(0);

    let second = env.run_job("restore", &roll_back).await.code(0);
    second.assert_stdout(&format!("undo this with `quorate restore {undo}"));
    assert_eq!(distinct_rows(&env), saved);
    env.run_job("backup", &back_up).await.code(0);

    env.run_job("restore", &split_args(&format!("{undo} {FAST}"))).await.code(0);
    assert_eq!(env.inspect("cql", &select).await.code(0).out, old);
    env.shutdown_unharmed().await;
}
