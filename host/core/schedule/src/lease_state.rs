//! The cluster lease. Of all jobs that may take a cluster's nodes down, wherever they run, only the
//! lease holder starts nodes.
//!
//! The lease is stored on a few nodes, and each grants it to one job. This module turns their
//! responses into a [`LeaseState`].
use crate::JobId;
use alloc::{
    collections::{BTreeMap, BTreeSet},
    string::String,
    vec::Vec,
};
use core::fmt;
use quorate_ring::{NodeId, Topology};
use serde::{Deserialize, Serialize};

/// The number of nodes that store the lease, or all nodes of a smaller cluster.
pub const MAX_LEASE_NODES: usize = 5;

/// A grant counts as ending this much earlier than the node says. Clocks differ, and a start takes
/// time to reach its node.
const EXPIRY_MARGIN_MS: u64 = 60_000;

/// Enough nodes must have been queried within this time, or they may have granted the lease to
/// another job since.
const MAX_VOTE_AGE_MS: u64 = 20_000;

/// A job that stole the lease starts nothing for this long. The previous holder renews within that
/// time and learns of the theft.
const STEAL_NOTICE_MS: u64 = 30_000;

/// A description of the job that holds a lease, for operators.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct LeaseHolder {
    /// The job.
    pub job: JobId,
    /// The account that runs it.
    pub owner: String,
    /// The machine that it runs on.
    pub host: String,
    /// Its command.
    pub command: String,
    /// Since when it has run, in seconds since 1970.
    pub since: u64,
}

/// `job k3f9 (restart) of anna@bastion2`.
impl fmt::Display for LeaseHolder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "job {} ({}) of {}@{}", self.job, self.command, self.owner, self.host)
    }
}

/// A node's response to a lease request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LeaseResponse {
    /// This job has the lease there for this many milliseconds from the request.
    Granted(u64),
    /// Another job has it there.
    Held(LeaseHolder),
    /// Another job stole the lease from this one there, on the operator's order.
    Stolen(LeaseHolder),
    /// No usable response. Holds the cause.
    Silent(String),
}

/// Why a job has no lease.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum MissingLease {
    /// The lease nodes are being queried.
    #[serde(rename = "asking")]
    Requesting,
    /// Another job has it.
    Held(LeaseHolder),
    /// Too few nodes granted it.
    #[serde(rename = "few")]
    TooFewVotes {
        /// The number of nodes that granted it.
        #[serde(rename = "gave")]
        granted: u32,
        /// The number of grants needed.
        #[serde(rename = "need")]
        required: u32,
        /// The number of nodes that vote.
        #[serde(rename = "of")]
        total: u32,
        /// A node that did not grant it, and why.
        #[serde(rename = "why")]
        reason: String,
    },
    /// The lease was stolen from another job, which has until this time to notice, in milliseconds
    /// since 1970.
    #[serde(rename = "notice")]
    NoticePeriod(u64),
}

impl fmt::Display for MissingLease {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Requesting => f.write_str("requesting it"),
            Self::Held(holder) => write!(f, "{holder} has it"),
            Self::TooFewVotes { granted, required, total, reason } => write!(
                f,
                "granted by {granted} of {total} lock nodes, needs {required}: {reason} (to \
                 ignore unreachable ones, run `quorate continue JOB --accept-missing-leases`)"
            ),
            Self::NoticePeriod(_) => {
                f.write_str("it was taken from another job, which gets 30 s to notice")
            }
        }
    }
}

/// The state of a job's lease.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LeaseState {
    /// The job holds the lease. Times are milliseconds since 1970.
    Held {
        /// The time as of which enough nodes have confirmed that no other job holds it.
        queried_at: u64,
        /// From this time on, another job may hold it.
        until: u64,
    },
    /// The job does not hold the lease.
    Missing(MissingLease),
    /// The operator had another job steal the lease. This job starts nothing more.
    Stolen(LeaseHolder),
}

