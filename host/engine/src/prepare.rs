//! Step 1 of a new job: reads the clusters, and decides targets, arguments and policy. Changes
//! nothing on a node or in a journal.

pub(crate) mod arguments;
pub(crate) mod build_jobs;
pub(crate) mod clusters;
pub(crate) mod gates;
pub(crate) mod host_variables;
pub(crate) mod policy;
pub(crate) mod stages;
pub(crate) mod targets;
pub(crate) mod uploads;
pub(crate) mod windows;
