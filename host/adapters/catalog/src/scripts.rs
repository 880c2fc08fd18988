//! Finds the scripts that are commands: the files in the commands directories of quorate and of
//! cstar.
//!
//! A script runs on every node, perhaps as root. It therefore counts only if nobody but its user
//! and root could have written it.

mod directories;
mod error;
mod near_misses;
mod script;

pub use directories::{ScriptDirectories, ScriptListing};
pub use error::ScriptError;
pub use script::{Script, is_wrapped_script};
