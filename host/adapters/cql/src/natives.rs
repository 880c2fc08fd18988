//! Where nodes take clients: their `rpc_address` may be another one than gossip's.
use crate::{rows::Cell, session::Session, tables::if_told};
use quorate_ports::CqlError;
use quorate_ring::{Address, HostId};
use std::{
    collections::BTreeMap,
    net::IpAddr,
    sync::{Arc, Mutex, PoisonError},
};

/// Where one node takes clients.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Native {
    /// The node's broadcast address when this was told.
    pub(crate) peer: Address,
    pub(crate) address: IpAddr,
    /// Told from 4.0 on, by a node's peers.
    pub(crate) port: Option<u16>,
}

/// What all sessions have told. Clones share it.
#[derive(Clone, Default)]
pub(crate) struct Natives(Arc<Mutex<BTreeMap<HostId, Native>>>);

impl Natives {
    pub(crate) fn of(&self, node: &HostId) -> Option<Native> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).get(node).copied()
    }

    /// Reads and remembers where the session's node and its peers take clients.
    pub(crate) async fn learn(&self, session: &Session) -> Result<Vec<(HostId, Native)>, CqlError> {
        let without_port = |[peer, id, at]: [Cell; 3]| [peer, id, at, Cell::default()];
        let columns = ["peer", "host_id", "native_address", "native_port"];
        let rows = match if_told(session.select(columns, "system.peers_v2").await)? {
            Some(rows) => rows,
            None => {
                let rows = session.select(["peer", "host_id", "rpc_address"], "system.peers");
                rows.await?.into_iter().map(without_port).collect()
            }
        };
        let own = session.local(["broadcast_address", "host_id", "rpc_address"]).await?;
        let peers: Vec<_> = rows.into_iter().filter_map(native).collect();
        let mut known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        known.extend(peers.clone());
        if let Some((id, own)) = native(without_port(own)) {
            known.entry(id).or_insert(own);
        }
        Ok(peers)
    }
}

fn native([peer, id, address, port]: [Cell; 4]) -> Option<(HostId, Native)> {
    let native = Native {
        peer: Address(peer.inet()?),
        address: address.inet().filter(|address| !address.is_unspecified()).or(peer.inet())?,
        port: port.int().and_then(|port| port.try_into().ok()),
    };
    Some((HostId::new(id.uuid()?), native))
}
