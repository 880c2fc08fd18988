//! The port that asks a strategy's component for an order of nodes.
use crate::{BoxFuture, CommandError, LogLevel};
use quorate_contract::{
    Proposal,
    latest::{StrategyManifest, StrategyView},
};

/// The response of a strategy's component.
#[derive(Clone, Debug, PartialEq)]
pub struct StrategyResponse {
    /// The proposal. An error if the component refused, was terminated, or returned something
    /// unreadable or impossible.
    pub proposal: Result<Proposal, CommandError>,
    /// The lines that the component logged and printed.
    pub lines: Vec<(LogLevel, String)>,
}

/// A loaded strategy component. Its proposal is only a request: the guard still decides on each
/// node.
pub trait StrategyHost: Send + Sync {
    /// Returns the component's manifest. Runs no guest code.
    fn manifest(&self) -> &StrategyManifest;
    /// SHA-256 of the component's bytes, in lower-case hexadecimal.
    fn digest(&self) -> &str;
    /// Calls the component in a fresh instance, so equal views get equal responses. Does not check
    /// that the proposed nodes exist, are waiting and are named once.
    ///
    /// Dropping the future ends the guest.
    fn propose(&self, view: StrategyView) -> BoxFuture<'_, StrategyResponse>;
}
