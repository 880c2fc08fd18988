//! Runs the components of commands and strategies.
//!
//! The room for wasmtime, and for nothing else that does I/O: what a component asks for becomes a
//! call of [`HostCalls`](quorate_ports::HostCalls), and nothing is decided here. A component gets
//! no files, no network, no environment, and a time and a chance that repeat; what it imports is
//! all that is linked.
//!
//! - [`Engine`] loads components: compiles them once, keeps the compiled form, asks for the
//!   manifest.
//! - [`Command`] is a loaded one. Every run has an instance of its own, which is gone at the run's
//!   end or when its future is dropped.
//! - [`Strategy`] is the same for a strategy: it is linked to `log` and nothing else.
//! - [`Permissions`] say which programs, variables and nodetool words a command may use.
//! - [`Limits`] end a guest that takes too much. They trap: the guest can't see one coming.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod cache;
mod capability;
mod command;
mod compile;
mod digest;
mod ended;
mod engine;
mod inspect;
mod instance_size;
mod limits;
mod linked;
mod log;
mod manifest;
mod permissions;
mod random;
mod settings;
mod state;
mod strategy;
mod ticker;
mod v0_1;
mod wasi;
mod wasi_imports;

pub use cache::CacheUse;
pub use capability::Capability;
pub use command::Command;
pub use compile::{Compiler, compile};
pub use engine::{Engine, EngineError, EngineOptions};
pub use inspect::{Inspected, inspect};
pub use limits::Limits;
pub use permissions::{Permissions, program_of};
pub use strategy::Strategy;
