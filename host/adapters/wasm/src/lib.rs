//! Runs the components of commands and strategies with wasmtime.
//!
//! Every request of a component becomes a call of [`HostCalls`](quorate_ports::HostCalls); this
//! crate decides nothing and does no other I/O for it. A component gets no files, no network and no
//! environment. Its time and randomness are repeatable. Only the interfaces that it imports are
//! linked.
//!
//! - [`WasmEngine`] loads components: it compiles them once, caches the compiled form on disk and
//!   in memory, and asks for the manifest.
//! - [`WasmCommand`] is a loaded command. Every run has its own instance, which ends with the run
//!   or when its future is dropped.
//! - [`WasmStrategy`] is the same for a strategy, which is linked to `log` only.
//! - [`Permissions`] say which programs, variables and nodetool words a command may use.
//! - [`GuestLimits`] end a guest that uses too much. They trap, so the guest cannot react to them.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod action_permissions;
mod blocks;
mod call_relay;
mod command_host;
mod compile_cache;
mod compiler_process;
mod component_bytes;
mod component_info;
mod digest;
mod engine;
mod epoch_ticker;
mod failure_extra;
mod guest_error;
mod guest_limits;
mod guest_log;
mod guest_state;
mod import_capabilities;
mod instance_memory;
mod linked_component;
mod manifest_help;
mod manifest_parser;
mod manifest_roles;
mod memory_cache;
mod own_dry_run;
mod result_notes;
mod seeded_rng;
mod strategy_host;
mod v0_1;
mod wasi_linker;
mod wasi_stubs;
mod wasmtime_config;

pub use action_permissions::{Permissions, program_of};
pub use command_host::WasmCommand;
pub use compile_cache::CacheUse;
pub use compiler_process::{CompilerProcess, compile_stdin};
pub use component_bytes::ComponentBytes;
pub use component_info::{ComponentInfo, check_is_webassembly, inspect};
pub use engine::{WasmEngine, WasmEngineError, WasmEngineOptions};
pub use guest_limits::GuestLimits;
pub use import_capabilities::Capability;
pub use own_dry_run::{STOPPING_COMMANDS, is_own_dry_run};
pub use strategy_host::WasmStrategy;
