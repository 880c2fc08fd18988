//! Replications that the ranges of a keyspace fit, where nobody tells its own.
use crate::{DataCenter, KeyspaceName, Replication};
use alloc::{collections::BTreeSet, vec::Vec};
use serde::{Deserialize, Serialize};

/// A keyspace whose replication nobody tells.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Inferred {
    /// The keyspace.
    pub keyspace: KeyspaceName,
    /// Every replication that its ranges fit, one at least; the first is the one of
    /// [`Topology::keyspaces`](crate::Topology::keyspaces). Each has to be guarded.
    pub readings: Vec<Reading>,
}

/// One of the replications that the ranges of a keyspace fit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reading {
    /// With as many replicas as are shown.
    pub replication: Replication,
    /// Data centers where every node holds every range, so that the factor may be greater than the
    /// shown one. Under SimpleStrategy all of them, or none.
    pub open: BTreeSet<DataCenter>,
}

impl Reading {
    /// What is known for certain.
    pub fn certain(replication: Replication) -> Self {
        Self { replication, open: BTreeSet::new() }
    }
}
