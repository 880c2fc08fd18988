//! Runs a job. This crate reaches the world only through the traits of `quorate_ports`.
//!
//! The path of one job:
//!
//! 1. `discover` reads the cluster's topology, and `node_probes` probes the targets.
//! 2. `recovery_plan` decides what this process replays or retries.
//! 3. `drive` feeds events into the job's state machine, and executes its effects.
//! 4. `drive::node_runs` runs the component for each node that may start.
//! 5. `replay` answers host calls from the journal, and passes new ones to `host_calls`.
//! 6. `host_calls::action_runner` journals and sends each action; `action_io` handles its I/O.
//!
//! Meanwhile `observe` makes the rounds, `locate` finds nodes that moved, `journal_writer` writes
//! the records, and `notice_delivery` delivers notices.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod action_io;
mod clock_wait;
mod discover;
mod drive;
mod host_calls;
mod journal_writer;
mod locate;
mod machine_directory;
mod node_probes;
mod notice_delivery;
mod observe;
mod past_calls;
mod recovery_plan;
mod repair_progress;
mod replay;
mod stop_request;

pub use action_io::output_storage::DiscardedOutput;
pub use action_io::secret_values::SecretValues;
pub use action_io::upload_content::Uploads;
pub use discover::{DiscoverError, Discovery, cross_check, discover};
pub use drive::strategy_input::{proposal_groups, strategy_view};
pub use drive::{FenceConfig, LeaseConfig, RunnerDeps, RunnerError, drive, possible_fence_ids};
pub use host_calls::{CheckConfig, token_ranges::PrimaryRanges};
pub use journal_writer::RunnerEvent;
pub use locate::gossip_addresses::{
    GossipAddresses, LocateError, read_gossip_addresses, verify_hosts,
};
pub use locate::locator::{new_host_keys, node_facts};
pub use locate::node_identity::query_mismatch;
pub use node_probes::lease_holders::{OtherHolders, lease_holders, other_lease_holders};
pub use node_probes::mark_store::{MarkError, MarkStore};
pub use node_probes::process_sample::ProcessSample;
pub use node_probes::{PreflightOptions, nodetool_check::try_nodetool, run_preflight};
pub use notice_delivery::{Notifier, NotifierEvent, Undelivered};
pub use observe::health_check::HealthCheck;
pub use observe::node_queries::NodeQueries;
pub use observe::second_view_query::second_view;
pub use past_calls::{Divergence, PastCalls};
pub use recovery_plan::{RecoveryError, RecoveryPlan, RetryOptions};
pub use repair_progress::{RepairProgress, StageNodes};
pub use stop_request::StopRequest;
