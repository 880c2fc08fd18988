//! The start of a new job, before `preflight`: reads the clusters, and decides targets, arguments
//! and policy. Changes nothing on a node or in a journal.

pub(crate) mod build_jobs;
pub(crate) mod check_policy;
pub(crate) mod cluster_changes;
pub(crate) mod cluster_discovery;
pub(crate) mod command_access;
pub(crate) mod command_arguments;
pub(crate) mod full_outage;
pub(crate) mod gate_selection;
pub(crate) mod host_variables;
pub(crate) mod launch_request;
pub(crate) mod node_filter;
mod past_durations;
pub(crate) mod policy;
pub(crate) mod ring_changes;
mod ringless_jobs;
pub(crate) mod secret_arguments;
pub(crate) mod stage_validation;
mod store_key;
mod strategy_facts;
pub(crate) mod table_arguments;
pub(crate) mod targets;
pub(crate) mod upload_arguments;
pub(crate) mod window_validation;
