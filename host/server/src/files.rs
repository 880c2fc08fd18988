//! The server's files: where they are, how they are read, and when they are removed.
pub(crate) mod blobs;
pub(crate) mod directories;
pub(crate) mod output_files;
pub(crate) mod passwords;
pub(crate) mod retention;
