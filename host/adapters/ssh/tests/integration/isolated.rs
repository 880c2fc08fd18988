//! The options of a server, which has its own directory in place of `~/.ssh`.

use crate::server;
use quorate_ports::TransportErrorKind;
use quorate_ssh::{SshConnectionPool, SshOptions};
use russh::{MethodKind, server::Handler};
use std::fs;

/// Refuses every login.
struct RefusingServer;

impl Handler for RefusingServer {
    type Error = russh::Error;
}

#[tokio::test(flavor = "multi_thread")]
async fn files_and_hints_are_those_of_the_directory() {
    let port = server::start(MethodKind::PublicKey, || RefusingServer).await;
    let directory = tempfile::tempdir().unwrap();
    let file = |name: &str| directory.path().join(name);
    fs::write(file("config"), "Include more\n").unwrap();
    let included = format!("HostName 127.0.0.1\nPort {port}\nStrictHostKeyChecking yes\n");
    fs::write(file("more"), included).unwrap();
    let options = SshOptions::isolated(directory.path()).unwrap();
    assert_eq!((&options.agent_socket, &options.system_config), (&None, &None));
    let connections = SshConnectionPool::new(options).unwrap();
    assert_eq!(connections.host_name("n1").unwrap(), "127.0.0.1");

    let fault = connections.get("n1").await.err().unwrap();
    assert_eq!(fault.kind, TransportErrorKind::HostKey, "{fault:?}");
    let (advice, line) = fault.hint.split_once(" on the quorate server: ").unwrap();
    assert!(advice.ends_with(file("known_hosts").to_str().unwrap()), "{advice}");

    fs::write(file("known_hosts"), format!("{line}\n")).unwrap();
    let fault = connections.get("n1").await.err().unwrap();
    assert_eq!(fault.kind, TransportErrorKind::Authentication, "{fault:?}");
    assert!(fault.hint.contains(file("id_ed25519").to_str().unwrap()), "{fault:?}");
    assert!(!fault.hint.contains("ssh-add"), "{fault:?}");
}
