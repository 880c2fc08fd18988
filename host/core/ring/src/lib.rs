//! The ring: nodes, data centers, racks, replication and who replicates with whom, read from the
//! text that nodetool prints.
//!
//! Pure: text in, values out. Strict about what it understands and clear about what it doesn't: an
//! unknown line is an error that shows the line, never a guess.
#![no_std]
#![cfg_attr(test, allow(clippy::unwrap_used))]
extern crate alloc;

mod answers;
mod assembly;
mod changes_in_words;
mod comparison;
mod dispute;
mod doubt;
mod inference;
mod map_change;
mod names;
mod node;
pub mod parse;
mod placeholder;
mod placement;
mod reading;
mod release;
mod replicas;
mod replication;
mod shape;
mod thread_pools;
mod token;
mod token_ring;
mod topology;

pub use answers::{ClusterDescription, Described, Member, OwnedToken, RangeReplicas};
pub use dispute::{Dispute, Saying, disputes};
pub use doubt::{Doubt, DoubtfulRange};
pub use map_change::MapChange;
pub use names::{ClusterName, DataCenter, HostId, KeyspaceName, Rack};
pub use node::{Address, Liveness, Mode, Node, NodeId, NodeStatus};
pub use reading::{Inferred, Reading};
pub use release::is_before;
pub use replicas::{ReplicaSet, ReplicaSets, TokenRange};
pub use replication::{Keyspace, Replication, ReplicationFactor};
pub use shape::RingShape;
pub use thread_pools::ThreadPools;
pub use token::{Partitioner, Token};
pub use token_ring::{Replacement, TokenRing};
pub use topology::{Topology, TopologyError, Unclear};
