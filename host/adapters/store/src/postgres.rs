//! The store on PostgreSQL, which several servers share.
//!
//! Each server still runs its jobs from files in its own home directory. The database has what a
//! successor needs of those: components, uploads, host keys and the ends of outputs.
mod append_queue;
mod change_poll;
mod copy;
mod files;
mod host_keys;
mod jobs;
mod outputs;
mod store;
#[cfg(test)]
mod tests;
mod writer;

pub use copy::copy_jobs;
pub use files::SharedFile;
pub use store::{Fence, POSTGRES_TABLES, PostgresStore};
