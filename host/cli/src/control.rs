//! Operator control of running jobs: instructions, signals and detaching.

pub(crate) mod detach;
pub(crate) mod instruction_thread;
pub(crate) mod job_access;
pub(crate) mod job_handle;
pub(crate) mod signals;
