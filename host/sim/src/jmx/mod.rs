//! Each node's JMX server, reached through tunnels of its SSH server. It answers reads from the
//! state that nodetool shows. It shares no code with quorate's client, and has no TLS.
mod bean_server;
mod call_decoder;
mod connection;
mod java_classes;
mod java_value;
mod listener;
mod metric_beans;
mod object_names;
mod operations;
mod port_state;
mod reply_encoder;
mod setters;
mod storage_service;
mod stream_manager;
mod test_controls;

pub(crate) use listener::JmxServer;
pub use port_state::JmxFault;
pub(crate) use port_state::{JmxPort, REGISTRY_PORT};
