//! `--server`: the verbs as clients of `quorate serve`.
#![allow(dead_code)] // REMOVE once the verbs use it
pub(crate) mod api_client;
mod connection_settings;
