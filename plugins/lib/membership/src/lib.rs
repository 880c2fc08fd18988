//! Shared steps of the commands that change a cluster's members or seeds.
//!
//! The host enforces the rule for topology changes. This crate has what only a component can do: it
//! edits seed lists, reads gossip, checks for clients and dead nodes, plans machines, and repairs.

#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod cleanup;
pub mod clients;
pub mod counters;
pub mod dead;
pub mod disk;
pub mod endpoint;
pub mod flags;
pub mod gossip;
pub mod indexes;
#[cfg(test)]
mod jmx_tests;
pub mod machines;
pub mod nodes;
pub mod probe;
pub mod repair;
pub mod seeds;
pub mod start_block;
#[cfg(not(target_family = "wasm"))]
pub mod testing;
pub mod text;
pub mod wait;

use quorate_sdk::{Files, Host, Nodetool, PeerScript, Replicas, Script};

/// A host with every interface that this crate uses.
pub trait MembershipHost: Host + Nodetool + Script + Files + Replicas + PeerScript {}

impl<H: Host + Nodetool + Script + Files + Replicas + PeerScript> MembershipHost for H {}

quorate_sdk::instantiate![
    cleanup::run_on as fn(&Node<Real>, _) -> _,
    clients::require_none::<Real>,
    counters::read_keyspaces as fn(&Node<Real>, _, _) -> _,
    dead::check_also_dead::<Real>,
    dead::check_removable::<Real>,
    dead::check_stopped::<Real>,
    disk::check_receivers as fn(&Node<Real>, _, _, _, _) -> _,
    gossip::location_of::<Real>,
    indexes::purge_tombstones as fn(&Node<Real>) -> _,
    machines::create::<Real>,
    machines::run::<Real>,
    repair::require_none as fn(&Node<Real>) -> _,
    repair::summarize as fn(&Node<Real>, _) -> _,
    repair::summarize_without as fn(&Node<Real>, _, _) -> _,
    repair::warn_of_absent as fn(&Node<Real>, _),
    seeds::for_new_node::<Real>,
    seeds::preview::<Real>,
    seeds::run_removal::<Real>,
    seeds::update_and_reload::<Real>,
    start_block::apply::<Real>,
];
