//! The loops that watch the clusters, and record what they find.
pub(crate) mod backup_stores;
pub(crate) mod clock;
pub(crate) mod coverage;
pub(crate) mod healing;
pub(crate) mod health;
pub(crate) mod label_members;
mod maintenance;
pub(crate) mod node_certificates;
pub(crate) mod placement;
pub(crate) mod sign_on;
