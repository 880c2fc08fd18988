//! Read-only requests: `plan`, `topology`, `health`, `doctor` and `repairs status`. No job
//! is created.

pub(crate) mod cluster_survey;
mod dead_ring;
mod dry_run_checks;
pub(crate) mod fault_evidence;
mod job_calls;
pub(crate) mod node_survey;
pub(crate) mod plan_preview;
pub(crate) mod port_prober;
mod repair_status;
pub(crate) mod request_check;
pub(crate) mod table_reader;
