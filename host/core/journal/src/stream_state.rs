//! The journalled state of a run's streams.
use serde::{Deserialize, Serialize};

/// The state of a run's streams, as their monitor sees it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum StreamState {
    /// No stream runs, and none is expected.
    Idle,
    /// Streams run or are being prepared, so the node need not be healthy yet.
    Active,
    /// No byte was streamed for the stall time. Holds the description of the stall.
    Stalled(String),
}
