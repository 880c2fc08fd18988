//! Lists each cluster's saved store, so that a backup which others have deleted stops counting.
//!
//! One node reads the store's index. The cost does not depend on the size of the backups.
use crate::{alarms::AlarmKind, requests::readings, state::State, supervisor::begin_round};
use quorate_fleet::Cluster;
use std::{
    collections::HashMap,
    sync::Arc,
    time::{Duration, Instant},
};

/// The limit spreads a fleet's reads, and leaves room for those of the dashboard.
const STORES_PER_ROUND: usize = 4;

/// The number of failed lists in a row that raises the alarm.
const FAILURES_FOR_ALARM: u32 = 3;

/// The last try to list a cluster's store.
struct LastTry {
    at: Instant,
    /// The number of failures since the last success.
    failures: u32,
    /// The cause of the last failure.
    cause: String,
}

impl LastTry {
    /// Returns the time of the next try. With the default probe interval, that is after an hour; a
    /// minute after a failure; and five minutes while the alarm lasts.
    fn next_at(&self, probe_interval: Duration) -> Instant {
        let intervals = match self.failures {
            0 => 240,
            1..FAILURES_FOR_ALARM => 4,
            _ => 20,
        };
        self.at + probe_interval * intervals
    }

    fn alarm(&self, cluster: &str) -> Option<(String, String)> {
        (self.failures >= FAILURES_FOR_ALARM).then(|| {
            let text = format!(
                "cannot read the backup store of {cluster}, so its backups may be gone: {}; try \
                 `quorate backups list -c {cluster}`",
                self.cause
            );
            (cluster.into(), text)
        })
    }
}

/// Runs until it is dropped.
pub(crate) async fn run(state: Arc<State>) {
    let (interval, mut tries) = (state.options.probe_interval, HashMap::new());
    loop {
        begin_round(interval);
        tokio::time::sleep(interval).await;
        let mut reads = Vec::new();
        for name in take_due(watched_clusters(&state), &mut tries, interval, Instant::now()) {
            let Some(cluster) = state.fleet().clusters.get(&name).cloned() else { continue };
            state.live.backup_lists.expire(&name);
            reads.push((name, readings::backups(&state, &cluster)));
        }
        for (name, read) in reads {
            let problem = read.finished().await.err();
            let Some(last) = tries.get_mut(&name) else { continue };
            // A cluster without a saved store names one in each of its jobs.
            match problem.filter(|problem| problem.code != readings::NO_STORE) {
                Some(problem) => {
                    last.failures = last.failures.saturating_add(1);
                    last.cause = problem.error.text;
                }
                None => last.failures = 0,
            }
        }
        let alarms = tries.iter().filter_map(|(name, last)| last.alarm(name));
        state.set_alarms(AlarmKind::BackupStore, alarms.collect());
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

/// Returns the clusters of this round, and notes their turn. The longest overdue comes first.
fn take_due(
    mut names: Vec<String>,
    tries: &mut HashMap<String, LastTry>,
    probe_interval: Duration,
    now: Instant,
) -> Vec<String> {
    tries.retain(|name, _| names.contains(name));
    let due_at = |name: &String| tries.get(name).map(|last| last.next_at(probe_interval));
    names.retain(|name| due_at(name) <= Some(now));
    names.sort_by_key(due_at);
    names.truncate(STORES_PER_ROUND);
    for name in &names {
        let first = LastTry { at: now, failures: 0, cause: String::new() };
        tries.entry(name.clone()).or_insert(first).at = now;
    }
    names
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stores_take_turns_and_none_starves() {
        let (mut tries, start) = (HashMap::new(), Instant::now());
        let rounds = [0, 240, 241, 242].map(|seconds| {
            let names = "abcdef".chars().map(String::from).collect();
            let now = start + Duration::from_secs(seconds);
            take_due(names, &mut tries, Duration::from_secs(1), now).concat()
        });
        assert_eq!(rounds, ["abcd", "efab", "cd", ""]);
    }

    #[test]
    fn failed_list_is_soon_repeated_and_then_alarms() {
        let at = Instant::now();
        let found = [0, 2, 3].map(|failures| {
            let last = LastTry { at, failures, cause: String::new() };
            ((last.next_at(Duration::from_secs(15)) - at).as_secs(), last.alarm("a").is_some())
        });
        assert_eq!(found, [(3600, false), (60, false), (300, true)]);
    }
}
