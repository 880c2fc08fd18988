//! Files on a node, from a component's call to the disk.
mod node;
mod peers;
mod script;
mod secrets;

use crate::fake::{RunnerEnv, command};
use data_encoding::HEXLOWER;
use quorate_contract::WriteOptions;
use quorate_journal::{JournalEntry, Record, encode};
use quorate_ports::{CommandHost, FileCall, FileOperation, Outcome, Secret, UploadFile};
use quorate_ring::NodeId;
use quorate_runner::RetryOptions;
use quorate_schedule::{JobEnd, Policy};
use sha2::{Digest, Sha256};
use std::{fs, path::Path, sync::Arc};

fn sha256(bytes: &[u8]) -> String {
    HEXLOWER.encode(&Sha256::digest(bytes))
}

fn env_in(root: &Path, command: Arc<dyn CommandHost>) -> RunnerEnv {
    let mut env = RunnerEnv::new(1, Policy::default(), command);
    env.deps.transport = node::DirectoryNode::new(root, env.cluster.clone());
    env
}

fn journal(env: &RunnerEnv) -> String {
    env.store.records.lock().unwrap().iter().map(|r| encode(r).unwrap()).collect()
}

/// A job that reads `file` and adds a line to it.
fn appending_job(root: &Path) -> RunnerEnv {
    let path = root.join("file").display().to_string();
    let command = command(move |_, calls| {
        let path = path.clone();
        Box::pin(async move {
            let ask = |operation| calls.files(FileCall::new(path.clone(), operation));
            let old = ask(FileOperation::Read(u64::MAX)).await.unwrap();
            let new = Secret::new([old.content.unwrap().expose(), b"more\n"].concat());
            let how = WriteOptions { replaces: old.facts.unwrap().sha256, ..Default::default() };
            let written = ask(FileOperation::Write(new, how)).await.unwrap();
            assert_eq!(written, ask(FileOperation::Stat).await.unwrap());
            Outcome::Done(String::new())
        })
    });
    env_in(root, command)
}

#[tokio::test(start_paused = true)]
async fn replay_rereads_content_that_is_not_journalled() {
    let root = tempfile::tempdir().unwrap();
    let (root, old) = (root.path(), "password: hunter2\n".repeat(6_000));
    fs::write(root.join("file"), &old).unwrap();
    let first = appending_job(root);
    assert_eq!(first.drive().await.unwrap(), Some(JobEnd::Completed));
    assert!(journal(&first).contains(&sha256(old.as_bytes())));
    assert!(!journal(&first).contains("hunter2") && journal(&first).len() < old.len() / 4);
    let mut records = first.store.records.lock().unwrap().clone();
    let writes =
        |r: &JournalEntry| matches!(&r.record, Record::Intended { action, .. } if action.seq == 2);
    records.truncate(records.iter().position(writes).unwrap() + 1);

    // The write is lost: once after the file was replaced, once before.
    for _ in 0..2 {
        let mut resumed = appending_job(root);
        resumed.recover_from(records.clone(), RetryOptions::default());
        assert_eq!(resumed.drive().await.unwrap(), Some(JobEnd::Completed));
        assert!(fs::read_to_string(root.join("file")).unwrap() == format!("{old}more\n"));
        fs::write(root.join("file"), &old).unwrap();
    }

    fs::write(root.join("job/files,n1").join(sha256(old.as_bytes())), "other").unwrap();
    let mut resumed = appending_job(root);
    resumed.recover_from(records, RetryOptions::default());
    assert!(matches!(resumed.drive().await.unwrap(), Some(JobEnd::Failed { .. })));
    assert!(journal(&resumed).contains("copy-gone"));
}

struct MemoryFile(Vec<u8>);

impl UploadFile for MemoryFile {
    fn size(&self) -> u64 {
        self.0.len() as u64
    }

    fn read(&self, offset: u64, length: usize) -> Result<Vec<u8>, String> {
        Ok(self.0[offset as usize..][..length].to_vec())
    }
}

/// A job that puts these bytes at `file`.
fn uploading_job(root: &Path, bytes: &[u8], render: bool) -> RunnerEnv {
    let digest = sha256(bytes);
    let operation =
        FileOperation::Put(digest.clone(), WriteOptions { render, ..Default::default() });
    let call = FileCall::new(root.join("file").display().to_string(), operation);
    let command = command(move |_, calls| {
        let call = call.clone();
        Box::pin(async move { Outcome::Done(format!("{:?}", calls.files(call).await)) })
    });
    let mut env = env_in(root, command);
    env.deps.uploads.add(digest, Arc::new(MemoryFile(bytes.into())));
    env
}

#[tokio::test(start_paused = true)]
async fn large_upload_is_chunked_and_skipped_if_present() {
    let root = tempfile::tempdir().unwrap();
    let bytes = b"1234567".repeat(700_000);
    for parts in [2, 0] {
        let env = uploading_job(root.path(), &bytes, false);
        env.drive().await.unwrap();
        assert!(fs::read(root.path().join("file")).unwrap() == bytes);
        assert_eq!(journal(&env).matches("files send").count(), parts);
        assert!(!root.path().join("job/files,n1/upload").exists());
    }
}

#[tokio::test(start_paused = true)]
async fn template_needs_named_file_and_node_variables() {
    let root = tempfile::tempdir().unwrap();
    let [mut unnamed, unknown, mut good] =
        [(); 3].map(|()| uploading_job(root.path(), b"a: {{A}}", true));
    unnamed.deps.uploads = quorate_runner::Uploads::default();
    for (env, why) in [(unnamed, "no file with SHA-256"), (unknown, "uses A,")] {
        env.drive().await.unwrap();
        assert!(journal(&env).contains(why) && !root.path().join("file").exists());
    }
    good.deps.variables.insert(NodeId(0), vec![("A".into(), "hunter2".into())]);
    good.drive().await.unwrap();
    assert_eq!(fs::read(root.path().join("file")).unwrap(), b"a: hunter2");
    assert!(!journal(&good).contains("hunter2"));
}

#[tokio::test(start_paused = true)]
async fn replay_with_changed_variables_writes_no_new_text() {
    let root = tempfile::tempdir().unwrap();
    let (root, file) = (root.path(), root.path().join("file"));
    let with = |value: &str| {
        let mut env = uploading_job(root, b"a: {{A}}", true);
        env.deps.variables.insert(NodeId(0), vec![("A".into(), value.into())]);
        env
    };
    let first = with("old");
    first.drive().await.unwrap();
    let mut records = first.store.records.lock().unwrap().clone();
    let writes = |r: &JournalEntry| matches!(&r.record, Record::Intended { .. });
    records.truncate(records.iter().position(writes).unwrap() + 1);
    // The write is lost: once after the file was made, once before.
    for wanted in [Some("a: old"), None] {
        let mut resumed = with("new");
        resumed.recover_from(records.clone(), RetryOptions::default());
        assert_eq!(resumed.drive().await.unwrap(), Some(JobEnd::Completed));
        assert_eq!(fs::read_to_string(&file).ok().as_deref(), wanted);
        assert_eq!(journal(&resumed).contains("changed on its way"), wanted.is_none());
        wanted.iter().for_each(|_| fs::remove_file(&file).unwrap());
    }
}
