//! From a [`Spec`](quorate_spec::Spec) to jobs: reading the clusters, deciding, looking at nodes,
//! running, going on.
//!
//! A [`Session`] works for a [`Client`], which is told, asked and shown everything. No command
//! line, no terminal and no HTTP belongs here, nor anything that one process has once: several
//! sessions run side by side.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod addresses;
mod arguments;
mod asks;
mod bundled;
mod cleanup_jobs;
mod client;
mod clock;
mod clusters;
mod components;
mod continue_;
mod cql;
mod descriptors;
mod edges;
mod error;
mod export;
mod gates;
mod heritage;
mod host_map;
mod instruct;
mod inventory;
mod json_members;
mod launch;
mod lease;
mod moved_nodes;
mod named_file;
mod names;
mod news;
mod nodetool_call;
mod notices;
mod operator;
mod passwords;
mod plan;
mod plugin_limits;
mod plugins;
mod policy;
mod preflight;
mod prepare;
mod rehearsal;
mod remembered;
mod run;
mod scripts;
mod session;
mod stages;
mod survey;
mod targets;
mod tellers;
mod tunables;
mod uploads;
mod variables;
mod wanted;
mod watch;
mod windows;

pub use bundled::{bundled_manifests, is_reserved};
pub use cleanup_jobs::{Cleanup, Removed};
pub use client::{Caller, Client, Events, Keeper, NotBegun, Showing};
pub use clock::SystemClock;
pub use components::{Components, name_is_taken};
pub use continue_::Continue;
pub use error::{Detail, Error, Kind};
pub use export::{Export, Transferred};
pub use heritage::Heritage;
pub use instruct::Heard;
pub use launch::Launched;
pub use operator::operator;
pub use plan::Planned;
pub use plugins::{Actor, Offer, Plugin, Plugins, Usable};
pub use quorate_wasm::{Compiler, compile};
pub use rehearsal::{Rehearsal, Rehearsed, Said};
pub use run::Ended;
pub use scripts::wrap;
pub use session::Session;
pub use survey::{Examined, HealthReport, Survey};
pub use wanted::Wanted;

pub use quorate_actions::{check_lease_dir, check_remote_dir};
pub use quorate_catalog::plugins::{
    Described, Entry, Growth, NAMESPACE, Name, Side, Version, growth,
};
pub use quorate_contract::Impact;
pub use quorate_runner::{Discovered, Live, Stop};
pub use quorate_ssh::check_jump;
pub use quorate_wasm::Capability;
