//! The ring model: nodes, data centers, racks, replication and replica sets, and parsers of
//! nodetool's output.
//!
//! The crate does no I/O: text in, values out. Parsing is strict: an unknown line is an error that
//! shows the line, never a guess.
#![no_std]
#![cfg_attr(test, allow(clippy::unwrap_used))]
extern crate alloc;

mod assembly;
mod compare_ranges;
mod describe_changes;
mod dispute;
mod inference;
mod inferred;
mod mismatch;
mod names;
mod node;
pub mod parse;
mod placement;
mod release;
mod replicas;
mod replication;
mod reports;
mod shape;
mod thread_pools;
mod token;
mod token_ring;
mod topology;
mod topology_diff;
mod unknown_location;

pub use dispute::{MemberAccount, RingDispute, find_disputes};
pub use inferred::{InferredReplication, ReplicationCandidate};
pub use mismatch::{MismatchedRange, ReplicaMismatch};
pub use names::{ClusterName, DataCenter, HostId, KeyspaceName, Rack};
pub use node::{Address, Liveness, Node, NodeId, NodeMode, NodeStatus};
pub use release::is_release_before;
pub use replicas::{ReplicaSet, ReplicaSets, TokenRange};
pub use replication::{Keyspace, Replication, ReplicationFactor};
pub use reports::{ClusterDescription, DescribedRing, OwnedToken, RangeReplicas, RingMember};
pub use shape::RingShape;
pub use thread_pools::ThreadPools;
pub use token::{Partitioner, Token};
pub use token_ring::{NodeReplacement, TokenRing};
pub use topology::{Topology, TopologyError, UnknownPendingCause};
pub use topology_diff::TopologyDiff;
