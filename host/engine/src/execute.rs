//! Step 3 of a job, after `prepare` and `preflight`: runs journalled jobs and delivers their
//! notices.

pub(crate) mod notifier_setup;
pub(crate) mod notifier_tasks;
pub(crate) mod run_locked_jobs;
