//! From a host's configuration to a session that is logged in.
use crate::{
    client::{ChangedKey, Client, Farewell, HandshakeError},
    config::HostConfig,
    connection::Connection,
    dial::{Dialled, dial},
    fault::{Fault, TIMED_OUT},
    handshake::{Greeting, Heard, handshake_fault, too_old},
    known_hosts::HostKeys,
    login::{Means, login},
    options::Notice,
    session::Session,
    tether::tether,
};
use quorate_ports::FaultKind;
use russh::{
    Preferred,
    client::{Config, connect_stream},
};
use std::{
    borrow::Cow,
    sync::{Arc, atomic::AtomicBool},
    time::Duration,
};
use tokio::time::timeout;

/// Silence after which the server is asked for a sign of life; three without an answer end the
/// session.
const KEEP_ALIVE: Duration = Duration::from_secs(15);

/// Connects once and logs in, through the jump host that is given.
///
/// # Errors
/// Nobody answers, the host isn't who it should be, or nothing leads in.
pub(crate) async fn connect(
    jump: Option<Arc<Connection>>,
    config: &HostConfig,
    means: &Means,
    notice: &Notice,
) -> Result<Session, Fault> {
    let Dialled { stream, place, said, peer } = dial(config, jump).await?;
    let greeting = Greeting::default();
    let (tether, stream) = tether(Box::new(Heard::new(stream, &greeting)));
    let trusts = config.trusts_loopback && peer.is_some_and(|peer| peer.is_loopback());
    let host_keys = HostKeys::new(config, trusts);
    let farewell = Farewell::default();
    let (keys, certificates) = host_keys.preferred()?;
    let algorithms = &config.algorithms;
    let mut ssh = Config::default();
    ssh.preferred = Preferred {
        key: Cow::Owned(keys),
        host_key_certificates: Cow::Owned(certificates),
        kex: Cow::Owned(algorithms.kex.clone()),
        cipher: Cow::Owned(algorithms.ciphers.clone()),
        mac: Cow::Owned(algorithms.macs.clone()),
        ..Preferred::DEFAULT
    };
    ssh.keepalive_interval = Some(KEEP_ALIVE);
    ssh.keepalive_max = 3;
    let ssh = Arc::new(ssh);
    let changed = ChangedKey::default();
    let client = Client {
        host_keys,
        notice: notice.clone(),
        changed: changed.clone(),
        farewell: farewell.clone(),
    };
    let handshake = timeout(config.connect_timeout, connect_stream(ssh, stream, client)).await;
    let fault = match handshake {
        Ok(Ok(mut handle)) => {
            login(&mut handle, config, means, &changed, &farewell).await?;
            let (config, given_up) = (config.clone(), AtomicBool::new(false));
            return Ok(Session { handle, config, farewell, given_up, _tether: tether });
        }
        Ok(Err(HandshakeError::HostKey(fault))) => return Err(fault),
        Ok(Err(HandshakeError::Ssh(error))) => handshake_fault(&place, &greeting.text(), &error),
        Err(_) => too_old(&place, &greeting.text()).unwrap_or_else(|| Fault::new(
            FaultKind::Unreachable,
            format!("{TIMED_OUT} from the SSH server at {place} within {} s", config.connect_timeout.as_secs()),
        )
        .hint("is that port sshd's? Is the host overloaded? ConnectTimeout in the ssh_config gives it longer")),
    };
    // A command's last words come when it ends.
    drop(tether);
    match said {
        None => Err(fault),
        Some(said) => Err(command_fault(fault, &said.all().await)),
    }
}

/// The fault of a connection through a `ProxyCommand`, which usually says why.
fn command_fault(fault: Fault, said: &str) -> Fault {
    if fault.kind == FaultKind::Configuration {
        return fault;
    }
    let said =
        if said.is_empty() { "it said nothing".to_owned() } else { format!("it said: {said}") };
    Fault { message: format!("{}; {said}", fault.message), ..fault }
        .hint("run the command of ProxyCommand by hand: it must connect its standard input and output to the node's sshd")
}
