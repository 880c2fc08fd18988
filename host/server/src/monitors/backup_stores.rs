//! Lists each cluster's saved store, so that a backup which others have deleted stops counting.
//!
//! One node reads the store's index. The cost does not depend on the size of the backups.
use crate::{requests::readings, state::State, supervisor::begin_round};
use quorate_fleet::Cluster;
use std::{
    collections::HashMap,
    sync::Arc,
    time::{Duration, Instant},
};

/// A store is listed again after this many probe intervals, which is an hour.
const INTERVALS_PER_LISTING: u32 = 240;

/// The limit spreads a fleet's reads, and leaves room for those of the dashboard.
const STORES_PER_ROUND: usize = 4;

/// Runs until it is dropped.
pub(crate) async fn run(state: Arc<State>) {
    let (interval, mut listed_at) = (state.options.probe_interval, HashMap::new());
    loop {
        begin_round(interval);
        tokio::time::sleep(interval).await;
        let (watched, pause) = (watched_clusters(&state), interval * INTERVALS_PER_LISTING);
        let mut reads = Vec::new();
        for name in take_due(watched, &mut listed_at, pause, Instant::now()) {
            let Some(cluster) = state.fleet().clusters.get(&name).cloned() else { continue };
            state.live.backup_lists.expire(&name);
            reads.push((name, readings::backups(&state, &cluster)));
        }
        for (name, read) in reads {
            if let Err(problem) = read.finished().await {
                let why = &problem.error.text;
                state.log(&format!("{name}: cannot check for deleted backups: {why}"));
            }
        }
    }
}

/// Returns the names of this server's clusters that should have a backup in a store.
fn watched_clusters(state: &State) -> Vec<String> {
    let is_watched = |cluster: &&Cluster| {
        let coverage = state.live.coverage(&cluster.name);
        cluster.life.is_ready()
            && state.leads(cluster)
            && coverage.is_some_and(|known| !known.history.expected_backups().is_empty())
    };
    let fleet = state.fleet();
    fleet.clusters.values().filter(is_watched).map(|cluster| cluster.name.clone()).collect()
}

/// Returns the clusters of this round, and notes their turn. The longest wait comes first.
fn take_due(
    mut names: Vec<String>,
    listed_at: &mut HashMap<String, Instant>,
    pause: Duration,
    now: Instant,
) -> Vec<String> {
    listed_at.retain(|name, _| names.contains(name));
    names.retain(|name| listed_at.get(name).is_none_or(|at| *at + pause <= now));
    names.sort_by_key(|name| listed_at.get(name).copied());
    names.truncate(STORES_PER_ROUND);
    listed_at.extend(names.iter().map(|name| (name.clone(), now)));
    names
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stores_take_turns_and_none_starves() {
        let (mut listed_at, start) = (HashMap::new(), Instant::now());
        let rounds = [0, 60, 61, 62].map(|seconds| {
            let names = "abcdef".chars().map(String::from).collect();
            let now = start + Duration::from_secs(seconds);
            take_due(names, &mut listed_at, Duration::from_secs(60), now).concat()
        });
        assert_eq!(rounds, ["abcd", "efab", "cd", ""]);
    }
}
