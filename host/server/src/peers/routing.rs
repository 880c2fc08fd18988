//! Decides whether this server can answer a request, or the leader of a cluster's pool must.
use crate::{problem::Problem, state::State};
use hyper::StatusCode;
use quorate_engine::Session;
use quorate_fleet::{Cluster, Leader, Phase, Refusal, Task};
use std::sync::Arc;

impl State {
    /// Fails if the fleet may be far behind the database. A short outage does not stop reads. After
    /// a long one, a revoked token must no longer work here, and a client should try another
    /// server.
    pub(crate) fn check_is_current(&self) -> Result<(), Problem> {
        let is_expired = self.membership.as_ref().is_some_and(|own| !own.is_alive());
        // The caller may have no token, so the cause is only in the log.
        match is_expired && self.stall().is_some() {
            true => {
                Err(Problem::storage("its database is unreachable, or another server has its name"))
            }
            false => Ok(()),
        }
    }

    /// Applies the other servers' changes, so that a request sees all that came before it.
    pub(crate) async fn refresh(self: &Arc<Self>) -> Result<(), Problem> {
        if self.is_shared() && self.stall().is_none() {
            // A failure stalls the journal.
            let _ = self.follow().await;
        }
        self.check_is_current()
    }

    /// Returns the pool's leader if it is another server.
    pub(crate) fn other_leader(&self, pool: &str) -> Option<Leader> {
        let instance = self.limits.instance?;
        self.fleet().leader(pool).filter(|leader| leader.instance != instance).cloned()
    }

    /// Sends the caller to the pool's leader if that is another server.
    pub(crate) fn prefer_leader(&self, pool: &str) -> Result<(), Problem> {
        self.other_leader(pool).map_or(Ok(()), |leader| Err(Problem::not_leader(pool, &leader)))
    }

    /// Sends the caller to the server that runs a task, or will. Only that has all of its output.
    pub(crate) fn prefer_runner(&self, task: &Task) -> Result<(), Problem> {
        let pool = self.fleet().clusters.get(&task.cluster).map(Cluster::pool);
        let is_unfinished = matches!(task.phase, Phase::Waiting | Phase::Running);
        pool.filter(|_| is_unfinished).map_or(Ok(()), |pool| self.prefer_leader(&pool))
    }

    /// Checks that this server leads a pool, for a request that reaches its nodes or its jobs.
    pub(crate) fn check_leads(&self, pool: &str) -> Result<(), Problem> {
        let Some(own) = self.membership.as_ref().filter(|it| !it.leads(pool)) else {
            return Ok(());
        };
        self.prefer_leader(pool)?;
        let (text, hint) = (format!("no server leads pool {pool}"), "see `quorate server list`");
        if own.peers().iter().any(|peer| peer.report.pools.contains(pool)) {
            return Err(Problem::new(StatusCode::SERVICE_UNAVAILABLE, "no-leader", text, hint));
        }
        let hint = format!("start a server with --pool {pool}, or choose another pool");
        Err(Refusal::conflict("unknown-pool", text, &hint).into())
    }

    /// Returns the session for a pool's jobs. It can change them only while this server leads.
    pub(crate) fn fenced(&self, session: Session, pool: &str) -> Session {
        match self.membership.as_ref().and_then(|own| own.fence(pool)) {
            Some(fence) => session.with_fence(fence),
            None => session,
        }
    }
}
