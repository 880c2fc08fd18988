//! Scripts that are commands of quorate: the files of the commands directories, and those of cstar.
//!
//! A script runs on every node, as root perhaps. So one counts only where nobody but its user and
//! root could have written it.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod error;
mod near_misses;
mod script;
mod scripts;

pub use error::ScriptError;
pub use script::{Script, is_script};
pub use scripts::{Listed, Scripts};
