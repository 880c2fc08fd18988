//! Read-only requests: `plan`, `topology`, `health` and `doctor`. No job is created.

pub(crate) mod cluster_survey;
pub(crate) mod plan_preview;
pub(crate) mod port_prober;
pub(crate) mod request_check;
