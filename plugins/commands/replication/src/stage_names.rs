//! The names of the stages that several files need.

pub(crate) const NODES: &str = "nodes";
pub(crate) const KEYSPACE: &str = "keyspace";
pub(crate) const PERMISSION: &str = "permission";
/// The name of the first step, before which the job asks for consent.
pub(crate) const FIRST_REPAIR: &str = "repair";
/// All stages, since none makes a node unavailable. `raise` also covers `raise-2`.
pub(crate) const LIGHTER_STAGES: [&str; 11] = [
    NODES,
    KEYSPACE,
    PERMISSION,
    FIRST_REPAIR,
    "cleanup-before",
    "convert",
    "repair-converted",
    "raise",
    "lower",
    "cleanup",
    "verify",
];
