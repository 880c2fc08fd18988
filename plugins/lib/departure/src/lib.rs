//! The steps that take a live node out of the ring, shared by `shrink`, `remove-dc` and `move-dc`.
//!
//! A command that uses them has the arguments `wipe`, `keep-seeds`, `service` and `conf-dir`, and
//! the programs `service` and `systemctl`. `remove-node` and `assassinate` share only
//! [`dead_cleanup`], which needs none of those.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod announcement;
pub mod dead_cleanup;
mod leave;
mod receivers;
mod skip_marker;
mod stages;
mod stop;
#[cfg(test)]
mod tests;
#[cfg(test)]
mod transfer_tests;
mod transfers;
mod wipe;

pub use announcement::check_announcement;
pub use receivers::{check_receiver, check_retry, clean_receiver};
pub use stages::{
    check_arguments, check_leaver, check_transfers, leave, leave_closed, leave_with_cql, stop,
    stop_stage, wipe_flag,
};

quorate_sdk::instantiate![
    check_leaver as fn(&Node<Real>, _, _, _) -> _,
    dead_cleanup::clean as fn(&Node<Real>, _) -> _,
    leave_closed as fn(&Node<Real>, _, _) -> _,
    stop as fn(&Node<Real>, _, _, _) -> _,
];
