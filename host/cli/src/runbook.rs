//! Runbooks: their file, their clusters and their table, and the state of one without a server.
//! `verbs::runbook` runs one on this machine, and `remote::runbook` on a server.
pub(crate) mod file;
pub(crate) mod groups;
pub(crate) mod local_progress;
pub(crate) mod local_record;
pub(crate) mod table;
