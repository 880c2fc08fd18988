//! The machines of a cluster: its provider, their host keys, and those that no ring uses.
pub(crate) mod deleted_cluster;
mod half_created;
pub(crate) mod inventory;
pub(crate) mod leftover_machines;
mod leftovers;
mod pinning_provider;
mod provider_setup;
pub(crate) mod ring_membership;

pub(crate) use provider_setup::{
    check_provider, open_provider, prepare_provider, provider_in, use_pinned_keys,
};
