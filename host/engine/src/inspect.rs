//! Read-only requests: `plan`, `topology`, `health` and `doctor`. No job is created.

pub(crate) mod plan;
pub(crate) mod survey;
