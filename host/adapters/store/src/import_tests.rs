use super::*;
use quorate_fixtures::{Cluster, created};
use quorate_journal::Nonce;
use quorate_ports::{NodeKey, Store};
use quorate_schedule::{Phase, Policy, Transition};
use sha2::{Digest, Sha256};

/// A machine: its home directory and its journals.
struct Machine {
    dir: tempfile::TempDir,
    home: Home,
    store: SqliteStore,
}

impl Machine {
    fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let home = Home::open(&dir.path().join("home")).unwrap();
        let store = SqliteStore::open(&home).unwrap();
        Self { dir, home, store }
    }

    fn export(&self, job: &JobId, more: Option<&Stamped>) -> Vec<u8> {
        let mut file = Vec::new();
        let to = (&mut file as &mut dyn std::io::Write, Path::new("x"));
        self.store.export(&self.home, job, more, true, to).unwrap();
        file
    }

    fn import(&self, file: &[u8]) -> Result<(), StoreError> {
        let import = Import::read(&self.home, &mut &*file, Path::new("x"))?;
        let job = import.view.created.job.clone();
        let lock = JobLock::take(&self.home, &job)?;
        import.take_in(&self.home, &self.store, &lock, &adopted(9))
    }

    /// All that lies in the home directory, but for the database and what SQLite has beside it.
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

fn adopted(at: u64) -> Stamped {
    Stamped { at, record: Record::Adopted { mark: Nonce(at), before: None } }
}

fn handed_over() -> Stamped {
    Stamped { at: 8, record: Record::HandedOver }
}

fn taken_up(at: u64) -> Stamped {
    let step = Transition::TakenUp { stop_after: None, same_run: false };
    Stamped { at, record: Record::Step(step) }
}

/// A job that has printed something, with a component.
async fn job() -> (Machine, JobId) {
    let machine = Machine::new();
    let cluster = Cluster::new("dc1 r1 2").keyspace("shop", "dc1=1");
    let mut created = created(cluster.topology(), Policy::default());
    let component = vec![7; 200_000];
    created.command.digest = format!("{:x}", Sha256::digest(&component));
    let (job, node) = (created.job.clone(), created.hosts[1].key.clone());
    PinnedComponents::new(&machine.home).keep(&created.command.digest, &component).unwrap();
    let first = Stamped { at: 1, record: Record::Created(Box::new(created)) };
    machine.store.append(&job, vec![first, taken_up(2)]).await.unwrap();
    let output = FileOutputs::new(&machine.home).open(&job, &node).unwrap();
    output.append(Stream::Stdout, &[0, 255, b'\n'].repeat(50_000)).unwrap();
    output.status(Exit::Code(3)).unwrap();
    (machine, job)
}

#[tokio::test]
async fn a_job_arrives_with_all_that_it_takes_to_go_on() {
    let (from, job) = job().await;
    let to = Machine::new();
    to.import(&from.export(&job, None)).unwrap();
    let mut records = from.store.read(&job).unwrap();
    records.push(adopted(9));
    assert_eq!(to.store.read(&job).unwrap(), records);
    let view = JobView::fold(&records).unwrap();
    assert!(view.job.nodes().values().all(|run| run.phase == Phase::Waiting));
    let pinned = PinnedComponents::new(&to.home);
    assert!(pinned.read(&view.created.command.digest).unwrap().is_some());
    let node = &view.created.hosts[1].key;
    let read = |machine: &Machine, name: &str| {
        fs::read(machine.home.jobs().join(&job.0).join(&node.0).join(name)).unwrap()
    };
    for name in ["out", "err", "status"] {
        assert_eq!(read(&from, name), read(&to, name), "{name}");
    }
    // Whoever takes it up there may write.
    to.store.take_over(&job).unwrap();
    to.store.append(&job, vec![taken_up(10)]).await.unwrap();
}

