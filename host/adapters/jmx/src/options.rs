//! The settings of [`JmxFirstCluster`](crate::JmxFirstCluster).
use crate::rmi::Login;
use quorate_dial::{ClientTls, Dialer};
use std::{sync::Arc, time::Duration};

/// The JMX port of a stock node.
pub const DEFAULT_PORT: u16 = 7199;

/// The way to the nodes' JMX ports, and the rules for a fallback to nodetool.
#[derive(Clone)]
pub struct JmxOptions {
    /// The dialer of tunnels.
    pub dialer: Arc<dyn Dialer>,
    /// The port of the RMI registry.
    pub port: u16,
    /// Whether the operator has named that port, and so allows a password to go there.
    pub is_port_given: bool,
    /// The role and its password, if the nodes need one.
    pub login: Option<Login>,
    /// The TLS settings; `None` for plain connections.
    pub tls: Option<ClientTls>,
    /// Whether a read fails instead of falling back to nodetool.
    pub is_required: bool,
    /// The time limit of one read.
    pub timeout: Duration,
    /// The receiver of one line for each reason why nodetool is used.
    pub on_fallback: Arc<dyn Fn(&str) + Send + Sync>,
}
