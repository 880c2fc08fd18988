//! Integration tests of `quorate-engine`, in one binary so that they link once.
#![allow(clippy::unwrap_used)]

mod node_checks;
mod notices;
mod port_probes;
mod sessions;
