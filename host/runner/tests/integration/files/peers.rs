//! Scripts and file reads on another target: their answers, the journal, and replays.
use super::{journal, node::DirectoryNode, sha256};
use crate::fake::{RunnerEnv, command};
use quorate_contract::NODETOOL_CALL;
use quorate_journal::{DirectoryLimits, ExecutionSite, Record, action_usage};
use quorate_ports::{CallError, Outcome, PeerRead, PeerScript, TransportErrorKind};
use quorate_ring::NodeId;
use quorate_runner::RetryOptions;
use quorate_schedule::Policy;
use std::{
    fs,
    path::Path,
    sync::{Arc, Mutex},
    time::Duration,
};

const PEER: NodeId = NodeId(1);

/// The key of [`PEER`] is filled in.
#[derive(Clone)]
enum Call {
    Script(PeerScript),
    Read(PeerRead),
}

fn script(text: &str) -> PeerScript {
    PeerScript { text: text.into(), ..PeerScript::default() }
}

fn read(path: &Path, max_bytes: u64) -> Call {
    let directory = path.parent().unwrap().display().to_string();
    let limits = DirectoryLimits { readable: [directory].into(), ..DirectoryLimits::default() };
    Call::Read(PeerRead {
        node: String::new(),
        path: path.display().to_string(),
        max_bytes,
        limits,
    })
}

/// A job of two nodes, in which the first makes one call to the second.
struct PeerJob {
    env: RunnerEnv,
    node: Arc<DirectoryNode>,
    peer_key: String,
    /// The text that the component received, or its error's code.
    answer: Arc<Mutex<String>>,
}

impl PeerJob {
    fn new(root: &Path, call: Call) -> Self {
        let idle = command(|_, _| Box::pin(async { Outcome::Done(String::new()) }));
        let mut env = RunnerEnv::new(2, Policy::default(), idle);
        let (peer_key, answer) = (env.view.key(PEER).0.clone(), Arc::<Mutex<String>>::default());
        let shared = (call, peer_key.clone(), answer.clone());
        env.deps.command = command(move |input, calls| {
            let (call, node, answer) = shared.clone();
            Box::pin(async move {
                let result = match call {
                    _ if input.node.key == node => return Outcome::Done(String::new()),
                    Call::Script(script) => calls
                        .peer_script(PeerScript { node, ..script })
                        .await
                        .map(|it| it.stdout.head),
                    Call::Read(read) => calls
                        .peer_read(PeerRead { node, ..read })
                        .await
                        .map(|it| it.expose().to_vec()),
                };
                *answer.lock().unwrap() = match result {
                    Ok(bytes) => String::from_utf8(bytes).unwrap(),
                    Err(CallError::Other { code, .. }) => code,
                    Err(other) => other.to_string(),
                };
                Outcome::Done(String::new())
            })
        });
        let node = DirectoryNode::new(root, env.cluster.clone());
        env.deps.transport = node.clone();
        Self { env, node, peer_key, answer }
    }

    async fn run(&self) -> String {
        self.env.drive().await.unwrap();
        std::mem::take(&mut self.answer.lock().unwrap())
    }

    /// Continues the job as after a crash right behind the journalled call.
    async fn replay(&mut self) -> String {
        let mut records = self.env.store.records.lock().unwrap().clone();
        let call = records.iter().position(|it| matches!(it.record, Record::Answered { .. }));
        records.truncate(call.unwrap() + 1);
        self.env.recover_from(records, RetryOptions::default());
        self.run().await
    }
}

#[tokio::test(start_paused = true)]
async fn read_journals_digest_and_replay_checks_it() {
    let root = tempfile::tempdir().unwrap();
    let (file, content) = (root.path().join("it's a $file"), "password: hunter2\n");
    fs::write(&file, content).unwrap();
    let mut job = PeerJob::new(root.path(), read(&file, u64::MAX));
    assert_eq!(job.run().await, content);
    assert!(journal(&job.env).contains(&sha256(content.as_bytes())));
    assert!(!journal(&job.env).contains("hunter"));

    *job.node.faults.lock().unwrap() = vec![TransportErrorKind::Unreachable; 3];
    assert_eq!(job.replay().await, content);

    fs::write(&file, "password: hunter3\n").unwrap();
    assert_eq!(job.replay().await, "");
    assert!(journal(&job.env).contains("has changed since the plugin read it"));
    assert!(!journal(&job.env).contains("hunter"));

    *job.node.faults.lock().unwrap() = vec![TransportErrorKind::Unreachable; 1_000];
    assert_eq!(job.replay().await, "");
    assert!(journal(&job.env).contains("cannot replay the plugin: cannot read"));
}

