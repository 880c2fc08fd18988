//! Pushed events (`native_protocol_v4.spec`, section 4.2.6).
use crate::error::sanitize;
use quorate_ports::PushedEvent;
use quorate_ring::HostId;
use scylla_cql::frame::types::{read_inet, read_string};
use std::net::IpAddr;

/// An event that may matter to a job. Nodes are named by the addresses that clients use.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ServerEvent {
    Down(IpAddr),
    New(IpAddr),
    Changed(String),
}

impl ServerEvent {
    /// Decodes an event. Returns `None` if it cannot delay a job (`UP`, a change of a table) or is
    /// of an unknown kind. `scylla-cql`'s own reader rejects `MOVED_NODE`.
    pub(crate) fn decode(mut body: &[u8]) -> Option<Self> {
        let rest = &mut body;
        let kind = (read_string(rest).ok()?, read_string(rest).ok()?);
        let address = |rest: &mut &[u8]| read_inet(rest).ok().map(|socket| socket.ip());
        Some(match kind {
            ("STATUS_CHANGE", "DOWN") => Self::Down(address(rest)?),
            ("TOPOLOGY_CHANGE", "NEW_NODE") => Self::New(address(rest)?),
            ("TOPOLOGY_CHANGE", _) => Self::Changed(format!("{} left or moved", address(rest)?)),
            ("SCHEMA_CHANGE", _) if read_string(rest).ok()? == "KEYSPACE" => {
                Self::Changed(format!("keyspace {} changed", sanitize(read_string(rest).ok()?)))
            }
            _ => return None,
        })
    }

    /// Translates the event's address into one of the `known` nodes. Returns `None` if a known node
    /// is announced as new.
    pub(crate) fn resolve(self, known: &[(IpAddr, HostId)]) -> Option<PushedEvent> {
        let at = |address: IpAddr| -> Vec<&HostId> {
            known.iter().filter(|(at, _)| *at == address).map(|(_, id)| id).collect()
        };
        Some(match self {
            Self::Down(address) => match at(address)[..] {
                [only] => PushedEvent::Down(only.clone()),
                _ => PushedEvent::Changed(format!("{address} is down")),
            },
            Self::New(address) if !at(address).is_empty() => return None,
            Self::New(address) => PushedEvent::Changed(format!("{address} joined")),
            Self::Changed(what) => PushedEvent::Changed(what),
        })
    }
}
