//! Forecasts how a plan's waves fit into its windows, assuming that nodes take as long as before.
use crate::{Policy, ZonedTime};
use alloc::{collections::BTreeMap, vec::Vec};
use quorate_ring::NodeId;

/// When a job with windows could start, and what doesn't fit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WindowForecast {
    /// A node could start at once.
    pub is_open: bool,
    /// When the first node could start. `None` means never.
    pub starts_at: Option<ZonedTime>,
    /// When that window closes. `None` means never.
    pub closes_at: Option<ZonedTime>,
    /// `None` if no node has a known duration.
    pub wave_fit: Option<WindowFit>,
}

/// How the nodes fit, wave after wave.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct WindowFit {
    /// When the last node that starts would end.
    pub ends_at: Option<ZonedTime>,
    /// Nodes without a past duration: each counts as the slowest of the others.
    pub unknown_duration: Vec<NodeId>,
    /// Nodes that would still run when their window closes.
    pub overrunning: Vec<NodeId>,
    /// Nodes that would wait for a later window than the first.
    pub in_later_window: Vec<NodeId>,
    /// Nodes for which no window would be left.
    pub without_window: Vec<NodeId>,
}

impl WindowForecast {
    /// Computes the forecast for a job that starts at the wall-clock time `wall`. Returns `None` if
    /// the policy has no windows.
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
            starts_at: starts.and_then(|at| windows.zoned_time(at)),
            closes_at: starts.and_then(|at| windows.zoned_time(windows.next_change(at)?)),
            wave_fit: fit_waves(policy, waves, durations, starts),
        })
    }
}

fn fit_waves(
    policy: &Policy,
    waves: &[Vec<NodeId>],
    durations: &BTreeMap<NodeId, u64>,
    mut next: Option<u64>,
) -> Option<WindowFit> {
    let windows = &policy.windows;
    let slowest = durations.values().max()?;
    let mut closes = next.and_then(|at| windows.next_change(at));
    let (mut fit, mut is_later) = (WindowFit::default(), false);
    for wave in waves {
        fit.unknown_duration.extend(wave.iter().filter(|node| !durations.contains_key(node)));
        let Some(start) = next else {
            fit.without_window.extend(wave);
            continue;
        };
        if closes.is_some_and(|closes| closes <= start) {
            (closes, is_later) = (windows.next_change(start), true);
        }
        if is_later {
            fit.in_later_window.extend(wave);
        }
        let end = |node: &NodeId| start + durations.get(node).unwrap_or(slowest);
        fit.overrunning.extend(wave.iter().filter(|node| closes.is_some_and(|at| at < end(node))));
        let end = wave.iter().map(end).fold(start, u64::max);
        fit.ends_at = windows.zoned_time(end);
        next = windows.next_open(end + policy.node_done_pause_ms);
    }
    Some(fit)
}
