//! Parsers of nodetool's output in Cassandra 3.0 to 5.0, and of cqlsh's tables.
//!
//! Pass the whole standard output, untrimmed. Nodetool's output ends with a line end, so output
//! without one is rejected as truncated. An unknown line is an error that shows the line. Known
//! messages of the JVM and its launchers are ignored before an answer. The parsers take linear time
//! on any input.
//!
//! The formats come from Cassandra's sources (`org.apache.cassandra.tools.nodetool`) and were
//! checked against real output. A module says so if that is not the case, or if its output has no
//! final line end (`ring`).
mod address;
mod cms;
mod compactions;
mod cqlsh_keyspaces;
mod describecluster;
mod describering;
mod error;
mod failure_causes;
mod gossipinfo;
mod info;
mod known_noise;
mod line_reader;
mod netstats;
mod pending_tasks;
mod replication_options;
mod ring;
mod status;
mod statusbinary_version;
mod sudo_denial;
mod tablestats;
mod unknown_prefix;

pub use address::{address, host_id};
pub use cms::{CmsDescription, CmsState, cms, members as cms_members};
pub use compactions::{Compaction, running_compactions};
pub use cqlsh_keyspaces::{CqlKeyspaces, KEYSPACES_QUERY, cql_keyspaces};
pub use describecluster::{
    DescribeClusterOutput, SchemaDescription, describecluster, describecluster_of_any_version,
};
pub use describering::{describering, token_ranges};
pub use error::{ParseError, is_unprintable};
pub use failure_causes::{FailureCause, ToolFailure, classify_failure, missing_program};
pub use gossipinfo::{GossipEndpoint, gossip_releases, gossipinfo};
pub use info::{JvmStats, NodeInfo, info};
pub use known_noise::is_noise;
pub use netstats::{NetStats, StreamBytes, StreamOperation, StreamPlan, StreamSession, netstats};
pub use pending_tasks::{compactionstats, listpendinghints, tpstats};
pub use replication_options::{
    from_options as replication_of_options, replication, replication_from_flag,
};
pub use ring::ring;
pub use status::{StatusRow, load_bytes, members, status};
pub use statusbinary_version::{statusbinary, version};
pub use sudo_denial::{SudoDenial, sudoers_hint};
pub use tablestats::tablestats_keyspaces;
pub use unknown_prefix::{OutputStart, classify_start};
