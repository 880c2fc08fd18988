use super::*;
use crate::digest::sha256_hex;
use quorate_fixtures::{ClusterFixture, created_record};
use quorate_journal::Nonce;
use quorate_ports::{NodeKey, Store};
use quorate_schedule::{NodePhase, Policy, Transition};

/// A machine: its home directory and its journals.
struct TestMachine {
    dir: tempfile::TempDir,
    home: Home,
    store: SqliteStore,
}

impl TestMachine {
    fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let home = Home::open(&dir.path().join("home")).unwrap();
        let store = SqliteStore::open(&home).unwrap();
        Self { dir, home, store }
    }

    /// Takes the job over, and appends records.
    async fn append(&self, job: &JobId, records: Vec<JournalEntry>) -> Result<(), StoreError> {
        self.store.take_over(job).await?.append(records).await
    }

    fn export(&self, job: &JobId, more: Option<&JournalEntry>) -> Vec<u8> {
        let mut file = Vec::new();
        let to = (&mut file as &mut dyn std::io::Write, Path::new("x"));
        self.store.export(&self.home, job, more, true, to).unwrap();
        file
    }

    fn import(&self, file: &[u8]) -> Result<(), StoreError> {
        let import = Import::read(&self.home, &mut &*file, Path::new("x"))?;
        let job = import.view.definition.job.clone();
        let lock = JobLock::take(&self.home, &job)?;
        import.commit(&self.home, &self.store, &lock, &adopted(9))
    }

    /// Returns all files in the home directory, except the database and its side files.
    fn files(&self) -> Vec<PathBuf> {
        let mut waiting = vec![self.dir.path().join("home")];
        let mut files = Vec::new();
        while let Some(path) = waiting.pop() {
            match path.is_dir() {
                true => {
                    waiting.extend(fs::read_dir(path).unwrap().map(|entry| entry.unwrap().path()));
                }
                false => files.push(path),
            }
        }
        files.retain(|path| !path.to_str().unwrap().contains("state.db"));
        files
    }
}

fn adopted(at: u64) -> JournalEntry {
    JournalEntry { at, record: Record::Adopted { copy_nonce: Nonce(at), former_nonce: None } }
}

fn handed_over() -> JournalEntry {
    JournalEntry { at: 8, record: Record::HandedOver }
}

fn runner_started(at: u64) -> JournalEntry {
    let step = Transition::RunnerStarted { stop_after: None, same_run: false };
    JournalEntry { at, record: Record::Step(step) }
}

/// A job that has printed something, with a component.
async fn job_with_outputs() -> (TestMachine, JobId) {
    let machine = TestMachine::new();
    let cluster = ClusterFixture::new("dc1 r1 2").keyspace("shop", "dc1=1");
    let mut created = created_record(cluster.topology(), Policy::default());
    let component = vec![7; 200_000];
    created.command.digest = sha256_hex(&component);
    let (job, node) = (created.job.clone(), created.hosts[1].key.clone());
    PinnedComponents::new(&machine.home).store(&created.command.digest, &component).unwrap();
    let first = JournalEntry { at: 1, record: Record::Created(Box::new(created)) };
    machine.store.create(&job).await.unwrap().append(vec![first, runner_started(2)]).await.unwrap();
    let output = FileOutputs::new(&machine.home).open(&job, &node).unwrap();
    output.append(OutputStream::Stdout, &[0, 255, b'\n'].repeat(50_000)).unwrap();
    output.set_status(Exit::Code(3)).unwrap();
    (machine, job)
}

#[tokio::test]
async fn import_brings_journal_components_and_outputs() {
    let (from, job) = job_with_outputs().await;
    let to = TestMachine::new();
    to.import(&from.export(&job, None)).unwrap();
    let mut records = from.store.read(&job).await.unwrap();
    records.push(adopted(9));
    assert_eq!(to.store.read(&job).await.unwrap(), records);
    let view = JobView::fold(&records).unwrap();
    assert!(view.job.nodes().values().all(|run| run.phase == NodePhase::Waiting));
    let pinned = PinnedComponents::new(&to.home);
    assert!(pinned.read(&view.definition.command.digest).unwrap().is_some());
    let node = &view.definition.hosts[1].key;
    let read = |machine: &TestMachine, name: &str| {
        fs::read(machine.home.jobs().join(&job.0).join(&node.0).join(name)).unwrap()
    };
    for name in ["out", "err", "status"] {
        assert_eq!(read(&from, name), read(&to, name), "{name}");
    }
    // The process that takes the job over there may write.
    to.append(&job, vec![runner_started(10)]).await.unwrap();
}

#[tokio::test]
async fn last_follows_arrival_on_this_machine() {
    let (from, imported) = job_with_outputs().await;
    let to = TestMachine::new();
    let create = async |id: &str, at: u64| {
        let record = from.store.read(&imported).await.unwrap().remove(0).record;
        to.store
            .create(&JobId(id.into()))
            .await
            .unwrap()
            .append(vec![JournalEntry { at, record }])
            .await
            .unwrap();
    };
    create("before", 5).await;
    // Created at 1, imported at 9.
    to.import(&from.export(&imported, None)).unwrap();
    assert_eq!(to.store.find("last").await.unwrap(), imported);
    create("after", 10).await;
    let record = Record::Adopted { copy_nonce: Nonce(1), former_nonce: Some(Nonce(2)) };
    let undone_export = vec![handed_over(), JournalEntry { at: 11, record }];
    to.append(&JobId("before".into()), undone_export).await.unwrap();
    assert_eq!(to.store.find("last").await.unwrap().0, "after");
}

