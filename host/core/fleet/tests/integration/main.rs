//! Integration tests of `quorate-fleet`, in one binary so that they link once.
#![allow(clippy::unwrap_used)]

mod approval_expiry;
mod approvals;
mod arguments;
mod check_alarms;
mod check_in;
mod clock;
mod consequences;
mod coverage;
mod cron;
mod dead_nodes;
mod fixtures;
mod healing_limits;
mod healing_rules;
mod healing_world;
mod health;
mod lifecycle;
mod logins;
mod long_waits;
mod people;
mod pools;
mod queue_model;
mod queues;
mod requests;
mod restoration;
mod roles;
mod room;
mod runbook_model;
mod runbooks;
mod schedules;
mod settings;
mod simulation;
mod slot_model;
mod tokens;
mod year;
mod year_oracle;
