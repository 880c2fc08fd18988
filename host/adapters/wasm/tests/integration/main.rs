//! Integration tests of `quorate-wasm`, in one binary so that they link once.
#![allow(clippy::unwrap_used)]

#[path = "../../../../runner/tests/integration/fake/mod.rs"]
mod fake;
#[path = "../support/mod.rs"]
mod support;

mod blocks;
mod bundled;
mod cached;
mod frozen;
mod host_memory;
mod hostile;
mod jobs;
mod languages;
mod narrow_grants;
mod repeat;
mod replayed;
mod scripts;
mod strategies;
mod waiting;
