//! The operator's own health checks: which apply to a job, and their evaluation.
mod check_command;
mod command_words;
pub(crate) mod evaluation;
pub(crate) mod selection;
