//! Integration tests of `quorate-wasm`, in one binary so that they link once.
#![allow(clippy::unwrap_used)]

#[path = "../../../../runner/tests/integration/fake/mod.rs"]
mod fake;
#[path = "../support/mod.rs"]
mod support;

mod bundled;
mod cached;
mod frozen;
mod host_memory;
mod hostile;
mod jobs;
mod languages;
mod repeat;
mod replayed;
mod scripts;
mod strategies;
mod waiting;
