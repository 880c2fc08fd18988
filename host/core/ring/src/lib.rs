//! The ring model: nodes, data centers, racks, replication and replica sets, and parsers of
//! nodetool's output.
//!
//! The crate does no I/O: text in, values out. Parsing is strict: an unknown line is an error that
//! shows the line, never a guess.
#![no_std]
#![cfg_attr(test, allow(clippy::unwrap_used))]
extern crate alloc;

mod compare_ranges;
mod hashing;
mod identity;
mod infer_replication;
mod metadata_service;
mod names;
mod node;
mod observer_disputes;
pub mod parse;
mod placement;
mod release;
mod replica_mismatch;
mod replica_sets;
mod replication_candidates;
mod replication_settings;
mod ring_membership;
mod ring_times;
mod thread_pools;
mod token;
mod token_ring;
mod topology;
mod topology_builder;
mod topology_change_text;
mod topology_diff;
mod topology_inputs;
mod unknown_location;

pub use identity::{
    ExpectedNode, MemberIdentity, NodeMatch, NodeMismatch, RingIdentity, RingMatch,
};
pub use metadata_service::METADATA_KEYSPACE;
pub use names::{ClusterName, DataCenter, HostId, KeyspaceName, Rack};
pub use node::{Address, Liveness, Node, NodeId, NodeMode, NodeStatus};
pub use observer_disputes::{MemberAccount, RingDispute, find_disputes};
pub use release::{canonical_release, is_release_before, release_line};
pub use replica_mismatch::{MismatchedRange, ReplicaMismatch};
pub use replica_sets::{ReplicaSet, ReplicaSets, TokenRange};
pub use replication_candidates::{InferredReplication, ReplicationCandidate};
pub use replication_settings::{Keyspace, Replication, ReplicationFactor};
pub use ring_membership::RingShape;
pub use ring_times::RingTimes;
pub use thread_pools::ThreadPools;
pub use token::{Partitioner, Token};
pub use token_ring::{NodeReplacement, TokenRing};
pub use topology::{Topology, TopologyError, UnknownPendingCause};
pub use topology_diff::TopologyDiff;
pub use topology_inputs::{
    ClusterDescription, DescribedRing, OwnedToken, RangeReplicas, RingMember,
};
