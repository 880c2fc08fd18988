//! What is given up halfway: by those who asked for it, while the server takes its time.

use crate::server;
use quorate_ports::FaultKind;
use quorate_ssh::{Connections, SshOptions, Stay};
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
struct Slow {
    /// Clients that may still be let in.
    logins: Arc<Semaphore>,
    /// Logins that were tried.
    tried: watch::Sender<usize>,
    /// Channels that may still be opened.
    opens: Arc<Semaphore>,
    /// Channels that were asked for.
    asked: watch::Sender<usize>,
    /// Channels that the client closed.
    closed: watch::Sender<usize>,
}

impl Slow {
    /// A server that lets so many clients in and opens so many channels at once.
    async fn start(logins: usize, opens: usize) -> (Self, u16) {
        let slow = Self {
            logins: Arc::new(Semaphore::new(logins)),
            tried: watch::Sender::new(0),
            opens: Arc::new(Semaphore::new(opens)),
            asked: watch::Sender::new(0),
            closed: watch::Sender::new(0),
        };
        let handler = slow.clone();
        let port = server::start(MethodKind::Password, move || handler.clone()).await;
        (slow, port)
    }

    fn open(&self, reply: ChannelOpenHandle) {
        self.asked.send_modify(|asked| *asked += 1);
        let opens = self.opens.clone();
        tokio::spawn(async move {
            opens.acquire().await.unwrap().forget();
            reply.accept().await;
        });
    }
}

impl Handler for Slow {
    type Error = russh::Error;

    async fn auth_password(&mut self, _: &str, _: &str) -> Result<Auth, russh::Error> {
        self.tried.send_modify(|tried| *tried += 1);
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
async fn reaches(count: &watch::Sender<usize>, number: usize) {
    let mut count = count.subscribe();
    let reached = timeout(LIMIT, count.wait_for(|count| *count >= number)).await;
    reached.expect("it never happens").unwrap();
}

/// Asks for something, and gives it up when the server has heard of it.
async fn give_up<T>(asked: impl Future<Output = T>, heard: impl Future<Output = ()>) {
    tokio::select! {
        _ = asked => panic!("it was there at once"),
        () = heard => {}
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_channel_that_opens_when_nobody_waits_any_more_is_closed() {
    let (slow, port) = Slow::start(1, 0).await;
    let (connections, _home) = server::client(port);
    let connection = connections.to("127.0.0.1").await.unwrap();
    give_up(connection.exec("cat", Stay::Brief), reaches(&slow.asked, 1)).await;
    give_up(connection.forward("db1", 7, LIMIT), reaches(&slow.asked, 2)).await;
    assert!(connection.forward("db1", 7, Duration::from_millis(1)).await.is_err());
    reaches(&slow.asked, 3).await;
    slow.opens.add_permits(3);
    reaches(&slow.closed, 3).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_login_that_nobody_waits_for_any_more_goes_on_for_the_next_one() {
    let (slow, port) = Slow::start(0, 0).await;
    let (connections, _home) = server::client(port);
    for _ in 0..3 {
        give_up(connections.to("127.0.0.1"), reaches(&slow.tried, 1)).await;
    }
    slow.logins.add_permits(1);
    timeout(LIMIT, connections.to("127.0.0.1")).await.expect("it never ends").unwrap();
    assert_eq!(*slow.tried.borrow(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_login_that_nobody_waits_for_any_more_ends_with_its_client() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let home = tempfile::tempdir().unwrap();
    let config = home.path().join("config");
    std::fs::write(&config, "ConnectTimeout 600\n").unwrap();
    let mut options = SshOptions::new(home.path(), "operator");
    options.port = Some(listener.local_addr().unwrap().port());
    options.config_file = Some(config);
    let connections = Connections::new(options).unwrap();
    let (mut stream, _) = tokio::select! {
        _ = connections.to("127.0.0.1") => panic!("nobody has answered"),
        accepted = listener.accept() => accepted.unwrap(),
    };
    drop(connections);
    let ended = timeout(LIMIT, stream.read_to_end(&mut Vec::new())).await;
    ended.expect("it never ends").unwrap();
}

#[tokio::test]
async fn nobody_waits_for_a_turn_on_a_connection_that_was_given_up() {
    let (slow, port) = Slow::start(2, 0).await;
    let (connections, _home) = server::client(port);
    let connection = connections.to("127.0.0.1").await.unwrap();
    let mut waiting = JoinSet::new();
    for _ in 0..20 {
        let connection = connection.clone();
        waiting.spawn(async move { connection.exec("cat", Stay::Brief).await.err().unwrap() });
    }
    // As many as are opened at a time. The server says nothing more, and time flies.
    reaches(&slow.asked, 8).await;
    tokio::time::pause();
    let began = Instant::now();
    for fault in waiting.join_all().await {
        assert_eq!(fault.kind, FaultKind::Disconnected, "{fault:?}");
    }
    assert!(began.elapsed() < Duration::from_secs(40), "{:?}", began.elapsed());
    tokio::time::resume();
    assert!(!Arc::ptr_eq(&connection, &connections.to("127.0.0.1").await.unwrap()));
}

#[tokio::test]
async fn a_server_that_stops_opening_sessions_while_they_are_counted_is_given_up() {
    let (slow, port) = Slow::start(2, 3).await;
    let (connections, _home) = server::client(port);
    let connection = connections.to("127.0.0.1").await.unwrap();
    let counted = connection.clone();
    let counted = tokio::spawn(async move { counted.sessions().await });
    reaches(&slow.asked, 4).await;
    tokio::time::pause();
    let fault = counted.await.unwrap().unwrap_err();
    assert_eq!(fault.message, "the SSH server opened no session in 30 s");
    tokio::time::resume();
    reaches(&slow.closed, 3).await;
    assert!(!Arc::ptr_eq(&connection, &connections.to("127.0.0.1").await.unwrap()));
}
