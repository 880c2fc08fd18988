//! What operators add to this machine: installed plugins, scripts in the commands directories,
//! named clusters and servers. A file counts only if no other user could have written it.
#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod clusters;
mod error;
mod file_trust;
pub mod plugins;
pub mod scripts;
pub mod servers;
mod toml_file;
mod trusted_io;

pub use error::CatalogError;
pub use toml_file::decode_toml;
