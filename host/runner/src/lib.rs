//! Runs a job. This crate reaches the world only through the traits of `quorate_ports`.
//!
//! The path of one job:
//!
//! 1. `discover` reads the cluster's topology, and `preflight` probes the targets.
//! 2. `recovery` decides what this process replays or retries.
//! 3. `drive` is the main loop: events go into the job's state machine, and effects come out.
//! 4. `drive::node_runs` runs the component for each node that may start.
//! 5. `replay` answers the component's host calls from the journal, and passes new ones to
//!    `host_calls`.
//! 6. `host_calls::actions` journals and sends each action; `action_io` handles its input and
//!    output.
//!
//! Meanwhile `observe` makes the rounds, `locate` finds nodes that moved, `journal` writes the
//! records, and `notifier` delivers notices.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod action_io;
mod clock_wait;
mod discover;
mod drive;
mod host_calls;
mod journal;
mod locate;
mod notifier;
mod observe;
mod preflight;
mod recovery;
mod replay;
mod stop;

pub use action_io::uploads::Uploads;
pub use discover::{DiscoverError, Discovery, cross_check, discover};
pub use drive::strategy::{proposal_groups, strategy_view};
pub use drive::{FenceConfig, LeaseConfig, RunnerDeps, RunnerError, drive};
pub use host_calls::token_ranges::PrimaryRanges;
pub use journal::RunnerEvent;
pub use locate::locator::node_facts;
pub use locate::moved_nodes::{GossipAddresses, LocateError, read_gossip_addresses, verify_hosts};
pub use notifier::{Notifier, NotifierEvent, Undelivered};
pub use observe::health::HealthCheck;
pub use observe::node_queries::NodeQueries;
pub use observe::second_view::second_view;
pub use preflight::lease_holders::{lease_holders, other_lease_holders};
pub use preflight::{PreflightOptions, run_preflight};
pub use recovery::{RecoveryError, RecoveryPlan, RetryOptions};
pub use stop::StopRequest;
