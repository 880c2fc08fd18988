//! Reads a node's settings and JVM options twice: from its files, and from its running process.
//! [`Change`] verifies in the same way that Cassandra uses what a command has written.
//!
//! That usually takes one script and one query. The journal keeps the script's output and the
//! query's rows, so both ask only for values that cannot be a password.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod change;
#[cfg(test)]
mod change_tests;
mod configuration;
mod defaults;
mod jvm_options;
mod location;
mod option_changes;
mod reverted;
mod saving;
mod saving_tables;
mod setting;
#[cfg(test)]
mod tests;
mod units;
mod verification;
mod yaml_changes;
mod yaml_copy;
mod yaml_settings;

pub use change::Change;
pub use configuration::{Configuration, Gap, Part};
pub use reverted::describe_reverted;
pub use saving::{RunningSettings, is_savable};
pub use setting::{Setting, Value};
pub use verification::Verification;
pub use yaml_settings::is_readable;
