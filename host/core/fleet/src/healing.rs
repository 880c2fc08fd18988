//! Self-healing: finds the faults of clusters, and queues the commands that repair them.
//!
//! 1. `rules` turns the evidence from a cluster's nodes into diagnoses.
//! 2. `review` makes a finding of each diagnosis that has lasted, and ends those that are gone.
//! 3. `holds` and `breaker` list the reasons why the server must not act on a finding.
//! 4. `actions` queues a finding's task, and checks the finding again before that task begins.
//!
//! The task is an ordinary one, so the quorum check decides about it as about any other.
pub(crate) mod actions;
mod breaker;
mod commands;
pub(crate) mod finding;
mod holds;
pub(crate) mod review;
mod rules;
mod seed_rule;
pub(crate) mod state;
