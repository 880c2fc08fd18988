//! Named clusters: adding, changing and listing them, and using one in a request.
mod command_defaults;
mod creation;
mod departed_seeds;
pub(crate) mod description;
pub(crate) mod job_ring;
pub(crate) mod lifecycle;
pub(crate) mod manage;
pub(crate) mod named_cluster;
pub(crate) mod protection;
mod saved_key;
