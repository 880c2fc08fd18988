//! Checks the certificates of each cluster's nodes once a day, so that none expires unnoticed.
//!
//! The command that offers `check-certificates` reads them in a dry run, and judges them.
use crate::{alarms::AlarmKind, requests::readings, state::State, supervisor::begin_round};
use quorate_fleet::Cluster;
use quorate_views::DryRunReport;
use std::{collections::BTreeMap, sync::Arc, time::Duration};
use tokio::time::{Instant, sleep};

/// A server that has just started has more urgent reads to make. It waits for this many probes,
/// and at most for [`MAX_FIRST_PAUSE`].
const PROBES_BEFORE: u32 = 100;
const MAX_FIRST_PAUSE: Duration = Duration::from_secs(600);

/// The pause between two clusters. A thousand clusters get their turn within two hours.
const PAUSE: Duration = Duration::from_secs(2);
const IDLE_PAUSE: Duration = Duration::from_secs(60);

/// The longest check: the time limit of a dry run, with its cleanup.
const CHECK_TIME: Duration = Duration::from_secs(720);

const DAY: Duration = Duration::from_secs(24 * 3600);

/// The pause after an incomplete check, and while an alarm waits for its end.
const HOUR: Duration = Duration::from_secs(3600);

/// The time within which a restarted server raises this alarm again.
pub(crate) const RECURS_WITHIN: Duration = Duration::from_secs(3 * 3600);

/// The state of one cluster.
struct Watch {
    next_at: Instant,
    alarm: Option<String>,
    /// The cause of the last failure, so that the log has it once.
    failure: Option<String>,
}

impl Watch {
    /// Applies a check. Returns a failure that is new. Only a complete check ends an alarm.
    fn update(&mut self, cluster: &str, result: Result<DryRunReport, String>) -> Option<String> {
        let (findings, failure) = match result {
            Ok(report) => (report.findings, report.problems.into_iter().next().map(|it| it.text)),
            Err(why) => (Vec::new(), Some(why)),
        };
        match findings.as_slice() {
            [] if failure.is_some() => {}
            [] => self.alarm = None,
            [only] => self.alarm = Some(format!("{cluster}: {only}")),
            [first, others @ ..] => {
                self.alarm = Some(format!("{cluster}: {first} (and {} more)", others.len()));
            }
        }
        let is_settled = failure.is_none() && self.alarm.is_none();
        self.next_at = Instant::now() + if is_settled { DAY } else { HOUR };
        let earlier = std::mem::replace(&mut self.failure, failure.clone());
        failure.filter(|failure| earlier.as_ref() != Some(failure))
    }
}

/// Runs until it is dropped.
pub(crate) async fn run(state: Arc<State>) {
    let mut watches = BTreeMap::new();
    let mut pause = (state.options.probe_interval * PROBES_BEFORE).min(MAX_FIRST_PAUSE);
    loop {
        begin_round(pause + CHECK_TIME);
        sleep(pause).await;
        pause = IDLE_PAUSE;
        if let Some(cluster) = next_cluster(&state, &mut watches) {
            let (name, result) = (&cluster.name, readings::certificates(&state, &cluster).await);
            let result = result.map_err(|problem| problem.error.text);
            if let Some(why) = watches.get_mut(name).and_then(|watch| watch.update(name, result)) {
                state.log(&format!("{name}: cannot check the certificates of all nodes: {why}"));
            }
            pause = PAUSE;
        }
        let alarm = |(name, watch): (&String, &Watch)| Some((name.clone(), watch.alarm.clone()?));
        state.set_alarms(AlarmKind::NodeCertificate, watches.iter().filter_map(alarm).collect());
    }
}

/// Keeps a watch for each of this server's clusters, and returns the one that is longest overdue.
fn next_cluster(state: &State, watches: &mut BTreeMap<String, Watch>) -> Option<Cluster> {
    let (fleet, now) = (state.fleet(), Instant::now());
    let is_watched = |cluster: &&Cluster| cluster.life.is_ready() && state.leads(cluster);
    watches.retain(|name, _| fleet.clusters.get(name).is_some_and(|it| is_watched(&it)));
    for cluster in fleet.clusters.values().filter(is_watched) {
        let first = Watch { next_at: now, alarm: None, failure: None };
        watches.entry(cluster.name.clone()).or_insert(first);
    }
    let due = watches.iter().filter(|(_, watch)| watch.next_at <= now);
    fleet.clusters.get(due.min_by_key(|(_, watch)| watch.next_at)?.0).cloned()
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_views::CheckRemark;

    #[test]
    fn only_a_complete_check_ends_the_alarm() {
        let mut watch = Watch { next_at: Instant::now(), alarm: None, failure: None };
        let report = |findings: &[&str], problem: Option<&str>| DryRunReport {
            findings: findings.iter().map(|text| (*text).to_owned()).collect(),
            problems: Vec::from_iter(problem.map(CheckRemark::of_job)),
            ..DryRunReport::default()
        };
        assert_eq!(watch.update("prod", Ok(report(&["a", "b"], Some("down")))).unwrap(), "down");
        assert_eq!(watch.update("prod", Ok(report(&[], Some("down")))), None);
        assert_eq!(watch.update("prod", Err("no seed".into())).unwrap(), "no seed");
        assert_eq!(watch.alarm.as_deref(), Some("prod: a (and 1 more)"));
        assert!(watch.next_at <= Instant::now() + HOUR);
        watch.update("prod", Ok(report(&[], None)));
        assert!(watch.alarm.is_none() && watch.next_at > Instant::now() + HOUR);
    }
}
