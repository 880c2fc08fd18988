//! `configure` on nodes that read their files when they start.
use crate::procedures::{each, words};
use crate::stage::{Lines, Stage};
use quorate_sim::{Disk, Version};
use std::{fs, os::unix::fs::PermissionsExt};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_setting_reaches_the_canary_and_then_the_others_and_no_other_line_changes() {
    let stage = Stage::installed(Version::V4_1_9).await;
    let wanted = stage.yamls().map(|yaml| yaml.replace("reads: 32", "reads: 64"));
    let change = words("--set concurrent_reads=64 --jvm=-Xmx8G --canary");
    let paused = stage.job("configure", &change).await.code(4).says("look at the canary");
    assert_eq!(stage.launches(), [0, 0, 1]);
    stage.call(&["continue", &paused.job()]).await.code(0);
    assert_eq!(stage.yamls(), wanted);
    for disk in each(|node| stage.sim.disk(node)) {
        assert_eq!(disk.setting("concurrent_reads").unwrap(), "64");
        let options = fs::read_to_string(disk.conf().join("jvm-server.options")).unwrap();
        assert_eq!(options, "# The heap\n-Xms4G\n-Xmx8G\n-ea\n");
    }
    stage.job("configure", &change).await.code(0).says("equal already");
    assert_eq!(stage.launches(), [1; 3]);
    stage.end_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_key_that_the_release_does_not_know_is_rolled_back_and_stops_the_job() {
    let stage = Stage::installed(Version::V4_0_17).await;
    let before = stage.yamls();
    let change =
        words("--set compaction_throughput=32MiB/s --roll-back-after 5s --allow-unknown-settings");
    let refused = stage.job("configure", &change[..2]).await.code(1);
    refused.says("4.0 calls it compaction_throughput_mb_per_sec");
    assert_eq!(stage.launches(), [0; 3]);
    let said = stage.job("configure", &change).await.code(1).says("rolled back, healthy");
    said.says("Please remove properties [compaction_throughput]");
    assert_eq!((stage.yamls(), stage.launches()), (before, [0, 0, 2]));
    stage.end_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_yaml_that_cannot_be_edited_keeps_every_node_as_it_is() {
    let stage = Stage::installed(Version::V5_0_4).await;
    let twice = format!("{}concurrent_reads: 16\n", stage.yamls()[2]);
    fs::write(stage.sim.disk(2).yaml(), &twice).unwrap();
    let before = stage.yamls();
    let said = stage.job("configure", &words("--set concurrent_reads=64")).await.code(1);
    said.says(&format!("line {}", twice.lines().count()));
    assert_eq!((stage.yamls(), stage.launches()), (before, [0; 3]));
    stage.end_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stopped_node_is_rolled_back_although_its_file_was_corrected_after_a_kill() {
    let stage = Stage::installed(Version::V4_0_17).await;
    let (before, local) = (stage.yamls(), stage.home.path().join("yaml"));
    fs::write(&local, format!("{}compaction_throughput: 32MiB/s\n", before[0])).unwrap();
    let change = format!("--file {}:cassandra.yaml --roll-back-after 5s", local.display());
    let change = format!("{change} --allow-unknown-settings");
    stage.sim.hold("start");
    let mut first = Lines::of(stage.spawn_on_seed("configure", &words(&change)));
    first.until(" job ").await;
    stage.until(|sim| sim.held() > 0).await;
    first.child.kill().await.unwrap();
    stage.sim.let_go();
    fs::write(&local, &before[0]).unwrap();
    let said = stage.call(&["continue", &first.job()]).await.code(1);
    said.says("rolled back, healthy").complains("has changed since the job was made");
    assert_eq!(stage.yamls(), before);
    stage.end_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn files_are_written_under_sudo() {
    let stage = Stage::installed(Version::V5_0_4).await;
    stage.program("sudo", "while [ \"$1\" != -- ]; do shift; done; shift; AS=root exec \"$@\"");
    let only_root = "case $* in *cassandra.yaml) [ -n \"$AS\" ] || exit 1 ;; esac";
    stage.program("mv", &format!("{only_root}\nexec /bin/mv \"$@\""));
    let change = words("--set concurrent_reads=64 --sudo");
    stage.job_on_seed("configure", &change[..2]).await.code(1).says("can't be replaced");
    stage.job_on_seed("configure", &change).await.code(0);
    assert_eq!(stage.sim.disk(0).setting("concurrent_reads").unwrap(), "64");
    stage.end_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_is_sent_whole_with_its_mode_and_stays_out_of_the_journal() {
    let stage = Stage::installed(Version::V5_0_4).await;
    let (local, remote) = (stage.home.path().join("keys"), stage.sim.disk(0).conf().join("keys"));
    let content = [&Vec::from_iter(0..=255), Disk::PASSWORD.as_bytes()].concat().repeat(1000);
    fs::write(&local, &content).unwrap();
    let file = format!("{}:{}:640", local.display(), remote.display());
    stage.job_on_seed("configure", &["--file", &file]).await.code(0);
    assert!(fs::read(&remote).unwrap() == content);
    assert_eq!(fs::metadata(&remote).unwrap().permissions().mode() & 0o777, 0o640);
    assert_eq!(stage.launches(), [0, 0, 1]);
    stage.end_unharmed().await;
}
