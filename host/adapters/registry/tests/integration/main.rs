//! Integration tests of `quorate-registry`, in one binary so that they link once.
#![allow(clippy::unwrap_used)]

mod hostile_servers;
mod layouts;
mod real_registry;
mod server;
