//! Integration tests of `quorate-runner`, in one binary so that they link once.
#![allow(clippy::unwrap_used)]

mod baseline;
mod blocked_runs;
mod calls;
mod cheap_cluster;
mod conditions;
mod cql_calls;
mod crashes;
mod dead_nodes;
mod drive;
mod fake;
mod fake_leases;
mod files;
mod instructions;
mod jmx_calls;
mod journal;
mod leases;
mod machine_calls;
mod maintenance;
mod nodetool_check;
mod notices;
mod outputs;
mod quick_polls;
mod reboots;
mod replay;
mod results;
mod returning_node;
mod ring_changes;
mod rounds;
mod stale_rounds;
mod step_checks;
mod windows;
