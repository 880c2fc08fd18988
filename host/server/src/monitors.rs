//! The loops that watch the clusters, and record what they find.
pub(crate) mod coverage;
pub(crate) mod healing;
pub(crate) mod health;
mod maintenance;
pub(crate) mod placement;
