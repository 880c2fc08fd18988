use crate::server::{RecordingWatch, TestSshd, action, target, user, wait_for};
use quorate_actions::ActionOptions;
use quorate_ports::{ActionEnd, Exit, Transport, TransportErrorKind};
use quorate_ssh::SshOptions;
use std::{
    io::{Read, Write},
    net::TcpListener,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    thread,
    time::{Duration, Instant},
};
use tokio::net::TcpStream;

#[tokio::test(flavor = "multi_thread")]
async fn many_queries_share_one_connection() {
    // Eight channels at most, however many want one.
    let server = TestSshd::start_with("MaxSessions 8");
    let client = Arc::new(server.ssh());
    let queries: Vec<_> = (0..40)
        .map(|n: usize| {
            let client = client.clone();
            tokio::spawn(
                async move { client.query(&["echo", &n.to_string()]).await.unwrap().stdout },
            )
        })
        .collect();
    for (n, query) in queries.into_iter().enumerate() {
        assert_eq!(query.await.unwrap(), format!("{n}\n").into_bytes());
    }
    assert_eq!(server.log().matches("Accepted publickey").count(), 1, "{}", server.log());
}

#[tokio::test(flavor = "multi_thread")]
async fn long_actions_leave_room_for_queries() {
    let server = TestSshd::start();
    let client = Arc::new(server.ssh());
    let actions: Vec<_> = (1..=12)
        .map(|seq| {
            let client = client.clone();
            tokio::spawn(async move {
                let mut action =
                    action(&["sh", "-c", "while [ ! -f $HOME/go ]; do sleep 0.05; done"]);
                action.id.seq = seq;
                client.act(&action, &crate::server::RecordingWatch::default()).await.unwrap()
            })
        })
        .collect();
    wait_for("six actions", || {
        std::fs::read_dir(server.node_home().join(".quorate/actions/j1"))
            .is_ok_and(|all| all.count() >= 6)
    });
    assert_eq!(client.query(&["echo", "quick"]).await.unwrap().stdout, b"quick\n");
    std::fs::write(server.node_home().join("go"), "").unwrap();
    for action in actions {
        assert_eq!(action.await.unwrap(), quorate_ports::ActionEnd::Exited(Exit::Code(0)));
    }
}

