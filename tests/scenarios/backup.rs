//! `backup` and `restore`, with a directory as the store.
use crate::procedures::{each, words};
use crate::stage::{Stage, end_of, holding};
use quorate_sim::{SimSpec, Version};
use std::fs;

pub fn upload(stage: &Stage) -> String {
    let to = format!("\"{}/store/$REMOTE_DIR\"", stage.home.path().display());
    format!("mkdir -p {to} && cp -R \"$LOCAL_DIR/.\" {to}")
}

pub fn download(stage: &Stage) -> String {
    format!("cp -R \"{}/store/$REMOTE_DIR/.\" \"$LOCAL_DIR\"", stage.home.path().display())
}

/// The flags that restore `shop.orders`.
pub fn restoring<'a>(tag: &'a str, download: &'a str) -> Vec<&'a str> {
    vec!["--tag", tag, "--download", download, "--keyspace-name", "shop", "--table", "orders"]
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_node_gets_its_own_rows_back_but_none_while_a_file_is_damaged() {
    let spec = SimSpec { data_directories: 2, ..Stage::installation(Version::V3_11_17) };
    let stage = Stage::with(spec).await;
    let rows = stage.orders();
    let job = stage.job("backup", &["--upload", &upload(&stage)]).await.code(0).job();
    stage.lose_orders();
    let stored = holding(&stage.home.path().join("store"), &rows[1][0]).remove(0);
    let sound = fs::read(&stored).unwrap();
    fs::write(&stored, sound.to_ascii_uppercase()).unwrap();
    let (tag, download) = (format!("backup-{job}"), download(&stage));
    let job = stage.job("restore", &restoring(&tag, &download)).await.code(1).says("damaged").job();
    fs::write(&stored, sound).unwrap();
    stage.call(&["continue", &job, "--retry-failed"]).await.code(4).says("--yes-through load");
    assert_eq!(stage.orders().concat(), [""; 0]);
    stage.call(&["continue", &job, "--yes-through", "load"]).await.code(0);
    assert_eq!(stage.orders(), rows);
    assert_eq!(each(|node| stage.sim.disk(node).snapshots().len()), [0; 3]);
    stage.end_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_failed_upload_keeps_its_snapshot_and_is_no_backup_to_restore() {
    let stage = Stage::installed(Version::V4_0_17).await;
    let breaks_off = format!("{}; exit 9", upload(&stage));
    let said = stage.job_on_seed("backup", &["--upload", &breaks_off]).await;
    let tag = format!("backup-{}", said.code(1).says("its snapshot stays").job());
    assert!(stage.sim.disk(0).snapshots().contains(&tag));
    let said = stage.job_on_seed("restore", &restoring(&tag, &download(&stage))).await;
    let job = said.code(1).says("no complete backup").job();
    // A call that is refused allows nothing for later.
    let said = stage.call(&["continue", &job, "--yes-through", "load"]).await;
    let said = said.complains("begins no further stage");
    assert!(!said.out.contains("--yes-through"), "{}", said.out);
    stage.end_unharmed().await;
}

fn complete_backups(stage: &Stage) -> usize {
    holding(&stage.home.path().join("store"), "\"schema-versions\"").len()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn backup_and_restore_run_beside_a_dead_machine() {
    let stage = Stage::installed(Version::V4_1_9).await;
    let (rows, dead) = (stage.orders(), stage.sim.nodes()[1].address);
    stage.kill(1).await;
    stage.sim.sshd_down(1).await;
    let upload = upload(&stage);
    let said = stage.job("backup", &["--upload", &upload, "--gate", "schema-agreed"]).await;
    let job = said.code(1).says("2 done, 1 failed").says(&format!("not done on {dead}")).job();
    assert_eq!(complete_backups(&stage), 2);
    assert_eq!(each(|node| stage.sim.disk(node).snapshots().len()), [0; 3]);

    stage.lose_orders();
    let (tag, download) = (format!("backup-{job}"), download(&stage));
    let flags = [restoring(&tag, &download), words("--ignore-down-nodes --yes-through load")];
    stage.job("restore", &flags.concat()).await.code(0).says("1 node left out");
    assert_eq!(stage.orders(), [rows[0].clone(), vec![], rows[2].clone()]);
    stage.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn backup_runs_beside_a_repair_and_outlives_a_failed_upload() {
    let stage = Stage::installed(Version::V4_1_9).await;
    stage.sim.hold("repair");
    let repair = stage.spawn("repair", &words("--keyspace-name shop --segments 1"));
    stage.until(|sim| sim.held() > 0).await;
    let first = stage.home.path().join("first");
    let fails_once = format!("! mkdir '{}' || exit 9; {}", first.display(), upload(&stage));
    // Earlier releases needed --steal-lease here. It is accepted, and takes nothing.
    let said = stage.job("backup", &["--upload", &fails_once, "--steal-lease", "2t9635ld"]).await;
    let job = said.code(1).says("2 done, 1 failed").job();
    let snapshots = || each(|node| stage.sim.disk(node).snapshots().len()).iter().sum::<usize>();
    assert_eq!((complete_backups(&stage), snapshots()), (2, 1));
    stage.call(&["continue", &job, "--retry-failed"]).await.code(0);
    assert_eq!((complete_backups(&stage), snapshots()), (3, 0));
    stage.sim.let_go();
    end_of(repair).await.code(0);
    stage.end_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn max_failures_bounds_failed_uploads() {
    let stage = Stage::installed(Version::V4_1_9).await;
    let said = stage.job("backup", &words("--upload false --max-failures 1")).await;
    said.code(1).says("2 failed, 1 left");
    stage.end_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn yaml_that_lacks_a_data_directory_gives_no_backup() {
    let spec = SimSpec { data_directories: 2, ..Stage::installation(Version::V4_1_9) };
    let stage = Stage::with(spec).await;
    for (node, yaml) in stage.yamls().iter().enumerate() {
        let lines: Vec<_> = yaml.lines().filter(|line| !line.contains("/disk2/")).collect();
        fs::write(stage.sim.disk(node).yaml(), lines.join("\n")).unwrap();
    }
    let said = stage.job_on_seed("backup", &["--upload", &upload(&stage)]).await;
    said.code(1).says("is incomplete in the data directories of cassandra.yaml");
    assert!(!stage.home.path().join("store").exists());
    assert_eq!(each(|node| stage.sim.disk(node).snapshots().len()), [0; 3]);
    stage.end_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn restore_refuses_a_format_that_import_would_ignore() {
    let stage = Stage::installed(Version::V5_0_4).await;
    let job = stage.job_on_seed("backup", &["--upload", &upload(&stage)]).await.code(0).job();
    // The backup gets the names of the mode NONE. The node runs in the default, CASSANDRA_4.
    let rename = r#"cd store/*/*/*; old=$(sha256sum <manifest/files.txt)
        for file in data/shop/*/nb-*; do mv "$file" "${file%/*}/oa-${file##*/nb-}"; done
        sed -i '/ shop/s|/nb-|/oa-|' manifest/files.txt; new=$(sha256sum <manifest/files.txt)
        sed -i "s/${old%% *}/${new%% *}/" manifest/manifest.json"#;
    let mut sh = std::process::Command::new("sh");
    assert!(sh.args(["-ec", rename]).current_dir(stage.home.path()).status().unwrap().success());
    let (tag, download) = (format!("backup-{job}"), download(&stage));
    let said = stage.job_on_seed("restore", &restoring(&tag, &download)).await.code(1);
    assert!(!said.says("format oa").out.contains("TRUNCATE"));

    let rows = stage.orders();
    let import = format!(
        "nodetool import shop orders {}/store/*/*/*/data/shop/orders",
        stage.home.path().display()
    );
    stage.job_on_seed("run", &["--impact", "none", "--command", &import]).await.code(0);
    assert_eq!(stage.orders(), rows, "the simulator must ignore the files, as Cassandra does");
    stage.end_unharmed().await;
}
