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
mod cqlsh;
mod describecluster;
mod describering;
mod error;
mod failure;
mod gossipinfo;
mod info;
mod lines;
mod netstats;
mod noise;
mod one_line;
mod replication;
mod ring;
mod start;
mod status;
mod tablestats;
mod tasks;

pub use cms::{CmsDescription, CmsState, cms};
pub use cqlsh::{CqlKeyspaces, KEYSPACES_QUERY, cql_keyspaces};
pub use describecluster::{
    DescribeClusterOutput, SchemaDescription, describecluster, describecluster_of_any_version,
};
pub use describering::describering;
pub use error::{ParseError, is_unprintable};
pub use failure::{FailureCause, ToolFailure, classify_failure, missing_program};
pub use gossipinfo::{GossipEndpoint, gossipinfo};
pub use info::{NodeInfo, info};
pub use netstats::{NetStats, StreamOperation, StreamPlan, netstats};
pub use noise::is_noise;
pub use one_line::{statusbinary, version};
pub use replication::{from_options as replication_of_options, replication_from_flag};
pub use ring::ring;
pub use start::{OutputStart, classify_start};
pub use status::{StatusRow, members, status};
pub use tablestats::tablestats_keyspaces;
pub use tasks::{compactionstats, listpendinghints, tpstats};
