//! Allocates loopback addresses and a port for the nodes, so that concurrent simulations don't
//! collide.
use std::collections::hash_map::RandomState;
use std::hash::BuildHasher;
use std::net::{Ipv4Addr, SocketAddr};

use tokio::net::TcpListener;

use crate::SimError;
use crate::seeded_rng::SeededRng;

/// Nodes per `127.x.y.0/24`.
const NODES_PER_BLOCK: usize = 250;
const ATTEMPTS: u32 = 20;

/// A listener per node, all on one port.
pub(crate) struct BoundAddresses {
    pub(crate) listeners: Vec<TcpListener>,
    pub(crate) addresses: Vec<Ipv4Addr>,
    pub(crate) port: u16,
    /// The `127.x.y` in use.
    pub(crate) blocks: Vec<String>,
}

/// Binds addresses for `nodes` nodes: random blocks, and the port that the system assigns to the
/// first address, if it is free on all.
pub(crate) async fn bind_addresses(nodes: usize) -> Result<BoundAddresses, SimError> {
    // Keyed anew in every process and on every call.
    let mut random = SeededRng::new(RandomState::new().hash_one(std::process::id()));
    let mut last = std::io::Error::other("not tried");
    for _ in 0..ATTEMPTS {
        match try_bind(nodes, &mut random).await {
            Ok(bound) => return Ok(bound),
            Err(error) => last = error,
        }
    }
    Err(SimError::Addresses { nodes, attempts: ATTEMPTS, last })
}

async fn try_bind(nodes: usize, random: &mut SeededRng) -> std::io::Result<BoundAddresses> {
    let count = nodes.div_ceil(NODES_PER_BLOCK);
    if count > 250 {
        return Err(std::io::Error::other("too many nodes for one 127.x.0.0/16"));
    }
    // 127.0 belongs to everybody else.
    let x = 1 + random.below(254) as u8;
    let first_y = random.below(255 - count as u64) as u8;
    let address = |node: usize| {
        Ipv4Addr::new(
            127,
            x,
            first_y + (node / NODES_PER_BLOCK) as u8,
            1 + (node % NODES_PER_BLOCK) as u8,
        )
    };
    let addresses: Vec<Ipv4Addr> = (0..nodes).map(address).collect();
    let (listeners, port) = listen(&addresses).await?;
    let blocks = (0..count).map(|block| format!("127.{x}.{}", first_y as usize + block)).collect();
    Ok(BoundAddresses { listeners, addresses, port, blocks })
}

/// One more listener on each of the addresses, and the port that these listeners share.
pub(crate) async fn bind_another_port(
    addresses: &[Ipv4Addr],
) -> Result<(Vec<TcpListener>, u16), SimError> {
    let mut last = std::io::Error::other("not tried");
    for _ in 0..ATTEMPTS {
        match listen(addresses).await {
            Ok(found) => return Ok(found),
            Err(error) => last = error,
        }
    }
    Err(SimError::Addresses { nodes: addresses.len(), attempts: ATTEMPTS, last })
}

async fn listen(addresses: &[Ipv4Addr]) -> std::io::Result<(Vec<TcpListener>, u16)> {
    let mut listeners: Vec<TcpListener> = Vec::with_capacity(addresses.len());
    let mut port = 0;
    for address in addresses {
        let listener = TcpListener::bind(SocketAddr::from((*address, port))).await?;
        port = listener.local_addr()?.port();
        listeners.push(listener);
    }
    Ok((listeners, port))
}
