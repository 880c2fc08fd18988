//! Command channels and tunnels over a connection. The commands are plain shell, with nothing of
//! quorate's in them.

use crate::server;
use bytes::Bytes;
use quorate_ports::{Exit, TransportErrorKind};
use quorate_ssh::{ChannelLifetime, ChannelOutput, ExecChannel, TunnelError};
use russh::{
    ChannelId, ChannelOpenFailure, MethodKind,
    server::{Auth, ChannelOpenHandle, Handler, Msg, Session},
};
use std::{
    collections::HashMap,
    io::Write,
    process::{Command, Stdio},
    time::Duration,
};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// Runs each command in `sh` once its whole input has arrived. Echoes what is sent to port 7 of any
/// host, and refuses other ports.
#[derive(Default)]
struct ShellServer {
    commands: HashMap<ChannelId, (Vec<u8>, Vec<u8>)>,
}

impl Handler for ShellServer {
    type Error = russh::Error;

    async fn auth_password(&mut self, _: &str, password: &str) -> Result<Auth, russh::Error> {
        Ok(if password == "the password" { Auth::Accept } else { Auth::reject() })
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
        command: &[u8],
        session: &mut Session,
    ) -> Result<(), russh::Error> {
        if command == b"forbidden" {
            return session.channel_failure(channel);
        }
        self.commands.insert(channel, (command.to_vec(), Vec::new()));
        session.channel_success(channel)
    }

    async fn data(
        &mut self,
        channel: ChannelId,
        data: &[u8],
        _: &mut Session,
    ) -> Result<(), russh::Error> {
        if let Some((_, input)) = self.commands.get_mut(&channel) {
            input.extend_from_slice(data);
        }
        Ok(())
    }

    async fn channel_eof(
        &mut self,
        channel: ChannelId,
        session: &mut Session,
    ) -> Result<(), russh::Error> {
        let Some((command, input)) = self.commands.remove(&channel) else { return Ok(()) };
        let mut sh = Command::new("sh")
            .args(["-c", std::str::from_utf8(&command).unwrap()])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()?;
        sh.stdin.take().unwrap().write_all(&input)?;
        let output = sh.wait_with_output()?;
        session.data(channel, output.stdout)?;
        session.extended_data(channel, 1, output.stderr)?;
        session.exit_status_request(channel, output.status.code().unwrap().cast_unsigned())?;
        session.close(channel)
    }

    async fn channel_open_direct_tcpip(
        &mut self,
        channel: russh::Channel<Msg>,
        _: &str,
        port: u32,
        _: &str,
        _: u32,
        reply: ChannelOpenHandle,
        _: &mut Session,
    ) -> Result<(), russh::Error> {
        if port != 7 {
            let failed =
                |reason: &str| ChannelOpenFailure::Other { code: 2, reason: reason.into() };
            let failure = match port {
                8 => failed("Connection refused"),
                9 => failed("No route to host"),
                10 => ChannelOpenFailure::AdministrativelyProhibited,
                _ => return Err(russh::Error::Disconnect),
            };
            reply.reject(failure).await;
            return Ok(());
        }
        reply.accept().await;
        tokio::spawn(async move {
            let (mut reader, mut writer) = tokio::io::split(channel.into_stream());
            tokio::io::copy(&mut reader, &mut writer).await
        });
        Ok(())
    }
}

