//! `continue`: rebuilds a job from its journal, finds its nodes again, and passes it to `execute`.

pub(crate) mod continue_job;
pub(crate) mod instructions;
pub(crate) mod moved_nodes;
pub(crate) mod pending_records;
