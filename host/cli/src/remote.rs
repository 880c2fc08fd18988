//! `--server`: the verbs as clients of `quorate serve`.
#![allow(dead_code)] // REMOVE once the verbs use it
pub(crate) mod api_client;
mod audit;
mod connection_settings;
mod listing;
mod queue;
mod schedule;
pub(crate) mod server_verbs;
mod suspend;
mod token;
