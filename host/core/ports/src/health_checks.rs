//! The [`HealthChecks`] port: the operator's own health checks of a job.
use crate::{BoxFuture, NodeHost};
use quorate_ring::{NodeId, Topology};
use quorate_schedule::{CheckValues, CheckVerdict};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// The subject of one evaluation.
#[derive(Clone, Debug)]
pub struct CheckRequest {
    /// The job's present topology.
    pub topology: Arc<Topology>,
    /// The present host of each node, by [`NodeId`].
    pub hosts: Vec<NodeHost>,
    /// The nodes to examine.
    pub nodes: BTreeSet<NodeId>,
    /// The time since a node last came back; `None` before the first one. No older sample may
    /// decide a check.
    pub since_change_ms: Option<u64>,
    /// The values of each check from before the job's work; `None` until all checks have passed.
    pub baselines: Option<Arc<BTreeMap<String, CheckValues>>>,
}

/// The result of one check.
#[derive(Clone, Debug)]
pub struct CheckReport {
    /// The verdict.
    pub verdict: CheckVerdict,
    /// The warnings that the check has logged.
    pub warnings: Vec<String>,
}

/// Evaluates a job's own health checks. They change nothing, so they are not journalled.
pub trait HealthChecks: Send + Sync {
    /// Evaluates the check of this name, within a time limit. A check that cannot run has failed.
    fn evaluate<'a>(
        &'a self,
        name: &'a str,
        request: &'a CheckRequest,
    ) -> BoxFuture<'a, CheckReport>;
}
