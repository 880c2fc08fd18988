//! Requests about existing jobs: instructions, tunables, watching, export and cleanup.

pub(crate) mod cleanup_jobs;
pub(crate) mod export;
pub(crate) mod instruct;
pub(crate) mod tunables;
pub(crate) mod watch;
