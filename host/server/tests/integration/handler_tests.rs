//! Tests of the API and the dashboard, over loopback against a server in the test's process.
//!
//! The servers use PostgreSQL if `QUORATE_TEST_POSTGRES` names one, and otherwise SQLite.
mod access;
mod bad_requests;
mod client;
mod conventions;
mod forms;
mod jobs;
mod limits;
mod local_files;
mod logins;
mod pages;
mod permissions;
mod scopes;
mod test_server;
