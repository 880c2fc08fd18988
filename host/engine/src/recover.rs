//! `continue`: rebuilds a job from its journal, finds its nodes again, and passes it to `execute`.

pub(crate) mod continue_job;
pub(crate) mod pending_instructions;
pub(crate) mod pending_records;
pub(crate) mod refresh_addresses;
