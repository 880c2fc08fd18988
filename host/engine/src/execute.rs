//! Runs journalled jobs and delivers their notices. A new job comes here after `prepare` and
//! `preflight`, a continued job from `recover`.

mod backup_history;
pub(crate) mod job_cql;
pub(crate) mod notifier_setup;
pub(crate) mod notifier_tasks;
pub(crate) mod run_locked_jobs;
pub(crate) mod unrecorded_job;
