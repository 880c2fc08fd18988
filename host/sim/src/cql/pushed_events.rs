//! Events that a node pushes to its subscribers.
use std::net::Ipv4Addr;

use super::PORT;
use super::body_codec::BodyWriter;
use crate::node_properties::SimMember;

const STATUS: &str = "STATUS_CHANGE";
const TOPOLOGY: &str = "TOPOLOGY_CHANGE";
const SCHEMA: &str = "SCHEMA_CHANGE";

/// What a client can register for.
pub(super) const TOPICS: [&str; 3] = [STATUS, TOPOLOGY, SCHEMA];

/// An event of the native protocol.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CqlEvent {
    /// `STATUS_CHANGE UP` of this node.
    Up(usize),
    /// `STATUS_CHANGE DOWN` of this node.
    Down(usize),
    /// `TOPOLOGY_CHANGE NEW_NODE` with this address.
    NewNode(Ipv4Addr),
    /// `TOPOLOGY_CHANGE REMOVED_NODE` with this address.
    RemovedNode(Ipv4Addr),
    /// `SCHEMA_CHANGE UPDATED KEYSPACE` with this name.
    KeyspaceChanged(String),
}

impl CqlEvent {
    pub(super) const fn topic(&self) -> &'static str {
        match self {
            Self::Up(_) | Self::Down(_) => STATUS,
            Self::NewNode(_) | Self::RemovedNode(_) => TOPOLOGY,
            Self::KeyspaceChanged(_) => SCHEMA,
        }
    }

    pub(super) fn body(&self, members: &[SimMember]) -> Vec<u8> {
        let mut out = BodyWriter::default();
        out.string(self.topic());
        let (change, address) = match self {
            Self::Up(node) => ("UP", members[*node].address),
            Self::Down(node) => ("DOWN", members[*node].address),
            Self::NewNode(address) => ("NEW_NODE", *address),
            Self::RemovedNode(address) => ("REMOVED_NODE", *address),
            Self::KeyspaceChanged(name) => {
                return out.string("UPDATED").string("KEYSPACE").string(name).finish();
            }
        };
        out.string(change).raw(&[4]).raw(&address.octets()).int(i32::from(PORT)).finish()
    }
}
