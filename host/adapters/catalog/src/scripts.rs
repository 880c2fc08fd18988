//! Finds the scripts that are commands: the files in the commands directories of quorate and of
//! cstar.
//!
//! A script runs on every node, perhaps as root. It therefore counts only if nobody but its user
//! and root could have written it.

mod directory_search;
mod error;
mod header_typos;
mod script_file;

pub use directory_search::{ScriptDirectories, ScriptListing};
pub use error::ScriptError;
pub use script_file::{Script, is_wrapped_script};
