//! The cost of an action: round trips, measured through a delaying proxy, and processes, counted by
//! their pids.
use crate::server::{RecordingWatch, TestClient, TestSshd, action, target};
use quorate_ports::{Action, ActionEnd, Exit, Transport};
use std::time::{Duration, Instant};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{
        TcpListener, TcpStream,
        tcp::{OwnedReadHalf, OwnedWriteHalf},
    },
    sync::mpsc,
};

/// From one end to the other.
const ONE_WAY_DELAY: Duration = Duration::from_millis(60);

/// Passes bytes on as they came, each so long after it was sent.
async fn delay(mut from: OwnedReadHalf, mut to: OwnedWriteHalf) {
    let (sent, mut arrives) = mpsc::unbounded_channel::<(Instant, Vec<u8>)>();
    tokio::spawn(async move {
        let mut buffer = vec![0; 64 << 10];
        while let Ok(length @ 1..) = from.read(&mut buffer).await {
            if sent.send((Instant::now() + ONE_WAY_DELAY, buffer[..length].to_vec())).is_err() {
                return;
            }
        }
    });
    while let Some((at, bytes)) = arrives.recv().await {
        tokio::time::sleep_until(at.into()).await;
        if to.write_all(&bytes).await.is_err() {
            return;
        }
    }
}

/// A port behind which the server is far away.
async fn delaying_proxy(server: u16) -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            let server = TcpStream::connect(("127.0.0.1", server)).await.unwrap();
            client.set_nodelay(true).unwrap();
            server.set_nodelay(true).unwrap();
            let (from_client, to_client) = client.into_split();
            let (from_server, to_server) = server.into_split();
            tokio::spawn(delay(from_client, to_server));
            tokio::spawn(delay(from_server, to_client));
        }
    });
    port
}

async fn run(client: &TestClient, action: &Action) {
    let end = client.act(action, &RecordingWatch::default()).await.unwrap();
    assert_eq!(end, ActionEnd::Exited(Exit::Code(0)));
}

async fn forget(client: &TestClient, action: &Action) {
    client.ssh.remove_action(&target("127.0.0.1"), &action.id).await.unwrap();
}

/// Round trips of an action on an open connection; where each is forgotten, behind another one.
async fn round_trips(forgotten: bool) -> f64 {
    let server = TestSshd::start();
    let port = delaying_proxy(server.port).await;
    let client = server.ssh_with(|options| options.port = Some(port));
    client.query(&["true"]).await.unwrap();
    let mut action = action(&["true"]);
    let mut best = f64::MAX;
    // Whatever else the machine does makes it longer.
    for seq in 1..=8 {
        action.id.seq = seq;
        let started = Instant::now();
        run(&client, &action).await;
        best = best.min(started.elapsed().as_secs_f64());
        if forgotten {
            forget(&client, &action).await;
        }
    }
    let trips = best / (2.0 * ONE_WAY_DELAY.as_secs_f64());
    println!("{trips:.2} round trips");
    trips
}

#[tokio::test(flavor = "multi_thread")]
async fn action_takes_three_round_trips() {
    let trips = round_trips(false).await;
    assert!(trips < 4.0, "{trips:.2} round trips");
}

#[tokio::test(flavor = "multi_thread")]
async fn action_on_reused_shell_takes_two_round_trips() {
    let trips = round_trips(true).await;
    assert!(trips < 3.0, "{trips:.2} round trips");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_short_action_takes_six_processes() {
    let Some(server) = TestSshd::start_in_pid_namespace() else { return };
    let client = server.ssh();
    let newest = async || {
        let answer = client.query(&["sh", "-c", "echo $$"]).await.unwrap();
        String::from_utf8(answer.stdout).unwrap().trim().parse::<u32>().unwrap()
    };
    // What asking takes by itself.
    newest().await;
    let own = newest().await;
    let own = newest().await - own;
    let mut action = action(&["true"]);
    let (mut first, mut fewest, mut removal) = (0, u32::MAX, u32::MAX);
    for seq in 1..=5 {
        action.id.seq = seq;
        let before = newest().await;
        run(&client, &action).await;
        let after = newest().await;
        forget(&client, &action).await;
        fewest = fewest.min(after - before - own);
        if seq == 1 {
            first = fewest;
        }
        removal = removal.min(newest().await - after - own);
    }
    println!(
        "{fewest} processes, and {removal} for the removal of its files; the first took {first}"
    );
    assert!(fewest <= 6, "{fewest} processes");
}
