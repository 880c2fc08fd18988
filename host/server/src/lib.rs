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
//! Meanwhile `monitors` probe the nodes, check the age of repairs and backups, and look for faults
//! to repair. `notifications` logs events and posts them.
//!
//! Servers on one PostgreSQL database share the journal. `peers` elects the one that runs each
//! pool's clusters, and sends requests there.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod alarms;
mod api;
mod audit;
mod backup;
mod clock;
mod dashboard;
mod files;
mod http;
mod json;
mod live;
mod metrics;
mod monitors;
mod notifications;
mod older_servers;
mod options;
mod peers;
mod problem;
mod requests;
mod runs;
mod self_checks;
mod server;
mod sign_on;
mod state;
mod store;
mod supervisor;

pub use backup::{
    create::{BackupManifest, BackupReport, ServerSite},
    location::BackupLocation,
    options::{BackupKey, BackupRequest, BackupSchedule},
    restore::{RestoreReport, restore_server},
};
pub use notifications::webhook_list::add_webhooks_from_file;
pub use older_servers::wait_for_older_servers;
pub use options::{CommandSource, LogSink, ServerOptions, SharedOptions, TlsFiles, WebhookFiles};
pub use server::Server;
pub use sign_on::SignOn;
pub use store::migrate::{Migration, check_is_not_migrated, migrate};
