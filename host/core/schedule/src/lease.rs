//! The lease on a cluster: of all jobs that may take nodes down there, wherever they run, one at a
//! time starts nodes. It lies on a few nodes, each of which gives it to one job. Here it is decided
//! who has it by what they say.
use crate::JobId;
use alloc::{
    collections::{BTreeMap, BTreeSet},
    string::String,
    vec::Vec,
};
use core::fmt;
use quorate_ring::{NodeId, Topology};
use serde::{Deserialize, Serialize};

/// The lease lies on so many nodes, or on all where there are fewer.
const NODES: usize = 5;

/// A node counts as giving the lease for so much less long than it says: clocks differ, and a start
/// takes its time from here to its node.
const MARGIN_MS: u64 = 60_000;

/// Enough nodes must have been asked no longer ago than this, or they may have given the lease to
/// somebody else since.
const OLDEST_MS: u64 = 20_000;

/// A job that took the lease from another starts nothing for so long: the other one asks again
/// within that time, and learns of it.
const NOTICE_MS: u64 = 30_000;

/// Whose a lease is, for people.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Holder {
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
impl fmt::Display for Holder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "job {} ({}) of {}@{}", self.job, self.command, self.owner, self.host)
    }
}

/// What a node said when it was asked for the lease.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LeaseAnswer {
    /// This job has it there, for so many milliseconds from the asking on.
    Mine(u64),
    /// Another job has it there.
    Held(Holder),
    /// Another job took it from this one there, because a person said so.
    Stolen(Holder),
    /// Nothing that counts; why.
    Silent(String),
}

/// Why a job has no lease.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum NoLease {
    /// Its nodes are being asked.
    Asking,
    /// Another job has it.
    Held(Holder),
    /// Too few nodes gave it.
    Few {
        /// So many did.
        gave: u32,
        /// So many have to.
        need: u32,
        /// Of so many.
        of: u32,
        /// A node that didn't, and why.
        why: String,
    },
    /// It was taken from another job, which is given until then to learn of it, in milliseconds
    /// since 1970.
    Notice(u64),
}

impl fmt::Display for NoLease {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Asking => f.write_str("asking for it"),
            Self::Held(holder) => write!(f, "{holder} has it"),
            Self::Few { gave, need, of, why } => write!(
                f,
                "{gave} of the {of} nodes that it lies on gave it, and {need} have to: {why} \
                 (`continue` with --accept-missing-leases leaves out those that don't answer)"
            ),
            Self::Notice(_) => {
                f.write_str("it was taken from another job, which is given half a minute to notice")
            }
        }
    }
}

/// How a job stands to the lease.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Standing {
    /// It has it. Times are milliseconds since 1970.
    Held {
        /// Nobody else had it when enough nodes were asked, the last of them at this moment.
        asked: u64,
        /// From this moment on somebody else may have it.
        until: u64,
    },
    /// It doesn't have it.
    Missing(NoLease),
    /// A person had another job take it: this one starts nothing more.
    Stolen(Holder),
}

impl Standing {
    /// Whether the job may start nodes at this moment, in milliseconds since 1970.
    pub fn allows_starts(&self, now: u64) -> bool {
        match self {
            Self::Held { asked, until } => now < *until && now.saturating_sub(*asked) <= OLDEST_MS,
            Self::Missing(_) | Self::Stolen(_) => false,
        }
    }
}

/// The nodes that the lease of a cluster lies on: those with the lowest host ids. Two maps that
/// differ by two nodes have three of the five in common.
pub fn lease_nodes(topology: &Topology) -> BTreeSet<NodeId> {
    let host_id = |id: &NodeId| topology.node(*id).host_id.clone();
    let mut known: Vec<_> = topology.ids().filter_map(|id| Some((host_id(&id)?, id))).collect();
    known.sort();
    known.into_iter().take(NODES).map(|(_, id)| id).collect()
}

/// How many of so many nodes have to give the lease: all but one, and more than half. Of two jobs
/// that have so many, one node would have given it to both.
fn need(of: usize) -> usize {
    of.saturating_sub(1).max(of / 2 + usize::from(of > 0))
}

/// Of so many nodes, so many that don't have another job prove that none has the lease.
pub fn clears(of: usize) -> usize {
    of - need(of) + 1
}

/// What one node said.
#[derive(Clone, Debug, Default)]
struct Vote {
    /// When it was asked that gave the newest answer.
    asked: u64,
    /// When it was asked that last gave the lease.
    gave: u64,
    /// Until when it did.
    until: u64,
    /// What it said since, if not that.
    other: Option<LeaseAnswer>,
}