impl LeaseState {
    /// Whether the job may start nodes at this moment, in milliseconds since 1970.
    pub fn allows_starts(&self, now: u64) -> bool {
        match self {
            Self::Held { queried_at, until } => {
                now < *until && now.saturating_sub(*queried_at) <= MAX_VOTE_AGE_MS
            }
            Self::Missing(_) | Self::Stolen(_) => false,
        }
    }
}

/// Returns the nodes that store a cluster's lease: those with the lowest host ids. Two topologies
/// that differ by two nodes have three of the five in common.
pub fn lease_nodes(topology: &Topology) -> BTreeSet<NodeId> {
    let host_id = |id: &NodeId| topology.node(*id).host_id.clone();
    choose_lease_nodes(topology.ids().filter_map(|id| Some((host_id(&id)?, id)))).collect()
}

/// Chooses the [`lease_nodes`] among all nodes, each of which comes after its host id.
pub fn choose_lease_nodes<Id: Ord, Node>(
    nodes: impl Iterator<Item = (Id, Node)>,
) -> impl Iterator<Item = Node> {
    let mut nodes = Vec::from_iter(nodes);
    nodes.sort_by(|one, other| one.0.cmp(&other.0));
    nodes.into_iter().take(MAX_LEASE_NODES).map(|(_, node)| node)
}

/// Returns how many of `total` nodes must grant the lease: all but one, and more than half. Two
/// jobs cannot both reach that number, because one node would have granted it to both.
pub fn required_votes(total: usize) -> usize {
    total.saturating_sub(1).max(total / 2 + usize::from(total > 0))
}

/// Returns how many of `total` nodes must show no other holder to prove that no other job has the
/// lease.
pub fn votes_to_prove_free(total: usize) -> usize {
    total - required_votes(total) + 1
}

/// The responses of one lease node.
#[derive(Clone, Debug, Default)]
struct Vote {
    /// When the request with the newest response was sent.
    queried_at: u64,
    /// When the last granted request was sent.
    granted_at: u64,
    /// When that grant ends.
    until: u64,
    /// The node's response since then, if it was not a grant.
    refusal: Option<LeaseResponse>,
}

/// The responses of all lease nodes.
#[derive(Clone, Debug, Default)]
pub struct LeaseVotes {
    votes: BTreeMap<NodeId, Vote>,
    /// Nodes that don't answer are left out: `--accept-missing-leases`.
    accepts_missing: bool,
    /// Whether the lease is stolen from another job, and since when it is held.
    steals: bool,
    held_since: Option<u64>,
}

impl LeaseVotes {
    /// Creates the votes before any node is queried.
    pub fn new(accepts_missing: bool, steals: bool) -> Self {
        Self { accepts_missing, steals, ..Self::default() }
    }

    /// Sets the lease nodes. Keeps the votes of nodes that remain.
    pub fn set_nodes(&mut self, nodes: &BTreeSet<NodeId>) {
        self.votes.retain(|id, _| nodes.contains(id));
        for node in nodes {
            self.votes.entry(*node).or_default();
        }
    }

    /// Records a node's response to the request sent at `queried_at`, in milliseconds since 1970.
    pub fn record_response(&mut self, node: NodeId, queried_at: u64, response: LeaseResponse) {
        let Some(vote) = self.votes.get_mut(&node).filter(|vote| vote.queried_at <= queried_at)
        else {
            return;
        };
        vote.queried_at = queried_at;
        match response {
            LeaseResponse::Granted(left_ms) => {
                let until = queried_at.saturating_add(left_ms).saturating_sub(EXPIRY_MARGIN_MS);
                *vote = Vote { queried_at, granted_at: queried_at, until, refusal: None };
            }
            // A silent node, for example one that reboots, grants the lease to no other job
            // meanwhile.
            LeaseResponse::Silent(_) => vote.refusal = Some(response),
            LeaseResponse::Held(_) | LeaseResponse::Stolen(_) => {
                (vote.until, vote.refusal) = (0, Some(response));
            }
        }
    }

