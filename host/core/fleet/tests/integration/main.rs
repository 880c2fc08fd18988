//! Integration tests of `quorate-fleet`, in one binary so that they link once.
#![allow(clippy::unwrap_used)]

mod arguments;
mod coverage;
mod cron;
mod fixtures;
mod health;
mod logins;
mod pools;
mod queue_model;
mod queues;
mod requests;
mod schedules;
mod settings;
mod simulation;
mod slot_model;
mod tokens;