/// What the nodes said that the lease lies on.
#[derive(Clone, Debug, Default)]
pub struct Votes {
    votes: BTreeMap<NodeId, Vote>,
    /// Nodes that don't answer are left out: `--accept-missing-leases`.
    accepts_missing: bool,
    /// It is taken from another job; and since when it is had, once it is.
    steals: bool,
    since: Option<u64>,
}

impl Votes {
    /// Nobody has been asked.
    pub fn new(accepts_missing: bool, steals: bool) -> Self {
        Self { accepts_missing, steals, ..Self::default() }
    }

    /// The lease lies on these nodes from now on. What they said counts on.
    pub fn lie_on(&mut self, nodes: &BTreeSet<NodeId>) {
        self.votes.retain(|id, _| nodes.contains(id));
        for node in nodes {
            self.votes.entry(*node).or_default();
        }
    }

    /// A node answered what it was asked at this moment, in milliseconds since 1970.
    pub fn answered(&mut self, node: NodeId, asked: u64, answer: LeaseAnswer) {
        let Some(vote) = self.votes.get_mut(&node).filter(|vote| vote.asked <= asked) else {
            return;
        };
        vote.asked = asked;
        match answer {
            LeaseAnswer::Mine(left_ms) => {
                let until = asked.saturating_add(left_ms).saturating_sub(MARGIN_MS);
                *vote = Vote { asked, gave: asked, until, other: None };
            }
            // Who is silent, because it boots, say, gives it to nobody else meanwhile.
            LeaseAnswer::Silent(_) => vote.other = Some(answer),
            LeaseAnswer::Held(_) | LeaseAnswer::Stolen(_) => {
                (vote.until, vote.other) = (0, Some(answer));
            }
        }
    }

    /// Whether so few nodes give the lease that another job may need them, which was there as well:
    /// of two that came at the same time one gives way.
    pub fn gives_way(&self, now: u64) -> bool {
        let held = |vote: &Vote| matches!(vote.other, Some(LeaseAnswer::Held(_)));
        let gave = self.votes.values().filter(|vote| vote.until > now).count();
        gave > 0 && 2 * gave <= self.votes.len() && self.votes.values().any(held)
    }

    /// How the job stands to the lease at this moment.
    pub fn standing(&mut self, now: u64) -> Standing {
        let gives = |vote: &&Vote| vote.until > now;
        let is_silent = |vote: &&Vote| matches!(vote.other, Some(LeaseAnswer::Silent(_)));
        let missing = |vote: &&Vote| self.accepts_missing && !gives(vote) && is_silent(vote);
        let votes: Vec<&Vote> = self.votes.values().filter(|vote| !missing(vote)).collect();
        let (of, need) = (votes.len(), need(votes.len()));
        let mut gave: Vec<u64> = votes.iter().copied().filter(gives).map(|v| v.gave).collect();
        let mut until: Vec<u64> = votes.iter().copied().filter(gives).map(|v| v.until).collect();
        if let (0, Some(asked)) = (of, self.votes.values().map(|vote| vote.asked).max()) {
            // Nobody who answers is left, and that was accepted.
            return Standing::Held { asked, until: u64::MAX };
        }
        if of > 0 && gave.len() >= need {
            gave.sort_unstable_by(|a, b| b.cmp(a));
            until.sort_unstable_by(|a, b| b.cmp(a));
            let notice = *self.since.get_or_insert(now) + NOTICE_MS;
            if self.steals && now < notice {
                return Standing::Missing(NoLease::Notice(notice));
            }
            // Whoever else had the lease would have it of so many that one of these isn't left.
            return Standing::Held { asked: gave[clears(of) - 1], until: until[need - 1] };
        }
        let others = || votes.iter().filter_map(|vote| vote.other.as_ref());
        let stolen = others().find_map(|other| match other {
            LeaseAnswer::Stolen(by) => Some(by.clone()),
            LeaseAnswer::Mine(_) | LeaseAnswer::Held(_) | LeaseAnswer::Silent(_) => None,
        });
        if let Some(by) = stolen {
            return Standing::Stolen(by);
        }
        let held = others().find_map(|other| match other {
            LeaseAnswer::Held(by) => Some(by.clone()),
            LeaseAnswer::Mine(_) | LeaseAnswer::Stolen(_) | LeaseAnswer::Silent(_) => None,
        });
        let silent = others().find_map(|other| match other {
            LeaseAnswer::Silent(why) => Some(why.clone()),
            LeaseAnswer::Mine(_) | LeaseAnswer::Held(_) | LeaseAnswer::Stolen(_) => None,
        });
        Standing::Missing(match (held, silent) {
            (Some(by), _) => NoLease::Held(by),
            (None, Some(why)) => {
                NoLease::Few { gave: gave.len() as u32, need: need as u32, of: of as u32, why }
            }
            (None, None) => NoLease::Asking,
        })
    }
}
