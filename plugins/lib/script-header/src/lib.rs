//! Scripts with a head of `# C*` lines, as cstar has them: what the head says, and the room for a
//! script in a component that runs it.
//!
//! ```text
//! #!/bin/sh
//! # C* strategy: all
//! # C* description: Clear snapshots older than so many days
//! # C* argument: {"option": "--days", "name": "DAYS", "description": "Days", "default": "7"}
//! ```
//!
//! Whatever cstar 0.9.0 reads and runs means the same here. Where it passes a mistake over, or
//! breaks off with a stack trace, there is an error with the line.
#![no_std]
#![cfg_attr(test, allow(clippy::unwrap_used))]

extern crate alloc;

mod argument;
mod head;
mod help;
mod lines;
mod room;
mod variable;

pub use head::{DRY_RUN_STAGE, Head, KEYS, needs_one_of, needs_stable_ring};
pub use lines::{Problem, directive_lines};
pub use room::{Room, TEXT_BYTES, script_of, wrap};
pub use variable::Variable;
