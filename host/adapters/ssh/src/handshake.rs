//! Why a handshake failed, in words and with its cure.
use crate::{
    config::OLD,
    fault::{Fault, local_fault, one_line},
    tether::Stream,
};
use quorate_ports::FaultKind;
use russh::{AlgorithmKind, cipher, kex, mac};
use std::{
    io,
    pin::Pin,
    sync::{Arc, Mutex, PoisonError},
    task::{Context, Poll, ready},
};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// A server's first words, shared by the stream and by who tells of its end.
#[derive(Clone, Debug, Default)]
pub(crate) struct Greeting(Arc<Mutex<Vec<u8>>>);

impl Greeting {
    /// Kept of it: RFC 4253 allows 255 bytes.
    const MOST: usize = 255;

    /// Its first line; empty where nothing was said.
    pub(crate) fn text(&self) -> String {
        let bytes = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let line = bytes.split(|byte| *byte == b'\n').next().unwrap_or_default();
        one_line(&String::from_utf8_lossy(line))
    }

    fn hear(&self, bytes: &[u8]) {
        let mut heard = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let room = Self::MOST.saturating_sub(heard.len());
        heard.extend_from_slice(&bytes[..bytes.len().min(room)]);
    }
}

/// A stream whose first bytes are kept.
pub(crate) struct Heard {
    stream: Box<dyn Stream>,
    greeting: Option<Greeting>,
}

impl Heard {
    /// Keeps what comes first.
    pub(crate) fn new(stream: Box<dyn Stream>, greeting: &Greeting) -> Self {
        Self { stream, greeting: Some(greeting.clone()) }
    }
}

impl AsyncRead for Heard {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buf.filled().len();
        ready!(Pin::new(&mut self.stream).poll_read(cx, buf))?;
        if let Some(greeting) = &self.greeting {
            let arrived = &buf.filled()[before..];
            greeting.hear(arrived);
            // What follows the greeting may be long, and is nothing to tell.
            if arrived.contains(&b'\n') {
                self.greeting = None;
            }
        }
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Heard {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, buf)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

/// The fault of a handshake with the server at a place, which greeted like this.
pub(crate) fn handshake_fault(place: &str, greeting: &str, error: &russh::Error) -> Fault {
    if let Some(fault) = too_old(place, greeting) {
        return fault;
    }
    match error {
        russh::Error::NoCommonAlgo { kind, ours, theirs } => {
            nothing_in_common(place, greeting, kind, ours, theirs)
        }
        russh::Error::IO(error) if local_fault(error).is_some() => {
            local_fault(error).unwrap_or_else(|| unreachable!("just looked at"))
        }
        error => {
            // sshd says in plain text why it drops a connection; what else answers isn't sshd.
            let said = match greeting.is_empty() || greeting.starts_with("SSH-") {
                true => String::new(),
                false => format!("; it said: {greeting}"),
            };
            Fault::new(
                FaultKind::Disconnected,
                format!("the connection to {place} ended in the handshake: {}{said}", ending(error)),
            )
            .hint("sshd's MaxStartups, PerSourcePenalties or a firewall may drop connections; lower --ssh-handshakes")
        }
    }
}

/// The fault of a server that speaks version 1 of the protocol only (1.99 speaks both).
pub(crate) fn too_old(place: &str, greeting: &str) -> Option<Fault> {
    let version = greeting.strip_prefix("SSH-1.").filter(|rest| !rest.starts_with("99"))?;
    Some(
        Fault::new(
            FaultKind::Configuration,
            format!("the SSH server at {place} is too old: it speaks protocol 1.{version}, and 2.0 is needed"),
        )
        .hint("OpenSSH doesn't speak it any more either: update the server"),
    )
}

fn nothing_in_common(
    place: &str,
    greeting: &str,
    kind: &AlgorithmKind,
    ours: &[String],
    theirs: &[String],
) -> Fault {
    let (what, keyword) = match kind {
        AlgorithmKind::Kex => ("key exchange", "KexAlgorithms"),
        AlgorithmKind::Key => ("host key", "HostKeyAlgorithms"),
        AlgorithmKind::Cipher => ("cipher", "Ciphers"),
        AlgorithmKind::Mac => ("MAC", "MACs"),
        AlgorithmKind::Compression => ("compression", "Compression"),
    };
    // What marks extensions is no algorithm.
    let marks = |name: &&String| name.starts_with("kex-strict-") || name.starts_with("ext-info-");
    let listed = |names: &[String]| {
        names.iter().filter(|name| !marks(name)).cloned().collect::<Vec<_>>().join(", ")
    };
    let server = match greeting {
        "" => format!("the SSH server at {place}"),
        greeting => format!("the SSH server at {place} ({greeting})"),
    };
    let message = format!(
        "no {what} algorithm in common with {server}: it offers {}; quorate offers {}",
        listed(theirs),
        listed(ours)
    );
    let old = theirs.iter().filter(|name| !marks(name)).all(|name| OLD.contains(&name.as_str()));
    let update = match old {
        true => {
            "what it offers is too old to be safe, and OpenSSH has switched it off as well: update the server"
        }
        false => "update the server, or let it offer one of these",
    };
    let age = |name: &&String| OLD.iter().position(|old| *old == name.as_str());
    let hint = match theirs.iter().filter(|name| is_had(kind, name)).min_by_key(age) {
        Some(name) => {
            format!(
                "{update}; until then `{keyword} +{name}` in a block of the ssh_config for this host alone lets it in"
            )
        }
        None if matches!(kind, AlgorithmKind::Key) => {
            format!("{update}, or give it a newer key: ssh-keygen -A there")
        }
        None => update.to_owned(),
    };
    Fault::new(FaultKind::Configuration, message).hint(hint)
}

/// Whether an algorithm can be had by naming it.
fn is_had(kind: &AlgorithmKind, name: &str) -> bool {
    match kind {
        AlgorithmKind::Kex => kex::Name::try_from(name)
            .is_ok_and(|kex| kex != kex::NONE && kex::ALL_KEX_ALGORITHMS.contains(&&kex)),
        AlgorithmKind::Cipher => cipher::Name::try_from(name)
            .is_ok_and(|cipher| cipher != cipher::NONE && cipher != cipher::CLEAR),
        AlgorithmKind::Mac => mac::Name::try_from(name).is_ok_and(|mac| mac != mac::NONE),
        AlgorithmKind::Key => crate::config::host_keys().iter().any(|known| known.as_str() == name),
        AlgorithmKind::Compression => false,
    }
}

/// In words. Whether the other end's leaving shows in what is read or in what is written is chance,
/// and the same to a person.
fn ending(error: &russh::Error) -> String {
    let left = match error {
        russh::Error::Disconnect | russh::Error::HUP => true,
        russh::Error::IO(error) => matches!(
            error.kind(),
            io::ErrorKind::BrokenPipe
                | io::ErrorKind::ConnectionReset
                | io::ErrorKind::ConnectionAborted
                | io::ErrorKind::UnexpectedEof
        ),
        _ => false,
    };
    match left {
        true => "the other end closed it".to_owned(),
        false => one_line(&error.to_string()),
    }
}
