//! The job's limits and options as they were when a run began.
use crate::clock_wait::{next_query_at, sleep_until_ms};
use quorate_ports::Clock;
use quorate_schedule::Windows;

/// The part of the job's policy and arguments that a run needs.
pub(crate) struct NodeRunConfig {
    /// `true` if the job runs observation rounds. Without them there is no health to wait for.
    pub(crate) observes: bool,
    /// `true` if the run changes the ring. Starting a node that is down may then be that change.
    pub(crate) changes_ring: bool,
    /// See [`quorate_schedule::Policy::excludes_other_changes`].
    pub(crate) excludes_other_changes: bool,
    /// See [`quorate_schedule::Policy::exempts_down_nodes`].
    pub(crate) exempts_down_nodes: bool,
    /// The longest delay between an action's admission and its sending, in milliseconds: the round
    /// that allowed it is too old afterwards.
    pub(crate) max_round_age_ms: Option<u64>,
    /// The times at which the run's first action may be sent.
    pub(crate) windows: Windows,
    /// The shortest pause between two queries of a wait, in milliseconds.
    pub(crate) round_pause_ms: u64,
    /// Queries that start no JVM may follow each other sooner.
    pub(crate) allows_quick_polls: bool,
    /// The time limit of the node's command, in milliseconds.
    pub(crate) limit: Option<u64>,
    /// The job's argument `service`, if its command has one.
    pub(crate) service: Option<String>,
    /// The journal format in which the job was created.
    pub(crate) journal_format: u32,
}

impl NodeRunConfig {
    /// Pauses between two queries of a wait, at most until its limit.
    pub(super) async fn pause(&self, clock: &dyn Clock, began: u64, limit_ms: u64) {
        let next = next_query_at(clock, began, self.round_pause_ms);
        sleep_until_ms(clock, next.min(began.saturating_add(limit_ms))).await;
    }
}