    /// Returns `true` if this job has so few grants that a competing job may need them. Of two jobs
    /// that came at the same time, one yields.
    pub fn should_yield(&self, now: u64) -> bool {
        let held = |vote: &Vote| matches!(vote.refusal, Some(LeaseResponse::Held(_)));
        let granted = self.votes.values().filter(|vote| vote.until > now).count();
        granted > 0 && 2 * granted <= self.votes.len() && self.votes.values().any(held)
    }

    /// Returns a silent node's error if the job holds the lease only by leaving such nodes out.
    pub fn shortfall(&self, now: u64) -> Option<String> {
        let state = |accepts_missing| Self { accepts_missing, ..self.clone() }.state(now);
        match (state(self.accepts_missing), state(false)) {
            (
                LeaseState::Held { .. },
                LeaseState::Missing(MissingLease::TooFewVotes { reason, .. }),
            ) => Some(reason),
            (LeaseState::Held { .. } | LeaseState::Missing(_) | LeaseState::Stolen(_), _) => None,
        }
    }

    /// Returns the state of the lease at `now`.
    pub fn state(&mut self, now: u64) -> LeaseState {
        let grants = |vote: &&Vote| vote.until > now;
        let is_silent = |vote: &&Vote| matches!(vote.refusal, Some(LeaseResponse::Silent(_)));
        let missing = |vote: &&Vote| self.accepts_missing && !grants(vote) && is_silent(vote);
        let votes: Vec<&Vote> = self.votes.values().filter(|vote| !missing(vote)).collect();
        let (total, need) = (votes.len(), required_votes(votes.len()));
        let mut granted: Vec<u64> =
            votes.iter().copied().filter(grants).map(|v| v.granted_at).collect();
        let mut until: Vec<u64> = votes.iter().copied().filter(grants).map(|v| v.until).collect();
        if let (0, Some(queried_at)) =
            (total, self.votes.values().map(|vote| vote.queried_at).max())
        {
            // No node answers, and the operator accepted that.
            return LeaseState::Held { queried_at, until: u64::MAX };
        }
        if total > 0 && granted.len() >= need {
            granted.sort_unstable_by(|a, b| b.cmp(a));
            until.sort_unstable_by(|a, b| b.cmp(a));
            let notice = *self.held_since.get_or_insert(now) + STEAL_NOTICE_MS;
            if self.steals && now < notice {
                return LeaseState::Missing(MissingLease::NoticePeriod(notice));
            }
            // Any other holder would need so many grants that it would have one of these nodes.
            return LeaseState::Held {
                queried_at: granted[votes_to_prove_free(total) - 1],
                until: until[need - 1],
            };
        }
        let others = || votes.iter().filter_map(|vote| vote.refusal.as_ref());
        let stolen = others().find_map(|other| match other {
            LeaseResponse::Stolen(by) => Some(by.clone()),
            LeaseResponse::Granted(_) | LeaseResponse::Held(_) | LeaseResponse::Silent(_) => None,
        });
        if let Some(by) = stolen {
            return LeaseState::Stolen(by);
        }
        let held = others().find_map(|other| match other {
            LeaseResponse::Held(by) => Some(by.clone()),
            LeaseResponse::Granted(_) | LeaseResponse::Stolen(_) | LeaseResponse::Silent(_) => None,
        });
        let silent = others().find_map(|other| match other {
            LeaseResponse::Silent(reason) => Some(reason.clone()),
            LeaseResponse::Granted(_) | LeaseResponse::Held(_) | LeaseResponse::Stolen(_) => None,
        });
        LeaseState::Missing(match (held, silent) {
            (Some(by), _) => MissingLease::Held(by),
            (None, Some(reason)) => MissingLease::TooFewVotes {
                granted: granted.len() as u32,
                required: need as u32,
                total: total as u32,
                reason,
            },
            (None, None) => MissingLease::Requesting,
        })
    }
}
