//! The pages on backups and restores.
use super::{install_aws, reader::Reader, small_prod};
use std::{fs, path::PathBuf};

/// Puts a new directory in the place of the pages' bucket, and returns it.
pub fn use_local_store(reader: &mut Reader) -> PathBuf {
    let store = reader.path("store");
    fs::create_dir(&store).unwrap();
    reader.replace_path("s3://backups/cassandra", &format!("file://{}", store.display()));
    store
}

fn assert_has_rows(reader: &Reader, rows: &[Vec<String>]) {
    let restored = reader.env.order_rows();
    assert!(rows.iter().zip(restored).all(|(old, now)| old.iter().all(|row| now.contains(row))));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs rclone"]
async fn with_store() {
    // The page's repair needs two replicas.
    let mut reader = small_prod(2).await;
    let rows = reader.env.order_rows();
    use_local_store(&mut reader);
    // The page on restores uses this job's tag.
    reader.replace("--label nightly", "--label nightly --enforced-job-id 2rwq63lq");
    reader.follow_blocks("docs/how-to/backup.md", &[0, 1, 2, 3]).await;
    reader.assert_printed("the backup is complete");
    reader.assert_printed("removed 0 of 1 backups");
    reader.assert_printed("nightly  pinned, last, daily, weekly, monthly");
    reader.assert_printed("SIZE ON ALL NODES");

    reader.env.delete_order_sstables();
    reader.follow_blocks("docs/how-to/restore.md", &[0, 1, 2, 3, 4, 5]).await;
    assert_has_rows(&reader, &rows);
    reader.env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn with_upload_command() {
    let mut reader = small_prod(1).await;
    install_aws(&reader);
    let rows = reader.env.order_rows();
    reader.follow_blocks("docs/how-to/backup.md", &[4]).await;
    let tag = fs::read_dir(reader.path("store/backups")).unwrap().next().unwrap().unwrap();
    let tag = tag.file_name().into_string().unwrap();
    reader.assert_printed(&format!("backed up as {tag}"));
    reader.env.delete_order_sstables();
    reader.replace("nightly-2rwq63lq", &tag);
    reader.follow_blocks("docs/how-to/restore.md", &[6]).await;
    assert_has_rows(&reader, &rows);
    reader.env.shutdown_unharmed().await;
}
