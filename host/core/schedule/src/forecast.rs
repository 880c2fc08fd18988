//! How the waves of a plan fit into its windows, were nodes to take as long as they did before.
use crate::{Moment, Policy};
use alloc::{collections::BTreeMap, vec::Vec};
use quorate_ring::NodeId;

/// When a job with windows could start, and what doesn't fit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Forecast {
    /// A node could start at once.
    pub is_open: bool,
    /// When the first node could start; none: never.
    pub starts: Option<Moment>,
    /// When that window closes; none: never.
    pub closes: Option<Moment>,
    /// None: it is known of no node how long it takes.
    pub fit: Option<Fit>,
}

/// How the nodes fit, wave after wave.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Fit {
    /// When the last node that starts would end.
    pub ends: Option<Moment>,
    /// Nodes without a past duration: each counts as the slowest of the others.
    pub unknown: Vec<NodeId>,
    /// Nodes that would still run when their window closes.
    pub run_over: Vec<NodeId>,
    /// Nodes that would wait for a later window than the first.
    pub later: Vec<NodeId>,
    /// Nodes for which no window would be left.
    pub left: Vec<NodeId>,
}

impl Forecast {
    /// The forecast for a job that begins at this time of the wall clock; none without windows.
    pub fn new(
        policy: &Policy,
        waves: &[Vec<NodeId>],
        durations: &BTreeMap<NodeId, u64>,
        wall: u64,
    ) -> Option<Self> {
        let windows = Some(&policy.windows).filter(|windows| !windows.is_empty())?;
        let starts = windows.next_open(wall);
        Some(Self {
            is_open: starts == Some(wall),
            starts: starts.and_then(|at| windows.moment(at)),
            closes: starts.and_then(|at| windows.moment(windows.next_change(at)?)),
            fit: fit(policy, waves, durations, starts),
        })
    }
}

fn fit(
    policy: &Policy,
    waves: &[Vec<NodeId>],
    durations: &BTreeMap<NodeId, u64>,
    mut next: Option<u64>,
) -> Option<Fit> {
    let windows = &policy.windows;
    let slowest = durations.values().max()?;
    let mut closes = next.and_then(|at| windows.next_change(at));
    let (mut fit, mut is_later) = (Fit::default(), false);
    for wave in waves {
        fit.unknown.extend(wave.iter().filter(|node| !durations.contains_key(node)));
        let Some(start) = next else {
            fit.left.extend(wave);
            continue;
        };
        if closes.is_some_and(|closes| closes <= start) {
            (closes, is_later) = (windows.next_change(start), true);
        }
        if is_later {
            fit.later.extend(wave);
        }
        let end = |node: &NodeId| start + durations.get(node).unwrap_or(slowest);
        fit.run_over.extend(wave.iter().filter(|node| closes.is_some_and(|at| at < end(node))));
        let end = wave.iter().map(end).fold(start, u64::max);
        fit.ends = windows.moment(end);
        next = windows.next_open(end + policy.node_done_pause_ms);
    }
    Some(fit)
}
