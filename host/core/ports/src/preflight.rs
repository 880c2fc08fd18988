//! The [`Preflight`] port: probes a node's shell before a job changes anything.
use crate::{BoxFuture, NodeHost, Probe, SharedDir, TransportError};
use std::time::Duration;

/// The checks that a probe of a node makes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProbeRequest {
    /// A random word shared by all probes of one preflight. Nodes that share a directory detect
    /// each other by it.
    pub preflight_id: String,
    /// Programs that have to be there.
    pub programs: Vec<String>,
    /// The directory in which jobs of all accounts detect each other.
    pub shared_dir: SharedDir,
    /// Also checks that a started process outlives its connection, and counts sessions. This
    /// reopens the connection, so nothing else may use it meanwhile.
    pub thorough: bool,
    /// After this long the node counts as silent.
    pub timeout: Duration,
}

/// Probes nodes.
pub trait Preflight: Send + Sync {
    /// Probes a node's shell. Leaves one small file there that names the preflight.
    fn probe<'a>(
        &'a self,
        target: &'a NodeHost,
        request: &'a ProbeRequest,
    ) -> BoxFuture<'a, Result<Probe, TransportError>>;
}
