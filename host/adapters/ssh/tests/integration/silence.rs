//! A network that is cut without a word to either end, and there again.

use crate::server;
use quorate_ports::FaultKind;
use quorate_ssh::Stay;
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
struct Quiet;

impl Handler for Quiet {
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

/// A way to a port. What was connected when it was cut stays so, and nothing passes any more.
async fn way(to: u16) -> (u16, Arc<Notify>) {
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
async fn a_connection_whose_network_was_cut_is_given_up_after_a_minute_and_made_anew() {
    let (port, cut) = way(server::start(MethodKind::Password, || Quiet).await).await;
    let (connections, _home) = server::client(port);
    let connection = connections.to("127.0.0.1").await.unwrap();
    let mut channel = connection.exec("sleep 1000", Stay::Long).await.unwrap();
    cut.notify_waiters();
    // Nothing else will happen, and time flies.
    tokio::time::pause();
    let began = Instant::now();
    let fault = timeout(LIMIT, channel.next()).await.expect("it is waited for").unwrap_err();
    let took = began.elapsed();
    tokio::time::resume();
    assert_eq!(fault.kind, FaultKind::Disconnected, "{fault:?}");
    assert!((Duration::from_secs(45)..=Duration::from_secs(75)).contains(&took), "{took:?}");
    // The network is there again.
    let connection = timeout(LIMIT, connections.to("127.0.0.1")).await.unwrap().unwrap();
    connection.exec("sleep 1000", Stay::Long).await.unwrap();
}
