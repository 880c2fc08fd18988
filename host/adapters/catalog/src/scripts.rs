//! Scripts that are commands of quorate: the files of the commands directories, and those of cstar.
//!
//! A script runs on every node, as root perhaps. So one counts only where nobody but its user and
//! root could have written it.

mod directories;
mod error;
mod near_misses;
mod script;

pub use directories::{Listed, Scripts};
pub use error::ScriptError;
pub use script::{Script, is_script};
