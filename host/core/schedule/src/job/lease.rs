//! Other jobs in the eyes of a job: without the lease on the cluster it starts nothing, and what
//! runs goes to its end; a node where another is at work is tried again later.
use super::{Job, Phase};
use crate::{NoLease, Reason, Standing, StopCause, Transition};
use alloc::string::String;
use quorate_ring::NodeId;

/// How long a node that another job keeps this one away from isn't tried again.
const FENCED_MS: u64 = 60_000;

/// Whether the job only waits for its window, and so needs no lease.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Idle {
    is_idle: bool,
    /// When it last stopped being idle. A lease from before that may have been given back.
    ended_at: u64,
}

impl Job {
    /// Returns `true` while the job only waits for its window. Its lease is given back meanwhile.
    pub fn is_idle(&self) -> bool {
        self.idle.is_idle
    }

    /// Drops the lease when the window is closed and no node is at work. Runs that wait for a claim
    /// on replicas are not at work.
    pub(super) fn follow_idleness(&mut self, now: u64) {
        let waits =
            |id: NodeId| matches!(self.holds.get(&id), Some(Reason::Window(_) | Reason::Paused(_)));
        let is_idle = self.calendar.closed.is_some() && self.active().all(waits);
        if is_idle && self.lease.is_some() {
            self.needs_lease();
        }
        if core::mem::replace(&mut self.idle.is_idle, is_idle) && !is_idle {
            self.idle.ended_at = now;
        }
    }

    /// From now on the job starts nothing without the lease.
    pub fn needs_lease(&mut self) {
        self.lease = Some(Standing::Missing(NoLease::Asking));
    }

    /// Another job is at work on a node that this one was about to begin.
    pub(super) fn fenced(&mut self, node: NodeId, by: String, now: u64) {
        if self.phase(node) == Some(Phase::Running) {
            self.put_back(node, now);
            let reason = Reason::Fenced { by, until: now.saturating_add(FENCED_MS) };
            self.step(Transition::Held { node, reason }, now);
        }
    }

    /// Why a node isn't tried again yet, if it isn't.
    pub(super) fn still_fenced(&self, node: NodeId, now: u64) -> Option<Reason> {
        match self.state.nodes.get(&node)?.held.as_ref()? {
            // Where the clock was set back since, it isn't kept away for as much longer.
            reason @ Reason::Fenced { until, .. } if now < *until && *until <= now + FENCED_MS => {
                Some(reason.clone())
            }
            _ => None,
        }
    }

    /// Takes in how the job stands to the lease. One that was stolen is gone for this run.
    pub(super) fn leased(&mut self, standing: Standing, now: u64) {
        if let Standing::Stolen(by) = &standing {
            self.stop(StopCause::Stolen(by.clone()), now);
        }
        if let Standing::Held { asked, .. } = standing
            && (self.idle.is_idle || asked < self.idle.ended_at)
        {
            return;
        }
        // What was seen before another job gave way may not show what that one had begun.
        let waited = |lease: &Option<Standing>| {
            matches!(lease, Some(Standing::Missing(NoLease::Notice(_) | NoLease::Held(_))))
        };
        if waited(&self.lease) && matches!(standing, Standing::Held { .. }) {
            self.newest = None;
        }
        self.lease = Some(standing);
    }

    /// Why the job may start nobody, if it needs a lease and has none that is known to hold now.
    pub(super) fn no_lease(&self, now: u64) -> Option<Reason> {
        let why = match self.lease.as_ref()? {
            standing if standing.allows_starts(now) => return None,
            Standing::Held { .. } => NoLease::Asking,
            // The next answer says that it is over.
            Standing::Missing(NoLease::Notice(until)) if *until <= now => NoLease::Asking,
            Standing::Missing(why) => why.clone(),
            // That has stopped the job.
            Standing::Stolen(by) => NoLease::Held(by.clone()),
        };
        Some(Reason::NoLease(why))
    }
}
