//! Step 3 of a job, after `prepare` and `preflight`: runs journalled jobs and delivers their
//! notices.

pub(crate) mod executor;
pub(crate) mod notices;
pub(crate) mod notifiers;