#[tokio::test]
async fn import_extends_only_a_returning_job() {
    let (from, job) = job_with_outputs().await;
    let to = TestMachine::new();
    to.import(&from.export(&job, Some(&handed_over()))).unwrap();
    let refused = from.import(&to.export(&job, None)).unwrap_err();
    assert_eq!(refused, StoreError::Exists(job.clone()));
    // Nothing of the job that is here has changed either.
    let node = NodeKey("10.0.0.1".into());
    let output = FileOutputs::new(&to.home).open(&job, &node).unwrap();
    output.append(OutputStream::Stdout, b"more").unwrap();
    let lengths = || FileOutputs::new(&from.home).open(&job, &node).unwrap().lengths().unwrap();
    assert_eq!(from.import(&to.export(&job, None)).unwrap_err(), StoreError::Exists(job.clone()));
    assert_eq!(lengths(), [150_000, 0]);
    from.append(&job, vec![handed_over()]).await.unwrap();
    // Another job of this id.
    let (other, _) = self::job_with_outputs().await;
    other.append(&job, vec![runner_started(3), handed_over()]).await.unwrap();
    let output = FileOutputs::new(&other.home).open(&job, &node).unwrap();
    output.append(OutputStream::Stdout, b"another's").unwrap();
    let refused = from.import(&other.export(&job, None)).unwrap_err().to_string();
    assert!(refused.contains("record 2 of job") && refused.contains("differs"), "{refused}");
    assert_eq!(from.store.read(&job).await.unwrap().len(), 3);
    assert_eq!(lengths(), [150_000, 0]);
    // An old copy of the same one.
    let old = to.export(&job, None);
    to.append(&job, vec![runner_started(10)]).await.unwrap();
    from.import(&to.export(&job, None)).unwrap();
    assert_eq!(from.store.read(&job).await.unwrap().len(), 6);
    assert_eq!(lengths(), [150_004, 0], "outputs came twice");
    assert_eq!(from.import(&old).unwrap_err(), StoreError::Exists(job));
}

#[tokio::test]
async fn truncated_or_tampered_file_imports_nothing() {
    let (from, job) = job_with_outputs().await;
    let file = from.export(&job, None);
    let text = String::from_utf8(file.clone()).unwrap();
    let lines: Vec<&str> = text.lines().collect();
    let to = TestMachine::new();
    let refuses = |file: &[u8], why: &str| {
        let error = to.import(file).unwrap_err().to_string();
        assert!(error.starts_with("x: ") && error.contains(why), "{why}: {error}");
    };
    refuses(b"", "not a file from");
    refuses(b"PK\x03\x04\n", "");
    for cut in [1, 100, file.len() / 2, file.len() - 1] {
        refuses(&file[..cut], "is truncated");
    }
    (1..lines.len()).for_each(|cut| refuses((lines[..cut].join("\n") + "\n").as_bytes(), ""));
    refuses((text.clone() + "\n").as_bytes(), "");
    refuses((text.clone() + lines[1] + "\n").as_bytes(), "after the checksum");
    refuses(text.replacen("\"at\":2", "\"at\":3", 1).as_bytes(), "checksum mismatch");
    refuses(text.replacen("\"format\":1", "\"format\":2", 1).as_bytes(), "a newer quorate");
    // An attacker can compute checksums too.
    let signed = |from: &str, to: &str| {
        assert!(text.contains(from), "{from}");
        let body = text.replace(from, to);
        let body = &body[..body.find("{\"end\"").unwrap()];
        format!("{body}{{\"end\":\"{}\"}}\n", sha256_hex(body.as_bytes()))
    };
    to.import(signed("\"at\":2", "\"at\":3").as_bytes()).unwrap();
    to.store.remove(&job).await.unwrap();
    remove_outputs(&to.home, &job).unwrap();
    fs::remove_dir_all(to.home.root().join("components")).unwrap();
    let id = format!("\"id\":\"{job}\"");
    for (from, with, why) in [
        (id.as_str(), "\"id\":\"../../x\"", "invalid job id"),
        (id.as_str(), "\"id\":\"other\"", "belongs to another job"),
        ("\"node\":\"10.0.0.1\"", "\"node\":\"..\"", "a node that is not in the job"),
        ("\"10.0.0.1\"", "\"..\"", ""),
        ("\"file\":\"out\"", "\"file\":\"../x\"", "unknown variant"),
        ("{\"component\":\"", "{\"component\":\"../", "does not use"),
        ("{\"data\":\"BwcH", "{\"data\":\"CAcH", "does not match its digest"),
        ("{\"data\":\"BwcH", "{\"data\":\"----", ""),
    ] {
        refuses(signed(from, with).as_bytes(), why);
    }
    // A component whose data would go to an output, and which would be kept empty.
    let begins = |what: &str| text.find(what).unwrap();
    let (component, output, end) =
        (begins("{\"component\""), begins("{\"output\""), begins("{\"end\""));
    let body = [&text[..component], &text[output..end], &text[component..output]].concat();
    let moved = format!("{body}{{\"end\":\"{}\"}}\n", sha256_hex(body.as_bytes()));
    refuses(moved.as_bytes(), "after the outputs");
    assert!(!to.store.contains(&job).await.unwrap());
    let left = to.files();
    assert!(left.iter().all(|path| path.ends_with("lock")), "{left:?}");
}
