//! Those who are told of a job without watching it: command lines that run on this machine, and
//! web addresses.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod command;
mod web;

pub use command::CommandLine;
pub use web::Web;
