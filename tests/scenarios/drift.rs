//! `drift`, and the same comparison in the dry run of `restart`.
use crate::test_env::TestEnv;
use quorate_sim::{CqlSpec, NodeDisk, SimRelease::V4_1_9, SimSpec};
use std::{fs, path::Path};

fn replace_in(path: &Path, old: &str, new: &str) {
    let text = fs::read_to_string(path).unwrap();
    assert!(text.contains(old), "{old} is not in {}", path.display());
    fs::write(path, text.replace(old, new)).unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn names_edits_live_changes_and_unknown_nodes() {
    let spec = TestEnv::small_spec(V4_1_9, 1, 2);
    let spec = SimSpec { cql: Some(CqlSpec::default()), shows_processes: true, ..spec };
    let env = TestEnv::from_spec(spec).await;
    let [first, second] = [0, 1].map(|node| env.sim.address(node));
    assert_eq!(env.run_job("drift", &[]).await.code(0).out, "no drift\n");

    let disk = env.sim.disk(1);
    replace_in(&disk.yaml(), "concurrent_reads: 32", "concurrent_reads: 64");
    replace_in(&disk.conf().join("jvm-server.options"), "-Xmx4G", "-Xmx8G -Dmy.password=hunter2");
    let live = ["--node", &first, "--impact", "none", "--command", "nodetool disablehandoff"];
    env.run_job("run", &live).await.code(0);
    env.run_job("drift", &["--ignore", "Dmy.password"])
        .await
        .code(6)
        .assert_stdout(&format!("would change concurrent_reads: from 32 to 64 on {second}\n"))
        .assert_stdout(&format!("would change -Xmx: from 4GiB to 8GiB on {second}\n"))
        .assert_stdout("not compared: Dmy.password")
        .assert_stdout(&format!("hinted_handoff_enabled: from false to true (default) on {first}"))
        .assert_stdout(&format!("differs in dc1 (4.1): 32 on {first}; 64 on {second}\n"));
    env.run_job("restart", &["--dry-run"])
        .await
        .code(0)
        .assert_stdout("the restart would change concurrent_reads from 32 to 64")
        .assert_stdout("the restart would change hinted_handoff_enabled from false to true");
    env.run_job("restart", &["--dry-run", "--via", "nodetool"])
        .await
        .code(0)
        .assert_stdout("the restart would change -Xmx from 4GiB to 8GiB")
        .assert_stdout("the running settings are unknown");

    fs::remove_file(disk.yaml()).unwrap();
    let shown = env.run_job("drift", &["concurrent_reads"]).await.code(1);
    let words = Vec::from_iter(shown.out.split_whitespace()).join(" ");
    let rows = format!("{first} concurrent_reads 32 32 {second} concurrent_reads unknown unknown");
    assert!(words.contains(&rows), "{words}");
    env.shutdown_without_secrets(&[NodeDisk::KEYSTORE_PASSWORD, "hunter2"]).await;
}
