//! Watches the age of each cluster's repairs and backups, and records when one is late.
//!
//! It connects to no node: the health monitor reads the tables together with the ring. So a cluster
//! that cannot be reached still becomes overdue.
use crate::{
    live::{TableRead, coverage_snapshot::CoverageSnapshot},
    state::State,
    supervisor::begin_round,
};
use quorate_engine::EngineError;
use quorate_fleet::{Cluster, Fleet, is_from_the_future};
use quorate_journal::coverage::ClusterHistory;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};
use tokio::time::{MissedTickBehavior, sleep};

/// All histories are read again after this many probe intervals, which is five minutes. That finds
/// the progress of running repairs, and jobs that were run outside the server.
const INTERVALS_PER_RELOAD: u32 = 20;

/// The time for which changes are collected into one round.
const BATCH_DELAY: Duration = Duration::from_millis(200);

/// Runs until it is dropped.
pub(crate) async fn run(state: Arc<State>) {
    let mut ticks = tokio::time::interval(state.options.probe_interval);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let (mut until_reload, mut logged) = (0, BTreeSet::new());
    loop {
        begin_round(state.options.probe_interval);
        let is_tick = tokio::select! {
            _ = ticks.tick() => true,
            () = state.live.history_changed.notified() => false,
        };
        let mut stale = std::mem::take(&mut *state.live.stale_histories.lock());
        if is_tick {
            let (fleet, mut known) = (state.fleet(), state.live.coverage.lock());
            let is_own = |name: &String| fleet.clusters.get(name).is_some_and(|it| state.leads(it));
            known.retain(|name, _| is_own(name));
            let is_ahead =
                |last: &Arc<CoverageSnapshot>| is_from_the_future(last.status.at, state.now());
            let is_due =
                |name: &&String| until_reload == 0 || known.get(*name).is_none_or(is_ahead);
            for name in fleet.clusters.keys().filter(is_due).filter(|name| is_own(name)) {
                stale.entry(name.clone()).or_default();
            }
            until_reload = (until_reload + 1) % INTERVALS_PER_RELOAD;
        }
        let (mut histories, problems) = load(&state, stale).await;
        for problem in problems.into_iter().filter(|problem| logged.insert(problem.clone())) {
            state.log(&problem);
        }
        for (name, known) in state.live.coverage.lock().iter().filter(|_| is_tick) {
            histories.entry(name.clone()).or_insert_with(|| known.history.clone());
        }
        judge(&state, histories).await;
        sleep(BATCH_DELAY).await;
    }
}

/// Returns the current histories of these clusters, and the reasons why some are incomplete.
async fn load(
    state: &State,
    stale: BTreeMap<String, Option<TableRead>>,
) -> (BTreeMap<String, Arc<ClusterHistory>>, Vec<String>) {
    let describe = |it: EngineError| format!("cannot check repairs and backups: {}", it.summary());
    let (session, mut histories) = (&state.session, BTreeMap::new());
    if stale.is_empty() {
        return (histories, Vec::new());
    }
    let mut problems = match session.update_histories().await {
        Ok(problems) => problems,
        Err(error) => return (histories, vec![describe(error)]),
    };
    for (name, read) in stale {
        let Some(ring) = state.fleet().clusters.get(&name).map(Cluster::identity) else { continue };
        let mut history = match read {
            Some((ring, tables)) => session.save_tables(&ring.overview.topology, tables).await,
            None => session.history(ring.clone()).await.map(Option::unwrap_or_default),
        };
        // Not only after a jump: a job that began before it keeps the old time until it ends.
        if history.as_ref().is_ok_and(|read| is_from_the_future(read.newest_time(), state.now())) {
            problems.push(format!("{name}: repairs and backups with future dates do not count"));
            history = session.forget_future(ring).await;
        }
        match history {
            Ok(history) => drop(histories.insert(name, Arc::new(history))),
            Err(error) => problems.push(describe(error)),
        }
    }
    (histories, problems)
}

/// Publishes the status of these clusters, and records the alarms that begin or end.
async fn judge(state: &Arc<State>, histories: BTreeMap<String, Arc<ClusterHistory>>) {
    let (mut alarms, mut drills, mut duties) = (Vec::new(), Vec::new(), Vec::new());
    for (name, history) in histories {
        let fleet = state.fleet();
        let ready = fleet.clusters.get(&name).filter(|cluster| cluster.life.is_ready());
        let Some(cluster) = ready.filter(|it| state.leads(it)) else {
            continue;
        };
        let snapshot = CoverageSnapshot::new(&fleet, cluster, history, state.now());
        let repairs = snapshot.repair_alarm().unwrap_or_else(|| cluster.repair_alarm.clone());
        alarms.push((name.clone(), repairs, snapshot.is_backup_overdue()));
        drills.push((name.clone(), snapshot.is_drill_overdue()));
        duties.push((name.clone(), snapshot.duties_on_record()));
        state.live.coverage.lock().insert(name, Arc::new(snapshot));
    }
    let decide = move |fleet: &Fleet, _| {
        let changes = alarms.iter().map(|(name, it, late)| fleet.coverage_records(name, it, *late));
        let drills = drills.iter().filter_map(|(name, late)| fleet.drill_record(name, *late));
        let duties = duties.iter().filter_map(|(name, found)| fleet.duty_record(name, found));
        changes.flatten().chain(drills).chain(duties).collect()
    };
    // After a failed write, the fleet still has the old alarms, so the next round tries again.
    let _ = state.record(decide).await;
}