/// Everything that a command prints, and its end.
async fn read_to_end(mut channel: ExecChannel) -> (Vec<u8>, Vec<u8>, Option<Exit>) {
    let (mut out, mut err, mut exit) = (Vec::new(), Vec::new(), None);
    loop {
        match channel.next().await.unwrap() {
            ChannelOutput::Stdout(bytes) => out.extend_from_slice(&bytes),
            ChannelOutput::Stderr(bytes) => err.extend_from_slice(&bytes),
            ChannelOutput::Exit(how) => exit = Some(how),
            ChannelOutput::Closed => return (out, err, exit),
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn command_gets_input_and_returns_output() {
    let port = server::start(MethodKind::Password, ShellServer::default).await;
    let (connections, _home) = server::client(port);
    let connection = connections.get("127.0.0.1").await.unwrap();
    let command = "tr a-z A-Z; echo to nobody >&2; exit 3";
    let mut channel = connection.exec(command, ChannelLifetime::Brief).await.unwrap();
    channel.write(Bytes::from_static(b"one "));
    channel.write(Bytes::from_static(b"two"));
    channel.close_input();
    channel.flush().await.unwrap();
    assert!(!channel.is_sending());
    assert_eq!(channel.bytes_sent(), 7);
    let expected = (b"ONE TWO".to_vec(), b"to nobody\n".to_vec(), Some(Exit::Code(3)));
    assert_eq!(read_to_end(channel).await, expected);

    // Nobody has to wait for what is sent: it goes on while output is awaited. More than a
    // channel's window takes.
    let long = Bytes::from(vec![b'x'; 5 << 20]);
    let mut channel = connection.exec("wc -c", ChannelLifetime::Long).await.unwrap();
    channel.write(long);
    channel.close_input();
    let (out, _, exit) = read_to_end(channel).await;
    assert_eq!(String::from_utf8(out).unwrap().trim(), (5 << 20).to_string());
    assert_eq!(exit, Some(Exit::Code(0)));
}

#[tokio::test(flavor = "multi_thread")]
async fn long_channels_leave_room_for_brief_ones() {
    let port = server::start(MethodKind::Password, ShellServer::default).await;
    let (connections, _home) = server::client(port);
    let connection = connections.get("127.0.0.1").await.unwrap();
    let mut staying = Vec::new();
    for _ in 0..6 {
        staying.push(connection.exec("cat", ChannelLifetime::Long).await.unwrap());
    }
    let moment = Duration::from_millis(200);
    let seventh = tokio::time::timeout(moment, connection.exec("cat", ChannelLifetime::Long)).await;
    assert!(seventh.is_err(), "a seventh that stays");
    let mut brief = connection.exec("echo quick", ChannelLifetime::Brief).await.unwrap();
    brief.close_input();
    assert_eq!(read_to_end(brief).await.0, b"quick\n");
    drop(staying.pop());
    connection.exec("cat", ChannelLifetime::Long).await.unwrap();
    assert!(std::sync::Arc::ptr_eq(&connection, &connections.get("127.0.0.1").await.unwrap()));
}

#[tokio::test(flavor = "multi_thread")]
async fn refused_exec_error_names_the_user() {
    let port = server::start(MethodKind::Password, ShellServer::default).await;
    let (connections, _home) = server::client(port);
    let connection = connections.get("ann@127.0.0.1").await.unwrap();
    let mut channel = connection.exec("forbidden", ChannelLifetime::Brief).await.unwrap();
    let fault = channel.next().await.unwrap_err();
    assert_eq!(fault.kind, TransportErrorKind::Node);
    assert_eq!(fault.message, "the SSH server refuses to run commands for ann");
}

#[tokio::test(flavor = "multi_thread")]
async fn forwards_stream_to_another_host() {
    let port = server::start(MethodKind::Password, ShellServer::default).await;
    let (connections, _home) = server::client(port);
    let connection = connections.get("127.0.0.1").await.unwrap();
    let within = Duration::from_secs(20);
    let mut stream = connection.forward("db1", 7, within).await.unwrap();
    stream.write_all(b"hello").await.unwrap();
    let mut back = [0; 5];
    stream.read_exact(&mut back).await.unwrap();
    assert_eq!(&back, b"hello");
    let fault = connection.forward("db1", 8, within).await.err().unwrap();
    assert_eq!(fault.kind, TransportErrorKind::Unreachable);
    assert!(fault.message.contains("can't connect to db1:8: Connection refused"), "{fault:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn failed_tunnel_reports_its_cause() {
    let port = server::start(MethodKind::Password, ShellServer::default).await;
    let (connections, _home) = server::client(port);
    let connection = connections.get("127.0.0.1").await.unwrap();
    let failure =
        async |port| connection.tunnel("db1", port, Duration::from_secs(20)).await.err().unwrap();
    assert!(matches!(failure(8).await, TunnelError::Refused));
    assert!(matches!(failure(9).await, TunnelError::Failed(why) if why == "No route to host"));
    assert!(matches!(failure(10).await, TunnelError::Prohibited(_)));
    assert!(matches!(failure(11).await, TunnelError::Disconnected(_)));
}
