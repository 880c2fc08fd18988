//! Takes the pools that have no living leader, and gives up those that another server should lead.
use crate::{
    live::lock,
    membership::Membership,
    problem::Problem,
    state::{Change, State},
};
use quorate_fleet::{Fleet, Leader, LeaderEnd, Record};
use std::{
    collections::BTreeSet,
    sync::{Arc, atomic::Ordering},
};

type Decision = fn(&State, &Membership, &Fleet, &str, u64) -> Vec<Record>;

/// Commits a decision about each pool that is known, or that this server may lead.
async fn decide_for_pools(state: &Arc<State>, decide: Decision) -> Result<(), Problem> {
    let shared = state.clone();
    let for_all = move |fleet: &Fleet, now| {
        let Some(own) = &shared.membership else { return Vec::new() };
        let pools = BTreeSet::from_iter(fleet.pools.keys().chain(&own.options.pools));
        pools.into_iter().flat_map(|pool| decide(&shared, own, fleet, pool, now)).collect()
    };
    if for_all(&state.fleet(), state.now()).is_empty() {
        return Ok(());
    }
    // Not `record`: these records are about clusters that this server does not lead yet.
    state.commit(None, move |fleet, now| Ok((Change::from(for_all(fleet, now)), ()))).await
}

fn usual_decision(
    state: &State,
    own: &Membership,
    fleet: &Fleet,
    pool: &str,
    now: u64,
) -> Vec<Record> {
    let is_drained = fleet.drained.contains(&own.name);
    if fleet.leads(Some(own.instance), pool) {
        let yields = fleet.wants_other_leader(pool, now) && own.has_standby(fleet, pool, &own.name);
        return match (is_drained, yields) {
            (true, _) => fleet.end_leadership(pool, LeaderEnd::Drained),
            (false, true) => fleet.end_leadership(pool, LeaderEnd::Blind),
            (false, false) => Vec::new(),
        };
    }
    let known = fleet.pools.get(pool);
    let is_lost =
        known.is_some_and(|it| lock(&own.heartbeat).lost_terms.get(pool) == Some(&it.term));
    if fleet.leader(pool).is_some() && !is_lost {
        return Vec::new();
    }
    let timeout_ms = own.options.leader_timeout.as_millis() as u64;
    let is_candidate = own.options.pools.contains(pool)
        && own.is_alive()
        && !is_drained
        && !own.is_leaving.load(Ordering::Relaxed)
        // The standby gets the first chance.
        && fleet.blind_handover(pool, &own.name).is_none_or(|at| now >= at + timeout_ms);
    let (server, url) = (own.name.clone(), state.url.clone());
    match (is_candidate, fleet.leader(pool)) {
        (true, _) => fleet.elect(pool, Leader { server, instance: own.instance, url }),
        (false, Some(_)) => fleet.end_leadership(pool, LeaderEnd::Lost),
        (false, None) => Vec::new(),
    }
}

/// Makes one round of the election.
pub(crate) async fn take_free_pools(state: &Arc<State>) -> Result<(), Problem> {
    decide_for_pools(state, usual_decision).await
}

/// Runs until it is dropped.
pub(super) async fn run(state: Arc<State>) {
    let (Some(own), mut head) = (&state.membership, state.head.subscribe()) else { return };
    loop {
        // A failure is logged, and the next heartbeat begins another round.
        let _ = take_free_pools(&state).await;
        tokio::select! {
            _ = head.changed() => {}
            () = own.beaten.notified() => {}
        }
    }
}

/// Gives up this server's pools for a shutdown: all, or only those that have a standby.
pub(crate) async fn give_up_pools(state: &Arc<State>, needs_standby: bool) -> Result<(), Problem> {
    fn any(_: &State, own: &Membership, fleet: &Fleet, pool: &str, _: u64) -> Vec<Record> {
        match fleet.leads(Some(own.instance), pool) {
            true => fleet.end_leadership(pool, LeaderEnd::Shutdown),
            false => Vec::new(),
        }
    }
    fn with_standby(
        it: &State,
        own: &Membership,
        fleet: &Fleet,
        pool: &str,
        now: u64,
    ) -> Vec<Record> {
        match own.has_standby(fleet, pool, &own.name) {
            true => any(it, own, fleet, pool, now),
            false => Vec::new(),
        }
    }
    decide_for_pools(state, if needs_standby { with_standby } else { any }).await
}
