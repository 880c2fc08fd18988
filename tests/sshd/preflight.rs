//! Probing a node behind a real sshd.
use crate::{
    errors::assert_error,
    server::{RecordingWatch, TestClient, TestSshd, action, target, user, wait_for},
};
use quorate_actions::{ActionOptions, SudoOptions};
use quorate_ports::{
    DetachMethod, NodeHost, NodeKey, Preflight, Probe, ProbeRequest, SharedDir, TransportError,
    TransportErrorKind,
};
use std::{
    fs,
    path::PathBuf,
    process::Command,
    sync::Arc,
    time::{Duration, Instant},
};

fn request(thorough: bool) -> ProbeRequest {
    let programs = ["sh", "nodetool"].map(String::from).to_vec();
    let shared_dir = SharedDir { cluster: "c".into(), dir: None };
    let (preflight_id, timeout) = ("look1".into(), Duration::from_secs(30));
    ProbeRequest { preflight_id, programs, shared_dir, thorough, timeout }
}

async fn probe(client: &TestClient, thorough: bool) -> Result<Probe, TransportError> {
    client.ssh.probe(&target("127.0.0.1"), &request(thorough)).await
}

#[tokio::test(flavor = "multi_thread")]
async fn thorough_probe_confirms_processes_outlive_connection() {
    let server = TestSshd::start();
    let client = server.ssh();
    let facts = probe(&client, true).await.unwrap();
    assert_eq!(
        (facts.user, facts.survives_disconnect, facts.max_sessions),
        (user(), Some(true), Some(8))
    );
    assert_eq!(facts.directory, server.node_home().join(".quorate").display().to_string());
    assert_eq!(
        (facts.detach_method, facts.write_error, facts.missing_tools),
        (DetachMethod::Setsid, None, vec![])
    );
    assert_eq!(facts.missing_programs, ["nodetool"]);
    let skew = facts.clock_skew.unwrap();
    assert!(skew.min_ms <= 0 && skew.max_ms >= 0, "one clock: {skew:?}");
    assert!(skew.max_ms - skew.min_ms < 20_000, "{skew:?}");
    // Two connections, and the first had ended before the second.
    let log = server.log();
    assert_eq!(log.matches("Accepted publickey").count(), 2, "{log}");
    let nap = server.node_home().join(".quorate/probes/127.0.0.1,nap");
    wait_for("the end of what was left running", || !nap.exists());
    // A brief one keeps its connection.
    probe(&client, false).await.unwrap();
    assert_eq!(server.log().matches("Accepted publickey").count(), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn detects_processes_killed_with_connection() {
    let server = TestSshd::start();
    let client = server.ssh();
    let pid = server.node_home().join(".quorate/probes/127.0.0.1,nap/pid");
    // As logind does it where KillUserProcesses is set.
    let logind = std::thread::spawn(move || {
        let known = || fs::read_to_string(&pid).unwrap_or_default();
        wait_for("what is left running", || known().ends_with('\n'));
        let pid = known().split(' ').next().unwrap().to_owned();
        assert!(Command::new("kill").args(["-KILL", &pid]).status().unwrap().success());
    });
    let facts = probe(&client, true).await.unwrap();
    logind.join().unwrap();
    assert_eq!(facts.survives_disconnect, Some(false));
}

#[tokio::test(flavor = "multi_thread")]
async fn few_sessions_are_counted() {
    let server = TestSshd::start_with("MaxSessions 3");
    let client = server.ssh();
    // The shell that stays after a query must not lower the count.
    client.query(&["true"]).await.unwrap();
    let facts = probe(&client, true).await.unwrap();
    assert_eq!((facts.max_sessions, facts.survives_disconnect), (Some(3), Some(true)));
}

#[tokio::test(flavor = "multi_thread")]
async fn reports_unwritable_directory_with_reason() {
    let server = TestSshd::start();
    let client =
        server.ssh_with_action_options(|options| options.remote_dir = Some("/proc/none".into()));
    let facts = probe(&client, true).await.unwrap();
    assert!(facts.write_error.unwrap().contains("/proc/none"));
    assert_eq!((facts.survives_disconnect, facts.file_system.as_deref()), (None, Some("proc")));

    // No byte fits into any file, as on a full disk.
    let full = TestSshd::start_with(
        "ForceCommand ulimit -f 0; trap \"\" XFSZ; eval \"$SSH_ORIGINAL_COMMAND\"",
    );
    let facts = probe(&full.ssh(), false).await.unwrap();
    assert!(facts.write_error.is_some(), "{facts:?}");
}

/// A tiny file system in memory that ends with the test.
struct TinyFileSystem(PathBuf);

impl TinyFileSystem {
    fn mount(path: PathBuf) -> Option<Self> {
        fs::create_dir(&path).unwrap();
        let mut mount = Command::new("mount");
        mount.args(["-t", "tmpfs", "-o", "size=64k", "tiny"]).arg(&path);
        let mounted = mount.output().is_ok_and(|output| output.status.success());
        mounted.then(|| Self(path))
    }
}

impl Drop for TinyFileSystem {
    fn drop(&mut self) {
        // Nothing is left to do where it can't be.
        let _ = Command::new("umount").arg("-l").arg(&self.0).status();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_home_without_a_free_block_is_full() {
    let server = TestSshd::start();
    let Some(tiny) = TinyFileSystem::mount(server.path("tiny")) else {
        assert!(std::env::var_os("QUORATE_MUST_MOUNT").is_none(), "cannot mount a file system");
        eprintln!("no file system can be mounted here: a full one is not tried");
        return;
    };
    // Writes what fits.
    let _ = fs::write(tiny.0.join("filler"), vec![b'x'; 1 << 20]);
    let directory = tiny.0.display().to_string();
    let client = server.ssh_with_action_options(|options| options.remote_dir = Some(directory));
    let facts = probe(&client, false).await.unwrap();
    assert_eq!(facts.free_kib, Some(0), "{facts:?}");
    assert_eq!(facts.file_system.as_deref(), Some("tmpfs"));
    assert!(facts.write_error.is_some(), "{facts:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_with_one_home_see_each_other() {
    let server = TestSshd::start();
    let (client, request) = (server.ssh(), request(false));
    let host = "127.0.0.1".to_owned();
    let nodes =
        ["n1", "n2", "n3"].map(|key| NodeHost { key: NodeKey(key.into()), host: host.clone() });
    let [one, two, three] = &nodes;
    let (one, two, three) = tokio::join!(
        client.ssh.probe(one, &request),
        client.ssh.probe(two, &request),
        client.ssh.probe(three, &request),
    );
    let seen: usize =
        [one, two, three].iter().map(|facts| facts.as_ref().unwrap().directory_peers.len()).sum();
    // Of every two at least one.
    assert!((3..=6).contains(&seen), "{seen}");
}

#[tokio::test(flavor = "multi_thread")]
async fn missing_shell_and_sudo_denial_are_faults() {
    let server = TestSshd::start_with("ForceCommand echo this account is closed; exit 1");
    let error = probe(&server.ssh(), true).await.unwrap_err();
    assert_eq!(error.kind, TransportErrorKind::Node);
    assert!(error.message.contains("this account is closed"), "{error}");

    let server = TestSshd::start();
    let bin = server.path("bin");
    fs::create_dir(&bin).unwrap();
    fs::write(bin.join("sudo"), "#!/bin/sh\necho 'sudo: a password is required' >&2\nexit 1\n")
        .unwrap();
    assert!(Command::new("chmod").arg("755").arg(bin.join("sudo")).status().unwrap().success());
    let mut server = server;
    server.kill();
    let home = server.node_home();
    server.add_config(&format!(
        "SetEnv PATH={}:/usr/bin:/bin HOME={}",
        bin.display(),
        home.display()
    ));
    assert!(server.listen());
    let client =
        server.ssh_with_action_options(|options| options.sudo = Some(SudoOptions::default()));
    let error = probe(&client, false).await.unwrap_err();
    assert_eq!(error.kind, TransportErrorKind::Sudo, "{error:?}");
    assert!(error.hint.contains("NOPASSWD"), "{error:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn node_faults_match_expected_text() {
    let user = user();
    let known = [
        (format!("denied: {user} "), "denied: USER "),
        (format!("of {user};"), "of USER;"),
        (format!("line: {user} ALL"), "line: USER ALL"),
    ];
    let known: Vec<(&str, &str)> = known.iter().map(|(from, to)| (from.as_str(), *to)).collect();
    let full = "ForceCommand ulimit -f 0; trap \"\" XFSZ; eval \"$SSH_ORIGINAL_COMMAND\"";
    let denied = "ForceCommand echo sudo: a password is required >&2; exit 1";
    let absent = "ForceCommand PATH=/nowhere; eval \"$SSH_ORIGINAL_COMMAND\"";
    let nothing: fn(&mut ActionOptions) = |_| {};
    let sudo: fn(&mut ActionOptions) = |options| {
        options.sudo = Some(SudoOptions { user: Some("cassandra".into()), args: Vec::new() });
    };
    let read_only: fn(&mut ActionOptions) =
        |options| options.remote_dir = Some("/proc/none".into());
    for (name, more, change) in [
        ("read-only home", "", read_only),
        ("full home", full, nothing),
        ("sudo denied", denied, sudo),
        ("sudo absent", absent, sudo),
    ] {
        let server = TestSshd::start_with(more);
        let client = server.ssh_with_action_options(change);
        let error = client.act(&action(&["true"]), &RecordingWatch::default()).await.unwrap_err();
        let home = server.node_home().display().to_string();
        let mut known = known.clone();
        // The shell's own, with the number of a line.
        if name == "full home" {
            known.extend(error.message.rsplit("1,1: ").next().map(|words| (words, "WORDS")));
        }
        known.push((&home, "HOME"));
        assert_error(name, &error, &known);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn probes_hundred_nodes_concurrently() {
    let server = TestSshd::start_with("MaxStartups 300");
    // A connection for each name.
    server.configure("Host n*\nHostName 127.0.0.1\n");
    let client = Arc::new(server.ssh());
    let nodes: Vec<NodeHost> = (1..=100)
        .map(|n| NodeHost { key: NodeKey(format!("n{n}")), host: format!("n{n}") })
        .collect();
    let mut took = Vec::new();
    for round in ["a connection and `true`", "a look over it", "`true` over it", "a whole look"] {
        let started = Instant::now();
        let mut asked = tokio::task::JoinSet::new();
        for node in nodes.clone() {
            let client = client.clone();
            asked.spawn(async move {
                match round {
                    "a look over it" => client.ssh.probe(&node, &request(false)).await.map(drop),
                    "a whole look" => client.ssh.probe(&node, &request(true)).await.map(drop),
                    _ => client.query_at(&node.host, &["true"]).await.map(drop),
                }
            });
        }
        while let Some(result) = asked.join_next().await {
            result.unwrap().unwrap();
        }
        took.push(started.elapsed());
        println!("100 nodes, {round}: {:.1} s", started.elapsed().as_secs_f64());
    }
    assert!(took[1] < Duration::from_secs(60), "{took:?}");
}
