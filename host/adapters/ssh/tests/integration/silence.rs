//! A network that is cut without notice to either end, and then restored.

use crate::server;
use quorate_ports::TransportErrorKind;
use quorate_ssh::ChannelLifetime;
use russh::{
    ChannelId, MethodKind,
    server::{Auth, ChannelOpenHandle, Handler, Msg, Session},
};
use std::{future::pending, sync::Arc, time::Duration};
use tokio::{
    io::copy_bidirectional,
    net::{TcpListener, TcpStream},
    sync::Notify,
    time::{Instant, timeout},
};

/// Longer than anything here takes that works.
const LIMIT: Duration = Duration::from_secs(600);

/// Lets everybody in, and runs commands that print nothing and never end.
struct SilentServer;

impl Handler for SilentServer {
    type Error = russh::Error;

    async fn auth_password(&mut self, _: &str, _: &str) -> Result<Auth, russh::Error> {
        Ok(Auth::Accept)
    }

    async fn channel_open_session(
        &mut self,
        _: russh::Channel<Msg>,
        reply: ChannelOpenHandle,
        _: &mut Session,
    ) -> Result<(), russh::Error> {
        reply.accept().await;
        Ok(())
    }

    async fn exec_request(
        &mut self,
        channel: ChannelId,
        _: &[u8],
        session: &mut Session,
    ) -> Result<(), russh::Error> {
        session.channel_success(channel)
    }
}

/// Starts a proxy to a port. After a cut, existing connections stay open but pass no data.
async fn cuttable_proxy(to: u16) -> (u16, Arc<Notify>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let cut = Arc::new(Notify::new());
    let cuts = cut.clone();
    tokio::spawn(async move {
        while let Ok((mut near, _)) = listener.accept().await {
            let cut = cuts.clone();
            tokio::spawn(async move {
                let mut far = TcpStream::connect(("127.0.0.1", to)).await.unwrap();
                tokio::select! {
                    _ = copy_bidirectional(&mut near, &mut far) => {}
                    () = cut.notified() => pending().await,
                }
            });
        }
    });
    (port, cut)
}

#[tokio::test]
async fn silent_connection_times_out_and_reconnects() {
    let (port, cut) =
        cuttable_proxy(server::start(MethodKind::Password, || SilentServer).await).await;
    let (connections, _home) = server::client(port);
    let connection = connections.get("127.0.0.1").await.unwrap();
    let mut channel = connection.exec("sleep 1000", ChannelLifetime::Long).await.unwrap();
    cut.notify_waiters();
    // Nothing else will happen, and time flies.
    tokio::time::pause();
    let began = Instant::now();
    let fault = timeout(LIMIT, channel.next()).await.expect("it is waited for").unwrap_err();
    let took = began.elapsed();
    tokio::time::resume();
    assert_eq!(fault.kind, TransportErrorKind::Disconnected, "{fault:?}");
    assert!((Duration::from_secs(45)..=Duration::from_secs(75)).contains(&took), "{took:?}");
    // The network is there again.
    let connection = timeout(LIMIT, connections.get("127.0.0.1")).await.unwrap().unwrap();
    connection.exec("sleep 1000", ChannelLifetime::Long).await.unwrap();
}
