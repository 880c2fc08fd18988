//! The steps that make a host a node, shared by all commands that start new nodes.
//!
//! [`prepare`] has the stages before the first start, which check the host, install Cassandra and
//! copy the configuration of a healthy member, the *donor*. [`Join`] starts the node, and recovers
//! from an earlier attempt. Data is only ever renamed. [`new_dc`] has these steps for a whole data
//! center; [`new_cluster`] and [`first_node`] add those that come before there is a ring.
//! [`restored`] starts a node from the files of a backup.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod config_checks;
mod config_edits;
mod config_files;
#[cfg(all(test, target_os = "linux"))]
mod config_tests;
mod dc_settings;
mod dead_schemas;
mod directories;
mod donor;
pub mod first_node;
mod first_start;
mod host_addresses;
mod host_lookup;
mod identity;
mod installation;
mod join;
mod join_history;
mod member_views;
pub mod new_cluster;
pub mod new_dc;
mod new_host;
mod preflight;
pub mod prepare;
mod provided_files;
mod rack_check;
mod restarts;
pub mod restored;
#[cfg(all(test, target_os = "linux"))]
mod script_tests;
mod scripts;
mod start_at_boot;
#[cfg(all(test, target_os = "linux"))]
mod storage_tests;
pub mod temporary_seed;
mod temporary_settings;
#[cfg(all(test, target_os = "linux"))]
mod test_hosts;
mod token_settings;
mod tokens;
mod topology_file;
mod watch;

pub use installation::{ENV_FILE, Installation, edit_file, edit_yaml};
pub use join::{Join, JoinKind, keep_out_on_retry, stays_out};
pub use join_history::JoinHistory;
pub use member_views::{has_unchecked_join, unchecked_join_refusal, was_leave_announced};
pub use prepare::join_order;
pub use scripts::BootstrapHost;

quorate_sdk::instantiate![
    Join::<Real>::open,
    Join::<Real>::open_to_clients,
    Join::<Real>::run,
    has_unchecked_join as fn(&Node<Real>, _) -> _,
    new_cluster::prepare as fn(&Node<Real>, _, _) -> _,
    new_dc::join as fn(&Node<Real>, _, _) -> _,
    new_dc::open as fn(&Node<Real>, _) -> _,
    new_dc::prepare::<Real>,
    prepare::run::<Real>,
    restored::check_settings as fn(&Node<Real>, _, _, _) -> _,
    restored::start as fn(&Node<Real>, _, _, _) -> _,
    temporary_seed::run as fn(&Node<Real>, _, _, _) -> _,
];
