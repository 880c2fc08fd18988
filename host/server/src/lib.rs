//! `quorate serve`: a long-running manager of many clusters, with a REST API and a dashboard.
//!
//! The server is a client of the engine. It decides when a job runs and who may ask for it, by the
//! rules of `quorate_fleet`, and nothing else.
//!
//! 1. `http` accepts a request, and `api` turns it into records. `dashboard` draws pages, and
//!    passes their forms on to `api`.
//! 2. `state` writes the records to the journal in `store`, and applies them to the fleet.
//! 3. `runs` starts, parks and recovers the jobs that the fleet asks for.
//!
//! Meanwhile `health_monitor` probes the nodes, `coverage_monitor` checks the age of repairs and
//! backups, `healing_monitor` looks for faults to repair, and `notifications` logs events.
//!
//! Servers on one PostgreSQL database share the journal. `peers` elects the one that runs each
//! pool's clusters, and `routing` sends requests there.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod api;
mod blobs;
mod clients;
mod coverage_monitor;
mod coverage_snapshot;
mod cql_slots;
mod dashboard;
mod database_marker;
mod digest;
mod directories;
#[cfg(test)]
mod handler_tests;
mod healing_monitor;
mod health_monitor;
mod http;
mod json;
mod live;
mod membership;
mod metrics;
mod migrate;
mod notifications;
mod open_journal;
mod options;
mod output_files;
mod peers;
mod placement_monitor;
mod problem;
mod retention;
mod ring_snapshot;
mod routing;
mod runs;
mod server;
mod specs;
mod state;
mod store;
mod tokens;
mod watchers;
mod webhook;

pub use digest::{chain_hash, sha256_hex};
pub use migrate::{Migration, check_is_not_migrated, migrate};
pub use options::{CommandSource, LogSink, ServerOptions, SharedOptions, TlsFiles, WebhookFiles};
pub use server::Server;
