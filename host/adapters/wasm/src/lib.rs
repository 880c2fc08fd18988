//! Runs the components of commands and strategies with wasmtime.
//!
//! Every request of a component becomes a call of [`HostCalls`](quorate_ports::HostCalls); this
//! crate decides nothing and does no other I/O for it. A component gets no files, no network and no
//! environment. Its time and randomness are repeatable. Only the interfaces that it imports are
//! linked.
//!
//! - [`WasmEngine`] loads components: it compiles them once, caches the compiled form, and asks for
//!   the manifest.
//! - [`WasmCommand`] is a loaded command. Every run has its own instance, which ends with the run
//!   or when its future is dropped.
//! - [`WasmStrategy`] is the same for a strategy, which is linked to `log` only.
//! - [`Permissions`] say which programs, variables and nodetool words a command may use.
//! - [`GuestLimits`] end a guest that uses too much. They trap, so the guest cannot react to them.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod cache;
mod capability;
mod command;
mod compile;
mod digest;
mod engine;
mod guest_error;
mod guest_state;
mod inspect;
mod instance_size;
mod limits;
mod linked;
mod log;
mod manifest;
mod permissions;
mod random;
mod strategy;
mod ticker;
mod v0_1;
mod wasi;
mod wasi_imports;
mod wasmtime_config;

pub use cache::CacheUse;
pub use capability::Capability;
pub use command::WasmCommand;
pub use compile::{CompilerProcess, compile_stdin};
pub use engine::{WasmEngine, WasmEngineError, WasmEngineOptions};
pub use inspect::{ComponentInfo, inspect};
pub use limits::GuestLimits;
pub use permissions::{Permissions, program_of};
pub use strategy::WasmStrategy;
