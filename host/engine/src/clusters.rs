//! Named clusters: adding, changing and listing them, and using one in a request.
mod command_defaults;
pub(crate) mod manage;
pub(crate) mod named_cluster;