#[tokio::test(start_paused = true)]
async fn failed_read_keeps_its_code_in_replay() {
    let root = tempfile::tempdir().unwrap();
    fs::write(root.path().join("long"), "hunter2").unwrap();
    for (name, code) in [("missing", "absent"), ("long", "too-large"), (".", "file")] {
        let mut job = PeerJob::new(root.path(), read(&root.path().join(name), 6));
        assert_eq!([job.run().await, job.replay().await], [code; 2]);
        assert_eq!(job.node.queries.lock().unwrap().len(), 1);
        assert!(!journal(&job.env).contains("hunter"));
    }
}

#[tokio::test(start_paused = true)]
async fn script_runs_on_peer_and_is_replayed_from_journal() {
    let root = tempfile::tempdir().unwrap();
    let call = PeerScript {
        args: vec!["$(id) *".into(), NODETOOL_CALL.into()],
        env: vec![("A".into(), "it's\n$HOME".into())],
        ..script(r#"printf '%s|' "$QUORATE_NODE" "$A" "${#SECRET}" "$1" "$2""#)
    };
    let mut job = PeerJob::new(root.path(), Call::Script(call));
    let variables = vec![("SECRET".into(), "hunter2".into()), ("A".into(), "overridden".into())];
    job.env.deps.variables.insert(PEER, variables);
    let expected = format!("{}|it's\n$HOME|7|$(id) *|nodetool|", job.peer_key);
    assert_eq!([job.run().await, job.replay().await], [expected.as_str(); 2]);
    let queries = job.node.queries.lock().unwrap();
    assert_eq!((queries.len(), &queries[0].0), (1, &job.peer_key));
    assert!(!(queries[0].1.argv.concat() + &journal(&job.env)).contains("hunter2"));
    let usage = action_usage(&job.env.store.records.lock().unwrap()).unwrap();
    assert_eq!((usage[0].call.capability, &usage[0].nodes), (Some("peer-script"), &[PEER].into()));
}

#[tokio::test(start_paused = true)]
async fn interpreter_overrides_shebang() {
    let (root, text) = (tempfile::tempdir().unwrap(), "#!/usr/bin/env cat\necho a");
    for (interpreter, expected) in [("", text), ("sh", "a\n")] {
        let call = PeerScript { interpreter: interpreter.into(), ..script(text) };
        assert_eq!(PeerJob::new(root.path(), Call::Script(call)).run().await, expected);
    }
}

#[tokio::test(start_paused = true)]
async fn transport_failure_is_returned_without_retry() {
    let root = tempfile::tempdir().unwrap();
    for (kind, expected) in [
        (TransportErrorKind::Unreachable, "unreachable"),
        (TransportErrorKind::Authentication, "transport"),
        (TransportErrorKind::HostKey, "transport"),
        (TransportErrorKind::TooMuchOutput, "too-large"),
        (TransportErrorKind::TimedOut, "timed out after 700 ms"),
    ] {
        let call = PeerScript { timeout_ms: Some(700), ..script("echo retried") };
        let job = PeerJob::new(root.path(), Call::Script(call));
        job.node.faults.lock().unwrap().push(kind);
        assert_eq!(job.run().await, expected);
        assert_eq!(job.node.queries.lock().unwrap()[0].1.timeout, Duration::from_millis(700));
    }
}

#[tokio::test(start_paused = true)]
async fn local_jobs_and_non_targets_are_refused() {
    let root = tempfile::tempdir().unwrap();
    for call in [Call::Script(script("true")), read(root.path(), 1)] {
        let [mut local, mut narrow] = [(); 2].map(|()| PeerJob::new(root.path(), call.clone()));
        local.env.view.definition.execution_site =
            ExecutionSite::Local { directory: "/".into(), nodetool: false };
        narrow.env.view.definition.targets.remove(&PEER);
        for (job, why) in [(local, "on this machine"), (narrow, "not a target")] {
            assert!(job.run().await.contains(why), "{why}");
            assert!(job.node.queries.lock().unwrap().is_empty());
        }
    }
}

#[tokio::test(start_paused = true)]
async fn link_out_of_listed_directory_is_denied() {
    let root = tempfile::tempdir().unwrap();
    let link = root.path().join("listed/link");
    fs::create_dir(root.path().join("listed")).unwrap();
    fs::write(root.path().join("private"), "hunter2").unwrap();
    std::os::unix::fs::symlink("../private", &link).unwrap();
    let mut job = PeerJob::new(root.path(), read(&link, 100));
    for answer in [job.run().await, job.replay().await] {
        assert!(answer.starts_with("denied: ") && answer.contains("leads out of"), "{answer}");
    }
}
