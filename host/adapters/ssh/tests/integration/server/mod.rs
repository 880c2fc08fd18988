//! An SSH server within a test's own process, and a client that knows nothing but its port and a
//! password.
use quorate_ports::Secret;
use quorate_ssh::{SshConnectionPool, SshOptions};
use russh::{
    MethodKind, MethodSet,
    keys::{
        PrivateKey,
        ssh_key::private::{Ed25519Keypair, KeypairData},
    },
    server::{Config, Handler, run_stream},
};
use std::{sync::Arc, time::Duration};
use tokio::net::TcpListener;

/// Listens until the test ends; each connection gets a handler of its own.
pub(crate) async fn start<H>(method: MethodKind, handler: impl Fn() -> H + Send + 'static) -> u16
where
    H: Handler<Error = russh::Error> + Send + 'static,
{
    let pair = KeypairData::Ed25519(Ed25519Keypair::from_seed(&[7; 32]));
    let mut config = Config::default();
    config.methods = MethodSet::from(&[method][..]);
    config.auth_rejection_time = Duration::ZERO;
    config.keys = vec![PrivateKey::new(pair, "").unwrap()];
    config.max_auth_attempts = usize::MAX;
    // These tests cover ML-KEM, which the simulator and older releases of OpenSSH do not offer.
    assert_eq!(config.preferred.kex[0], russh::kex::MLKEM768X25519_SHA256);
    let config = Arc::new(config);
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let (config, handler) = (config.clone(), handler());
            tokio::spawn(async move { run_stream(config, stream, handler).await?.await });
        }
    });
    port
}

/// A client, and its home directory.
pub(crate) fn client(port: u16) -> (SshConnectionPool, tempfile::TempDir) {
    let home = tempfile::tempdir().unwrap();
    let mut options = SshOptions::new(home.path(), "operator");
    options.port = Some(port);
    options.password = Some(Secret::new("the password"));
    (SshConnectionPool::new(options).unwrap(), home)
}
