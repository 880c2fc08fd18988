//! The nodes' CQL ports: version 4 of the native protocol, with faults. This implementation shares
//! no code with the product's client, so that a bug can't hide in both.
mod cells;
mod connection;
mod controls;
mod error_response;
mod event;
mod fault;
mod frame;
mod ports;
mod query;
mod select;
mod server;
mod session;
mod tables;
mod tls;
mod value;
mod wire;

pub use event::CqlEvent;
pub use fault::CqlPortFault;
pub(crate) use ports::CqlPorts;
pub(crate) use server::CqlServer;

/// The port that the nodes name as their own, and that a tunnel must ask for.
pub(crate) const PORT: u16 = 9042;
