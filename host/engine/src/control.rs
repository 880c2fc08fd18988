//! Requests about existing jobs: instructions, tunables, watching, export and cleanup.

pub(crate) mod cleanup_jobs;
pub(crate) mod export_import;
pub(crate) mod find_job;
mod instructed_view;
mod protected_limit;
pub(crate) mod send_instruction;
pub(crate) mod set_tunables;
mod unused_machines;
pub(crate) mod watch;