#[tokio::test]
async fn a_job_that_is_here_is_replaced_by_none_but_itself_coming_back() {
    let (from, job) = job().await;
    let to = Machine::new();
    to.import(&from.export(&job, Some(&handed_over()))).unwrap();
    let refused = from.import(&to.export(&job, None)).unwrap_err();
    assert_eq!(refused, StoreError::Exists(job.clone()));
    // Nothing of the job that is here has changed either.
    let node = NodeKey("10.0.0.1".into());
    let output = FileOutputs::new(&to.home).open(&job, &node).unwrap();
    output.append(Stream::Stdout, b"more").unwrap();
    let lengths = || FileOutputs::new(&from.home).open(&job, &node).unwrap().lengths().unwrap();
    assert_eq!(from.import(&to.export(&job, None)).unwrap_err(), StoreError::Exists(job.clone()));
    assert_eq!(lengths(), [150_000, 0]);
    from.store.append(&job, vec![handed_over()]).await.unwrap();
    // Another job of this id.
    let (other, _) = self::job().await;
    other.store.append(&job, vec![taken_up(3), handed_over()]).await.unwrap();
    let output = FileOutputs::new(&other.home).open(&job, &node).unwrap();
    output.append(Stream::Stdout, b"another's").unwrap();
    let refused = from.import(&other.export(&job, None)).unwrap_err().to_string();
    assert!(
        refused.contains("record 2 of job") && refused.contains("is another here"),
        "{refused}"
    );
    assert_eq!(from.store.read(&job).unwrap().len(), 3);
    assert_eq!(lengths(), [150_000, 0]);
    // An old copy of the same one.
    let old = to.export(&job, None);
    to.store.take_over(&job).unwrap();
    to.store.append(&job, vec![taken_up(10)]).await.unwrap();
    from.import(&to.export(&job, None)).unwrap();
    assert_eq!(from.store.read(&job).unwrap().len(), 6);
    assert_eq!(lengths(), [150_004, 0], "outputs came twice");
    assert_eq!(from.import(&old).unwrap_err(), StoreError::Exists(job));
}

#[tokio::test]
async fn a_file_that_is_cut_or_changed_leaves_nothing_behind() {
    let (from, job) = job().await;
    let file = from.export(&job, None);
    let text = String::from_utf8(file.clone()).unwrap();
    let lines: Vec<&str> = text.lines().collect();
    let to = Machine::new();
    let refuses = |file: &[u8], why: &str| {
        let error = to.import(file).unwrap_err().to_string();
        assert!(error.starts_with("x: ") && error.contains(why), "{why}: {error}");
    };
    refuses(b"", "it isn't a job");
    refuses(b"PK\x03\x04\n", "");
    for cut in [1, 100, file.len() / 2, file.len() - 1] {
        refuses(&file[..cut], "it was cut");
    }
    (1..lines.len()).for_each(|cut| refuses((lines[..cut].join("\n") + "\n").as_bytes(), ""));
    refuses((text.clone() + "\n").as_bytes(), "");
    refuses((text.clone() + lines[1] + "\n").as_bytes(), "behind its end");
    refuses(text.replacen("\"at\":2", "\"at\":3", 1).as_bytes(), "its checksum");
    refuses(text.replacen("\"format\":1", "\"format\":2", 1).as_bytes(), "a newer quorate");
    // Whoever means harm can make checksums as well.
    let signed = |from: &str, to: &str| {
        assert!(text.contains(from), "{from}");
        let body = text.replace(from, to);
        let body = &body[..body.find("{\"end\"").unwrap()];
        format!("{body}{{\"end\":\"{:x}\"}}\n", Sha256::digest(body))
    };
    to.import(signed("\"at\":2", "\"at\":3").as_bytes()).unwrap();
    to.store.remove(&job).unwrap();
    remove_outputs(&to.home, &job).unwrap();
    fs::remove_dir_all(to.home.root().join("components")).unwrap();
    let id = format!("\"id\":\"{job}\"");
    for (from, with, why) in [
        (id.as_str(), "\"id\":\"../../x\"", "its id"),
        (id.as_str(), "\"id\":\"other\"", "of another job"),
        ("\"node\":\"10.0.0.1\"", "\"node\":\"..\"", "a node that the job doesn't have"),
        ("\"10.0.0.1\"", "\"..\"", ""),
        ("\"file\":\"out\"", "\"file\":\"../x\"", "unknown variant"),
        ("{\"component\":\"", "{\"component\":\"../", "doesn't name"),
        ("{\"data\":\"BwcH", "{\"data\":\"CAcH", "isn't what its name says"),
        ("{\"data\":\"BwcH", "{\"data\":\"----", ""),
    ] {
        refuses(signed(from, with).as_bytes(), why);
    }
    // A component whose data would go to an output, and which would be kept empty.
    let begins = |what: &str| text.find(what).unwrap();
    let (component, output, end) =
        (begins("{\"component\""), begins("{\"output\""), begins("{\"end\""));
    let body = [&text[..component], &text[output..end], &text[component..output]].concat();
    let moved = format!("{body}{{\"end\":\"{:x}\"}}\n", Sha256::digest(&body));
    refuses(moved.as_bytes(), "behind outputs");
    assert!(!to.store.contains(&job).unwrap());
    let left = to.files();
    assert!(left.iter().all(|path| path.ends_with("lock")), "{left:?}");
}
