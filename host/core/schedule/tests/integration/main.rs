//! Integration tests of `quorate-schedule`, in one binary so that they link once.
#![allow(clippy::unwrap_used)]

mod calendar;
mod claims;
mod exact;
mod gates;
mod guard;
mod health_checks;
mod idle;
mod instructions;
mod interrupted;
mod leases;
mod liveness;
mod node_checks;
mod observed_status;
mod order;
mod outages;
mod preflight_issues;
mod quick_polls;
mod random;
mod reservations;
mod restarted_nodes;
mod retry;
mod ring_changes;
mod rounds;
mod stages;
mod textbook;
mod topology_changes;
mod waves;
mod windows;
mod world;
