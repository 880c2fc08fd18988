//! Changes of the ring: joins, replacements, decommissions and removals, and the rows they move.
//!
//! The rules and messages follow `StorageService` and `Gossiper` of Cassandra 4.0 and 5.0. Unlike
//! real gossip, a change of state reaches all nodes at once.
mod departures;
pub(crate) mod finished_ranges;
mod founding;
pub(crate) mod node_membership;
mod replication;
pub(crate) mod row_ledger;
pub(crate) mod start_config;
mod startup;
mod streams;
mod test_controls;
mod transitions;
mod views;
