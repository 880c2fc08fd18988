//! Errors of the simulation itself.

/// Failure to start or run a simulation.
#[derive(Debug, thiserror::Error)]
pub enum SimError {
    /// The spec contradicts itself.
    #[error("cannot build the simulated cluster: {0}")]
    Spec(String),
    /// No addresses for all nodes could be had.
    #[error(
        "no free loopback addresses for {nodes} nodes after {attempts} attempts; last error: {last}"
    )]
    Addresses {
        /// How many were needed.
        nodes: usize,
        /// How often it was tried, each time with other addresses and another port.
        attempts: u32,
        /// The last attempt's error.
        last: std::io::Error,
    },
    /// A file, FIFO or socket.
    #[error("the simulation {what}: {source}")]
    Io {
        /// What couldn't be done.
        what: String,
        /// Why.
        source: std::io::Error,
    },
    /// A key could not be made or written.
    #[error("the simulation cannot create an SSH key: {0}")]
    Key(String),
    /// What was waited for did not come.
    #[error("timed out after {waited_ms} ms; last events: {last}")]
    Timeout {
        /// How long.
        waited_ms: u128,
        /// What happened last.
        last: String,
    },
    /// Processes that could not be ended.
    #[error("cannot stop these processes of the simulation: {0:?}")]
    Processes(Vec<u32>),
}

impl SimError {
    pub(crate) fn io(what: &str) -> impl FnOnce(std::io::Error) -> Self {
        let what = what.to_owned();
        move |source| Self::Io { what, source }
    }
}
