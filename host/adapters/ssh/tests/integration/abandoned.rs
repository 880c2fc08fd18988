//! Requests that the caller cancels while the server is slow.

use crate::server;
use quorate_ports::TransportErrorKind;
use quorate_ssh::{ChannelLifetime, SshConnectionPool, SshOptions};
use russh::{
    ChannelId, MethodKind,
    server::{Auth, ChannelOpenHandle, Handler, Msg, Session},
};
use std::{future::Future, sync::Arc, time::Duration};
use tokio::{
    io::AsyncReadExt,
    net::TcpListener,
    sync::{Semaphore, watch},
    task::JoinSet,
    time::{Instant, timeout},
};

/// Longer than anything here takes that works.
const LIMIT: Duration = Duration::from_secs(30);

/// Lets a client in, and opens a channel, for a command or to any host, when it is allowed to.
#[derive(Clone)]
struct SlowServer {
    /// Clients that may still be let in.
    logins: Arc<Semaphore>,
    /// Logins that were tried.
    login_attempts: watch::Sender<usize>,
    /// Channels that may still be opened.
    opens: Arc<Semaphore>,
    /// Channels that were asked for.
    channel_requests: watch::Sender<usize>,
    /// Channels that the client closed.
    closed: watch::Sender<usize>,
}

impl SlowServer {
    /// A server that lets so many clients in and opens so many channels at once.
    async fn start(logins: usize, opens: usize) -> (Self, u16) {
        let slow = Self {
            logins: Arc::new(Semaphore::new(logins)),
            login_attempts: watch::Sender::new(0),
            opens: Arc::new(Semaphore::new(opens)),
            channel_requests: watch::Sender::new(0),
            closed: watch::Sender::new(0),
        };
        let handler = slow.clone();
        let port = server::start(MethodKind::Password, move || handler.clone()).await;
        (slow, port)
    }

    fn open(&self, reply: ChannelOpenHandle) {
        self.channel_requests.send_modify(|asked| *asked += 1);
        let opens = self.opens.clone();
        tokio::spawn(async move {
            opens.acquire().await.unwrap().forget();
            reply.accept().await;
        });
    }
}

impl Handler for SlowServer {
    type Error = russh::Error;

    async fn auth_password(&mut self, _: &str, _: &str) -> Result<Auth, russh::Error> {
        self.login_attempts.send_modify(|tried| *tried += 1);
        self.logins.acquire().await.unwrap().forget();
        Ok(Auth::Accept)
    }

    async fn channel_open_session(
        &mut self,
        _: russh::Channel<Msg>,
        reply: ChannelOpenHandle,
        _: &mut Session,
    ) -> Result<(), russh::Error> {
        self.open(reply);
        Ok(())
    }

    async fn channel_open_direct_tcpip(
        &mut self,
        _: russh::Channel<Msg>,
        _: &str,
        _: u32,
        _: &str,
        _: u32,
        reply: ChannelOpenHandle,
        _: &mut Session,
    ) -> Result<(), russh::Error> {
        self.open(reply);
        Ok(())
    }

    async fn channel_close(&mut self, _: ChannelId, _: &mut Session) -> Result<(), russh::Error> {
        self.closed.send_modify(|closed| *closed += 1);
        Ok(())
    }
}

/// Waits until there were so many.
async fn wait_for_count(count: &watch::Sender<usize>, number: usize) {
    let mut count = count.subscribe();
    let reached = timeout(LIMIT, count.wait_for(|count| *count >= number)).await;
    reached.expect("it never happens").unwrap();
}

/// Starts a request, and cancels it once the server has received it.
async fn cancel_when<T>(asked: impl Future<Output = T>, heard: impl Future<Output = ()>) {
    tokio::select! {
        _ = asked => panic!("it was there at once"),
        () = heard => {}
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn channel_opened_after_cancellation_is_closed() {
    let (slow, port) = SlowServer::start(1, 0).await;
    let (connections, _home) = server::client(port);
    let connection = connections.get("127.0.0.1").await.unwrap();
    cancel_when(
        connection.exec("cat", ChannelLifetime::Brief),
        wait_for_count(&slow.channel_requests, 1),
    )
    .await;
    cancel_when(connection.forward("db1", 7, LIMIT), wait_for_count(&slow.channel_requests, 2))
        .await;
    assert!(connection.forward("db1", 7, Duration::from_millis(1)).await.is_err());
    wait_for_count(&slow.channel_requests, 3).await;
    slow.opens.add_permits(3);
    wait_for_count(&slow.closed, 3).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn cancelled_login_continues_for_next_caller() {
    let (slow, port) = SlowServer::start(0, 0).await;
    let (connections, _home) = server::client(port);
    for _ in 0..3 {
        cancel_when(connections.get("127.0.0.1"), wait_for_count(&slow.login_attempts, 1)).await;
    }
    slow.logins.add_permits(1);
    timeout(LIMIT, connections.get("127.0.0.1")).await.expect("it never ends").unwrap();
    assert_eq!(*slow.login_attempts.borrow(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn cancelled_login_ends_with_the_pool() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let home = tempfile::tempdir().unwrap();
    let config = home.path().join("config");
    std::fs::write(&config, "ConnectTimeout 600\n").unwrap();
    let mut options = SshOptions::new(home.path(), "operator");
    options.port = Some(listener.local_addr().unwrap().port());
    options.config_file = Some(config);
    let connections = SshConnectionPool::new(options).unwrap();
    let (mut stream, _) = tokio::select! {
        _ = connections.get("127.0.0.1") => panic!("nobody has answered"),
        accepted = listener.accept() => accepted.unwrap(),
    };
    drop(connections);
    let ended = timeout(LIMIT, stream.read_to_end(&mut Vec::new())).await;
    ended.expect("it never ends").unwrap();
}

#[tokio::test]
async fn unresponsive_connection_fails_all_waiters() {
    let (slow, port) = SlowServer::start(2, 0).await;
    let (connections, _home) = server::client(port);
    let connection = connections.get("127.0.0.1").await.unwrap();
    let mut waiting = JoinSet::new();
    for _ in 0..20 {
        let connection = connection.clone();
        waiting.spawn(async move {
            connection.exec("cat", ChannelLifetime::Brief).await.err().unwrap()
        });
    }
    // As many as are opened at a time. The server says nothing more, and time flies.
    wait_for_count(&slow.channel_requests, 8).await;
    tokio::time::pause();
    let began = Instant::now();
    for fault in waiting.join_all().await {
        assert_eq!(fault.kind, TransportErrorKind::Disconnected, "{fault:?}");
    }
    assert!(began.elapsed() < Duration::from_secs(40), "{:?}", began.elapsed());
    tokio::time::resume();
    assert!(!Arc::ptr_eq(&connection, &connections.get("127.0.0.1").await.unwrap()));
}

#[tokio::test]
async fn session_count_gives_up_on_stalled_server() {
    let (slow, port) = SlowServer::start(2, 3).await;
    let (connections, _home) = server::client(port);
    let connection = connections.get("127.0.0.1").await.unwrap();
    let counted = connection.clone();
    let counted = tokio::spawn(async move { counted.count_max_sessions().await });
    wait_for_count(&slow.channel_requests, 4).await;
    tokio::time::pause();
    let fault = counted.await.unwrap().unwrap_err();
    assert_eq!(fault.message, "the SSH server did not open a session within 30 s");
    tokio::time::resume();
    wait_for_count(&slow.closed, 3).await;
    assert!(!Arc::ptr_eq(&connection, &connections.get("127.0.0.1").await.unwrap()));
}
