//! Evaluates a health check by instant queries to Prometheus, or to a server with its API.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod client;
mod verdict;

pub use client::Prometheus;
pub use verdict::QuerySubject;
