//! The nodes' CQL ports: version 4 of the native protocol, with faults. This implementation shares
//! no code with the product's client, so that a bug can't hide in both.
mod admin_statements;
mod body_codec;
mod column_types;
mod connection_io;
mod describe_schema;
mod error_response;
mod frame;
mod handshake_and_dispatch;
mod listener;
mod port_faults;
mod port_state;
mod pushed_events;
mod query_paging;
mod replica_check;
pub(crate) mod settings_table;
mod statement_parser;
mod table_contents;
mod table_schemas;
mod test_controls;
mod tls;
mod user_statements;

pub(crate) use listener::CqlServer;
pub use port_faults::CqlPortFault;
pub(crate) use port_state::CqlPorts;
pub use pushed_events::CqlEvent;
pub(crate) use user_statements::changed;

/// The port that the nodes name as their own, and that a tunnel must ask for.
pub(crate) const PORT: u16 = 9042;
