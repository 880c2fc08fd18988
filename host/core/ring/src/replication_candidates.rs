//! Candidate replications of a keyspace whose replication is not reported.
use crate::{DataCenter, KeyspaceName, Replication};
use alloc::{collections::BTreeSet, vec::Vec};
use serde::{Deserialize, Serialize};

/// The inferred replication of a keyspace for which no node reports one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct InferredReplication {
    /// The keyspace.
    pub keyspace: KeyspaceName,
    /// Every replication that its ranges fit, one at least; the first is the one of
    /// [`Topology::keyspaces`](crate::Topology::keyspaces). Each has to be guarded.
    #[serde(rename = "readings")]
    pub candidates: Vec<ReplicationCandidate>,
}

/// One replication that fits the ranges of a keyspace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplicationCandidate {
    /// The strategy, with the observed number of replicas.
    pub replication: Replication,
    /// Data centers in which every node holds every range, so that the real factor may exceed the
    /// observed one. Under SimpleStrategy either all or none.
    #[serde(rename = "open")]
    pub unknown_rf_dcs: BTreeSet<DataCenter>,
}

impl ReplicationCandidate {
    /// Creates a candidate whose factors are all known.
    pub fn certain(replication: Replication) -> Self {
        Self { replication, unknown_rf_dcs: BTreeSet::new() }
    }
}
