//! Checks each schedule by label on each of its clusters, whenever one of the two has changed.
//!
//! Only a cluster's leader does so, because only it must have the plugins and files.
use crate::{problem::Problem, requests::specs, state::State, supervisor::begin_round};
use quorate_fleet::{Cluster, Fleet, MemberCheck, Schedule, TaskRequest, Token};
use std::{collections::HashMap, sync::Arc, time::Duration};
use tokio::time::{Instant, sleep};

const PAUSE: Duration = Duration::from_millis(500);

/// The number of checks whose results are written together.
const BATCH: usize = 50;

/// The versions of a member and of its cluster. No other pair of objects has had them.
type Versions = (u64, u64);

fn versions(fleet: &Fleet, schedule: &Schedule) -> Option<Versions> {
    Some((schedule.version, fleet.clusters.get(&schedule.spec.cluster)?.version))
}

/// Runs until it is dropped.
pub(crate) async fn run(state: Arc<State>) {
    let mut checked = HashMap::<String, (Versions, Instant)>::new();
    loop {
        begin_round(PAUSE);
        let mut results = Vec::new();
        for (schedule, cluster, author) in due_members(&state, &mut checked) {
            let result = check(&state, &author, &cluster, schedule.spec.request).await;
            let result = result.map_err(|problem| problem.error.text);
            results.push((schedule.name, (schedule.version, cluster.version), result));
        }
        let now = Instant::now();
        let done = Vec::from_iter(results.iter().map(|(name, at, _)| (name.clone(), (*at, now))));
        let decide = move |fleet: &Fleet, now| {
            let records = results.iter().filter_map(|(name, checked, result)| {
                let schedule = fleet.schedules.get(name)?;
                let is_current = versions(fleet, schedule) == Some(*checked);
                fleet.member_record(schedule, result, now).filter(|_| is_current)
            });
            records.collect()
        };
        // After a failed write, the next round checks the same members again.
        if !done.is_empty() && state.record(decide).await.is_ok() {
            checked.extend(done);
        }
        sleep(PAUSE).await;
    }
}

/// Returns the members to check next. A held one is checked again and again, because its cause may
/// end without a new version, as when a plugin is installed.
fn due_members(
    state: &State,
    checked: &mut HashMap<String, (Versions, Instant)>,
) -> Vec<(Schedule, Cluster, Token)> {
    let fleet = state.fleet();
    checked.retain(|name, _| fleet.schedules.contains_key(name));
    let mut due = Vec::from_iter(fleet.schedules.values().filter_map(|schedule| {
        let (author, cluster) =
            (fleet.author_of(schedule)?, fleet.clusters.get(&schedule.spec.cluster)?);
        let last = checked.get(&schedule.name);
        let last = last.filter(|(seen, _)| versions(&fleet, schedule) == Some(*seen));
        let is_due = last.is_none_or(|(_, at)| {
            schedule.is_held() && at.elapsed() >= 4 * state.options.probe_interval
        });
        (is_due && cluster.life.is_ready() && state.leads(cluster)).then_some((
            last.map(|(_, at)| *at),
            schedule,
            cluster,
            author,
        ))
    }));
    due.sort_by_key(|(last, schedule, ..)| (*last, !schedule.is_held()));
    let first = due.into_iter().take(BATCH);
    first.map(|(_, own, cluster, author)| (own.clone(), cluster.clone(), author.clone())).collect()
}

async fn check(
    state: &Arc<State>,
    author: &Token,
    cluster: &Cluster,
    mut request: TaskRequest,
) -> Result<MemberCheck, Problem> {
    // The member's own consent takes the place of this one.
    request.confirm.push(cluster.name.clone());
    let class =
        |keeps_backups| specs::check_and_class(state, author, (cluster, &request), keeps_backups);
    let (needs, consequence) = class(false).await?;
    let without_purge =
        if consequence.needs_consent() { class(true).await?.1 } else { consequence };
    Ok(MemberCheck { needs, consequence, without_purge })
}
