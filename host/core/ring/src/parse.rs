//! Parsers of what nodetool prints, as Cassandra 3.0 to 5.0 print it, and of the tables of cqlsh.
//!
//! Give them the whole standard output, untrimmed: everything that nodetool prints ends with a line
//! end, so that an answer without one was cut on its way and is refused. A line that isn't
//! understood is an error that shows it; known remarks of a JVM and of what starts it are passed
//! over where they stand before an answer. The parsers take time in proportion to the text,
//! whatever it holds.
//!
//! Formats were read in Cassandra's sources (`org.apache.cassandra.tools.nodetool`) and held
//! against real outputs. Where that is otherwise, and for `ring`, which ends without a line end,
//! the module says so.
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
mod replication;
mod ring;
mod short;
mod start;
mod status;
mod tablestats;
mod tasks;

pub use cms::{CmsDescription, CmsState, cms};
pub use cqlsh::{CQL_KEYSPACES, CqlKeyspaces, cql_keyspaces};
pub use describecluster::{
    ClusterAnswer, SchemaDescription, describecluster, describecluster_of_any_version,
};
pub use describering::describering;
pub use error::{ParseError, is_unprintable};
pub use failure::{Cause, Failure, failure, not_found};
pub use gossipinfo::{GossipEndpoint, gossipinfo};
pub use info::{NodeInfo, info};
pub use netstats::{NetStats, Stream, StreamOperation, netstats};
pub use noise::is_noise;
pub use replication::{from_options as replication_of_options, replication_by_hand};
pub use ring::ring;
pub use short::{statusbinary, version};
pub use start::{Start, start};
pub use status::{StatusRow, members, status};
pub use tablestats::keyspaces_of_tablestats;
pub use tasks::{compactionstats, listpendinghints, tpstats};
