//! Tests of the API and the dashboard, over loopback against a server in the test's process.
//!
//! The servers use PostgreSQL if `QUORATE_TEST_POSTGRES` names one, and otherwise SQLite.
mod access;
mod alarms;
mod audit;
mod bad_requests;
mod client;
mod clock;
mod cluster_pages;
mod command_forms;
mod conventions;
mod forms;
mod identity_provider;
mod jobs;
mod label_schedules;
mod limits;
mod local_files;
mod logins;
mod pages;
mod people;
mod permissions;
mod proxies;
mod released_cli;
mod scopes;
mod server_backup;
mod sign_on;
mod sign_on_setup;
mod templates;
mod test_clock;
mod test_server;
mod waivers;
