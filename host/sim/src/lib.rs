//! An in-process simulated Cassandra cluster for `quorate demo` and for tests. Each node has an SSH
//! server on its own loopback address, with real shells behind it. Its nodetool, `service` and
//! `systemctl` print what real ones print, from a model of how restarts and crashes look to the
//! node and to its peers. Faults are injected on demand, and a judge records every lost quorum.
//!
//! Replica placement and the judge use only the oracle, so that a bug of the product cannot hide
//! here as well.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod addresses;
mod background_work;
mod client_files;
mod cluster;
mod cql;
mod cqlsh;
mod disk;
mod error;
mod event;
mod faults;
mod heartbeat;
mod holds;
mod judge;
mod machine;
mod members;
mod nodetool;
mod placement;
mod procedure_controls;
mod processes;
mod random;
mod reboot;
mod repairs;
mod reply;
mod requests;
mod scripts;
mod service;
mod sim;
mod spec;
mod sshd;
mod sstablescrub;
mod world;

pub use cluster::{HistoryEntry, ProcessPhase};
pub use cql::{CqlEvent, CqlPortFault};
pub use disk::NodeDisk;
pub use error::SimError;
pub use event::SimEvent;
pub use machine::{DataMount, RebootBehavior};
pub use nodetool::NodetoolFault;
pub use repairs::RepairRecord;
pub use sim::{Sim, SimNode};
pub use spec::{
    CqlSpec, CqlTls, DcSpec, FreshView, KeyspaceSpec, RackSpec, SimRelease, SimReplication,
    SimSpec, Timings,
};
