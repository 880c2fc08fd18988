//! The commands and strategies that operators add to this machine: installed plugins, and scripts
//! in the commands directories. A file counts only if no other user could have written it.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod file_trust;
pub mod plugins;
pub mod scripts;