/// A shell that waits for the next action has a place among the long channels.
#[tokio::test(flavor = "multi_thread")]
async fn queued_action_does_not_wait_for_idle_shell() {
    let server = TestSshd::start();
    let client = Arc::new(server.ssh());
    let numbered = |seq: u32| {
        let text = "echo >$HOME/began.$0; while [ ! -f $HOME/go.$0 ]; do sleep 0.05; done";
        let mut action = action(&["sh", "-c", text, &seq.to_string()]);
        action.id.seq = seq;
        action
    };
    let start = |seq: u32| {
        let (client, action) = (client.clone(), numbered(seq));
        tokio::spawn(async move { client.act(&action, &RecordingWatch::default()).await.unwrap() })
    };
    let path = |name: &str, seq: u32| server.node_home().join(format!("{name}.{seq}"));
    let go = |seq: u32| std::fs::write(path("go", seq), "").unwrap();
    let mut first: Vec<_> = (1..=6).map(start).collect();
    wait_for("six actions", || (1..=6).all(|seq| path("began", seq).exists()));
    let others: Vec<_> = (7..=10).map(start).collect();
    let mut shortest = Duration::MAX;
    for seq in 1..=4 {
        go(seq);
        assert_eq!(first.remove(0).await.unwrap(), ActionEnd::Exited(Exit::Code(0)));
        client.ssh.remove_action(&target("127.0.0.1"), &numbered(seq).id).await.unwrap();
        let started = Instant::now();
        wait_for("the next", || {
            (7..=10).filter(|other| path("began", *other).exists()).count() as u32 == seq
        });
        shortest = shortest.min(started.elapsed());
    }
    // An idle shell stays for two seconds.
    assert!(shortest < Duration::from_millis(1500), "{shortest:?}");
    (5..=10).for_each(go);
    for action in first.into_iter().chain(others) {
        assert_eq!(action.await.unwrap(), ActionEnd::Exited(Exit::Code(0)));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn single_session_server_is_retried_until_free() {
    let server = TestSshd::start_with("MaxSessions 1");
    let client = server.ssh();
    let mut action = action(&["true"]);
    for seq in 1..=2 {
        action.id.seq = seq;
        client.act(&action, &RecordingWatch::default()).await.unwrap();
        client.ssh.remove_action(&target("127.0.0.1"), &action.id).await.unwrap();
        assert_eq!(client.query(&["echo", "x"]).await.unwrap().stdout, b"x\n");
    }
}

async fn shell_of_query(client: &crate::server::TestClient) -> String {
    String::from_utf8(client.query(&["sh", "-c", "echo $PPID"]).await.unwrap().stdout).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn steady_queries_yield_the_only_session_to_an_action() {
    let server = TestSshd::start_with("MaxSessions 1");
    let client = server.ssh();
    assert_eq!(shell_of_query(&client).await, shell_of_query(&client).await);
    let queries = async {
        loop {
            tokio::time::sleep(Duration::from_secs(1)).await;
            shell_of_query(&client).await;
        }
    };
    let (action, watch) = (action(&["true"]), RecordingWatch::default());
    tokio::select! {
        () = queries => {}
        end = client.act(&action, &watch) => assert!(end.is_ok(), "{end:?}"),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn released_connection_recalls_its_idle_channels() {
    let server = TestSshd::start();
    let client = server.ssh();
    let recall = client.ssh.connection("127.0.0.1").await.unwrap().idle_channel_recall().unwrap();
    shell_of_query(&client).await;
    client.ssh.release_connection(&target("127.0.0.1"));
    tokio::time::timeout(Duration::ZERO, recall).await.expect("the connection is still held");
}

#[tokio::test(flavor = "multi_thread")]
async fn refused_port_fails_after_few_tries() {
    let mut server = TestSshd::start();
    server.kill();
    let started = Instant::now();
    let error = server.ssh().query(&["true"]).await.unwrap_err();
    assert_eq!(error.kind, TransportErrorKind::Unreachable);
    assert!(
        error.message.contains(&format!("127.0.0.1:{}", server.port))
            && error.hint.contains("sshd"),
        "{error:?}"
    );
    assert!(started.elapsed() < Duration::from_secs(5), "{:?}", started.elapsed());

    let watch = crate::server::RecordingWatch::default();
    let error = server.ssh().act(&action(&["true"]), &watch).await.unwrap_err();
    assert_eq!(error.kind, TransportErrorKind::Unreachable);
    let error = server.ssh().query_at("no-such-host.invalid", &["true"]).await.unwrap_err();
    assert_eq!(
        (error.kind, error.host.as_str()),
        (TransportErrorKind::Unreachable, "no-such-host.invalid")
    );
}

/// Accepts connections of its own and hands those from number `from` on to the server.
async fn dropping_proxy(
    server: &TestSshd,
    from: usize,
) -> (u16, Arc<AtomicUsize>, tokio::task::JoinHandle<()>) {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (port, behind, count) =
        (listener.local_addr().unwrap().port(), server.port, Arc::new(AtomicUsize::new(0)));
    let counted = count.clone();
    let task = tokio::spawn(async move {
        loop {
            let (mut stream, _) = listener.accept().await.unwrap();
            if counted.fetch_add(1, Ordering::SeqCst) + 1 < from {
                continue;
            }
            tokio::spawn(async move {
                let mut to = TcpStream::connect(("127.0.0.1", behind)).await.unwrap();
                let _ = tokio::io::copy_bidirectional(&mut stream, &mut to).await;
            });
        }
    });
    (port, count, task)
}

#[tokio::test(flavor = "multi_thread")]
async fn dropped_handshake_is_retried() {
    let server = TestSshd::start();
    let (port, count, task) = dropping_proxy(&server, 4).await;
    let client = server.ssh_with(|options| options.port = Some(port));
    assert_eq!(client.query(&["true"]).await.unwrap().exit, Exit::Code(0));
    assert_eq!(count.load(Ordering::SeqCst), 4);
    task.abort();
}

#[tokio::test(flavor = "multi_thread")]
async fn logins_between_drops_keep_a_connection_trying() {
    let server = TestSshd::start();
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let hosts = format!("Host busy\n Port {port}\nHost *\n Port {}\n", server.port);
    server.configure(&format!("{hosts} HostName 127.0.0.1\n"));
    let client = server.ssh_with(|options| options.port = None);
    let proxy = async {
        // Without the other login, six drops are the limit.
        for drops in 1..=7 {
            drop(listener.accept().await.unwrap());
            if drops == 3 {
                client.query_at("idle", &["true"]).await.unwrap();
            }
        }
        let (mut stream, _) = listener.accept().await.unwrap();
        let mut to = TcpStream::connect(("127.0.0.1", server.port)).await.unwrap();
        tokio::io::copy_bidirectional(&mut stream, &mut to).await
    };
    tokio::select! {
        busy = client.query_at("busy", &["true"]) => assert_eq!(busy.unwrap().exit, Exit::Code(0)),
        ended = proxy => panic!("the connection ended early: {ended:?}"),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn reports_server_that_always_drops() {
    let server = TestSshd::start();
    let (port, _, task) = dropping_proxy(&server, usize::MAX).await;
    let error =
        server.ssh_with(|options| options.port = Some(port)).query(&["true"]).await.unwrap_err();
    assert_eq!(error.kind, TransportErrorKind::Disconnected);
    assert!(error.message.contains("handshake") && error.hint.contains("MaxStartups"), "{error:?}");
    task.abort();
}

#[tokio::test(flavor = "multi_thread")]
async fn stalled_handshake_times_out_without_leaking() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    let server = thread::spawn(move || {
        // Two tries are made.
        for _ in 0..2 {
            let (mut stream, _) = listener.accept().unwrap();
            stream.write_all(b"SSH-2.0-Stuck\r\n").unwrap();
            // Ends only when the client's task does.
            stream.read_to_end(&mut Vec::new()).ok();
        }
    });
    let home = tempfile::tempdir().unwrap();
    let config = home.path().join("config");
    std::fs::write(&config, "ConnectTimeout 1\n").unwrap();
    let mut options = SshOptions::new(home.path(), user());
    options.port = Some(port);
    options.config_file = Some(config);
    let ssh = quorate_actions::SshTransport::new(options, ActionOptions::default()).unwrap();
    let client = crate::server::TestClient { ssh, notices: Arc::default() };
    let error = client.query(&["true"]).await.unwrap_err();
    assert_eq!(error.kind, TransportErrorKind::Unreachable);
    assert!(error.message.contains("within 1 s"), "{error}");
    wait_for("the end of the connections", || server.is_finished());
}

#[tokio::test(flavor = "multi_thread")]
async fn no_connection_outlives_the_transport() {
    let server = TestSshd::start();
    let client = server.ssh();
    client.query(&["true"]).await.unwrap();
    assert!(!server.sessions().is_empty());
    drop(client);
    wait_for("the end of the sessions", || server.sessions().is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn released_connection_ends_and_is_made_again() {
    let server = TestSshd::start();
    let client = server.ssh();
    client.query(&["true"]).await.unwrap();
    client.ssh.release_connection(&target("127.0.0.1"));
    wait_for("the end of the sessions", || server.sessions().is_empty());
    assert_eq!(client.query(&["echo", "x"]).await.unwrap().stdout, b"x\n");
}

#[tokio::test(flavor = "multi_thread")]
async fn dead_idle_connection_is_replaced() {
    let server = TestSshd::start();
    let client = server.ssh();
    for _ in 0..3 {
        client.query(&["true"]).await.unwrap();
        server.kill_sessions();
    }
    let watch = crate::server::RecordingWatch::default();
    client.act(&action(&["echo", "x"]), &watch).await.unwrap();
    assert_eq!(watch.text(), "x\n");
}

#[tokio::test(flavor = "multi_thread")]
async fn alias_resolves_name_port_user_and_key() {
    let server = TestSshd::start();
    let key = server.client_home().join("other key");
    crate::server::keygen(&key, &["ed25519"]);
    server.authorize_nobody();
    server.authorize(&key.with_extension("pub"));
    server.configure(&format!(
        "Host db1\n  HostName 127.0.0.1\n  Port {}\n  User {}\n  IdentityFile \"~/other key\"\nHost far\n  KnownHostsCommand x\n",
        server.port,
        user()
    ));
    let client = server.ssh_with(|options| {
        options.port = None;
        options.local_user = "somebody-else".into();
    });
    assert_eq!(client.query_at("db1", &["true"]).await.unwrap().exit, Exit::Code(0));
    let error = client.query_at("far", &["true"]).await.unwrap_err();
    assert_eq!(error.kind, TransportErrorKind::Configuration);
    assert!(error.message.contains("config:7: knownhostscommand"), "{error}");
}
