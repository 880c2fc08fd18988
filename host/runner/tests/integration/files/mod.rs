//! Files on a node, from a component's call to the disk.
mod node;
mod script;

use crate::fake::{Play, command};
use quorate_contract::WriteOptions;
use quorate_journal::{Record, Stamped, encode};
use quorate_ports::{Boot, CommandHost, FileCall, FileOperation, Outcome, Secret, UploadFile};
use quorate_ring::NodeId;
use quorate_runner::Retry;
use quorate_schedule::{End, Policy};
use sha2::{Digest, Sha256};
use std::{fs, path::Path, sync::Arc};

fn sha256(bytes: &[u8]) -> String {
    format!("{:x}", Sha256::digest(bytes))
}

fn play(root: &Path, command: Arc<dyn CommandHost>) -> Play {
    let mut play = Play::new(1, Policy::default(), command);
    let (boot, rest) = (Boot("b1".into()), play.cluster.clone());
    play.deps.transport = Arc::new(node::Node { root: root.into(), boot, rest });
    play
}

fn journal(play: &Play) -> String {
    play.store.records.lock().unwrap().iter().map(|r| encode(r).unwrap()).collect()
}

/// A job that reads `file` and adds a line to it.
fn appends(root: &Path) -> Play {
    let path = root.join("file").display().to_string();
    let command = command(move |_, calls| {
        let path = path.clone();
        Box::pin(async move {
            let ask = |operation| calls.files(FileCall { path: path.clone(), operation });
            let old = ask(FileOperation::Read(u64::MAX)).await.unwrap();
            let new = Secret::new([old.content.unwrap().expose(), b"more\n"].concat());
            let how = WriteOptions { replaces: old.facts.unwrap().sha256, ..Default::default() };
            let written = ask(FileOperation::Write(new, how)).await.unwrap();
            assert_eq!(written, ask(FileOperation::Stat).await.unwrap());
            Outcome::Done(String::new())
        })
    });
    play(root, command)
}

#[tokio::test(start_paused = true)]
async fn a_repeated_run_reads_what_it_read_although_no_record_holds_it() {
    let root = tempfile::tempdir().unwrap();
    let (root, old) = (root.path(), "password: hunter2\n".repeat(6_000));
    fs::write(root.join("file"), &old).unwrap();
    let first = appends(root);
    assert_eq!(first.drive().await.unwrap(), Some(End::Completed));
    assert!(journal(&first).contains(&sha256(old.as_bytes())));
    assert!(!journal(&first).contains("hunter2") && journal(&first).len() < old.len() / 4);
    let mut records = first.store.records.lock().unwrap().clone();
    let writes =
        |r: &Stamped| matches!(&r.record, Record::Intended { action, .. } if action.seq == 2);
    records.truncate(records.iter().position(writes).unwrap() + 1);

    // The write is lost: once after the file was replaced, once before.
    for _ in 0..2 {
        let mut again = appends(root);
        again.goes_on(records.clone(), Retry::default());
        assert_eq!(again.drive().await.unwrap(), Some(End::Completed));
        assert!(fs::read_to_string(root.join("file")).unwrap() == format!("{old}more\n"));
        fs::write(root.join("file"), &old).unwrap();
    }

    fs::write(root.join("job/files,n1").join(sha256(old.as_bytes())), "other").unwrap();
    let mut again = appends(root);
    again.goes_on(records, Retry::default());
    assert!(matches!(again.drive().await.unwrap(), Some(End::Failed { .. })));
    assert!(journal(&again).contains("copy-gone"));
}

struct Local(Vec<u8>);

impl UploadFile for Local {
    fn size(&self) -> u64 {
        self.0.len() as u64
    }

    fn read(&self, offset: u64, length: usize) -> Result<Vec<u8>, String> {
        Ok(self.0[offset as usize..][..length].to_vec())
    }
}

/// A job that puts these bytes at `file`.
fn puts(root: &Path, bytes: &[u8], render: bool) -> Play {
    let digest = sha256(bytes);
    let operation =
        FileOperation::Put(digest.clone(), WriteOptions { render, ..Default::default() });
    let call = FileCall { path: root.join("file").display().to_string(), operation };
    let command = command(move |_, calls| {
        let call = call.clone();
        Box::pin(async move { Outcome::Done(format!("{:?}", calls.files(call).await)) })
    });
    let mut play = play(root, command);
    play.deps.uploads.add(digest, Arc::new(Local(bytes.into())));
    play
}

#[tokio::test(start_paused = true)]
async fn a_long_file_goes_in_parts_and_only_where_it_is_missing() {
    let root = tempfile::tempdir().unwrap();
    let bytes = b"1234567".repeat(700_000);
    for parts in [2, 0] {
        let play = puts(root.path(), &bytes, false);
        play.drive().await.unwrap();
        assert!(fs::read(root.path().join("file")).unwrap() == bytes);
        assert_eq!(journal(&play).matches("files send").count(), parts);
        assert!(!root.path().join("job/files,n1/upload").exists());
    }
}

#[tokio::test(start_paused = true)]
async fn a_template_must_be_the_operators_and_needs_the_values_of_its_node() {
    let root = tempfile::tempdir().unwrap();
    let [mut unnamed, unknown, mut good] = [(); 3].map(|()| puts(root.path(), b"a: {{A}}", true));
    unnamed.deps.uploads = quorate_runner::Uploads::default();
    for (play, why) in [(unnamed, "named no file"), (unknown, "names A,")] {
        play.drive().await.unwrap();
        assert!(journal(&play).contains(why) && !root.path().join("file").exists());
    }
    good.deps.variables.insert(NodeId(0), vec![("A".into(), "hunter2".into())]);
    good.drive().await.unwrap();
    assert_eq!(fs::read(root.path().join("file")).unwrap(), b"a: hunter2");
    assert!(!journal(&good).contains("hunter2"));
}

#[tokio::test(start_paused = true)]
async fn a_repeated_run_with_other_values_goes_on_and_writes_no_other_text() {
    let root = tempfile::tempdir().unwrap();
    let (root, file) = (root.path(), root.path().join("file"));
    let with = |value: &str| {
        let mut play = puts(root, b"a: {{A}}", true);
        play.deps.variables.insert(NodeId(0), vec![("A".into(), value.into())]);
        play
    };
    let first = with("old");
    first.drive().await.unwrap();
    let mut records = first.store.records.lock().unwrap().clone();
    let writes = |r: &Stamped| matches!(&r.record, Record::Intended { .. });
    records.truncate(records.iter().position(writes).unwrap() + 1);
    // The write is lost: once after the file was made, once before.
    for wanted in [Some("a: old"), None] {
        let mut again = with("new");
        again.goes_on(records.clone(), Retry::default());
        assert_eq!(again.drive().await.unwrap(), Some(End::Completed));
        assert_eq!(fs::read_to_string(&file).ok().as_deref(), wanted);
        assert_eq!(journal(&again).contains("changed on its way"), wanted.is_none());
        wanted.iter().for_each(|_| fs::remove_file(&file).unwrap());
    }
}
