//! The checks of a job's nodes before it is continued.
use super::Continue;
use crate::{
    Error, Session,
    edges::Way,
    news::News,
    preflight::{Checks, Ground, allows_long_down, hides_restarts},
    remembered::login_of,
};
use quorate_journal::{History, JobView, Place, Record};
use quorate_ring::NodeId;
use quorate_runner::TakeUp;
use quorate_schedule::{Impact, NodeRun, Phase};
use std::collections::{BTreeMap, BTreeSet};

/// An interrupted run that began no longer ago always goes on: its node was checked then.
const RECENT_MS: u64 = 3_600_000;

/// An obstacle refuses the job, unless a node was cut off: that node may be stopped, and goes on
/// while no other starts. Gives the line that says so.
pub(super) fn start_none(take_up: &mut TakeUp, obstacle: Error) -> Result<String, Error> {
    if take_up.cut_off.is_empty() {
        return Err(obstacle);
    }
    take_up.only_go_on();
    Ok(format!("no other node is started: {}", obstacle.summary()))
}

/// Returns `true` if a node is still to run a stage that takes it down.
fn has_restarts_left(view: &JobView, take_up: &TakeUp) -> bool {
    let job = &view.job;
    let has_runs = job.in_phase(Phase::Waiting).next().is_some()
        || !take_up.cut_off.is_empty()
        || !take_up.again.is_empty();
    let mut later = job.policy().stages.iter().skip(job.stages().len());
    has_runs && job.policy().impact == Impact::Down
        || later.any(|stage| stage.impact == Impact::Down)
}

/// Returns those of `nodes` that `--ignore-down-nodes` doesn't skip: an earlier attempt left them
/// without a part of their data, so the scheduler runs them although they are down.
fn never_skipped(runs: &BTreeMap<NodeId, NodeRun>, nodes: &BTreeSet<NodeId>) -> BTreeSet<NodeId> {
    let lacks_data = |id: &NodeId| runs.get(id).is_some_and(|run| run.lacks_data);
    nodes.iter().copied().filter(lacks_data).collect()
}

/// The nodes that are looked at before a job goes on, and those that would run as well and aren't
/// looked at: no host has told their host ids yet, and whoever is there may be another node.
fn looked_at(view: &JobView, take_up: &TakeUp) -> (BTreeSet<NodeId>, BTreeSet<NodeId>) {
    let nodes = view.job.nodes().iter();
    // A node that was cut off may be stopped: it doesn't wait for a look at others that don't
    // start.
    let starts = take_up.stop_after != Some(0);
    let runs = |phase: Phase| phase == Phase::Running || phase == Phase::Waiting && starts;
    // Nor does anybody wait for a look at one that is away because it was told to reboot.
    let away = |id: &NodeId| take_up.cut_off.get(id).is_some_and(History::goes_down);
    let nodes = nodes.filter(|(id, run)| runs(run.phase) || take_up.again.contains(id));
    nodes
        .map(|(id, _)| *id)
        .chain(view.job.still_to_come().into_iter().filter(|_| starts))
        .filter(|id| !away(id))
        .partition(|id| !view.roster.unproved.contains(id))
}

/// Those that weren't started must be able to take the job. A node in the middle of its command,
/// which may be stopped, doesn't wait until they can: it goes on, and nothing else begins.
pub(super) async fn check(
    session: &Session,
    how: &Continue,
    Way { logins: transport, cluster, .. }: &Way,
    take_up: &mut TakeUp,
    down: Option<BTreeSet<NodeId>>,
    view: &mut JobView,
    news: &mut News,
) -> Result<(), Error> {
    let policy = &view.created.policy;
    let (topology, hosts) = (view.job.topology(), view.roster.hosts.as_slice());
    let caller = &session.caller;
    let lease_dir = login_of(&view.created)?.lease_dir;
    let ground = Ground { caller, transport, cluster, topology, hosts, lease_dir, down };
    let (nodes, unproved) = looked_at(view, take_up);
    if !unproved.is_empty() && policy.observes() && view.created.place == Place::Node {
        let keys: Vec<&str> = unproved.iter().map(|id| view.key(*id).0.as_str()).collect();
        let which = if keys.len() == 1 { "this node" } else { "these nodes" };
        caller.tell(&format!(
            "nothing looks at {which} before the job goes on, since no host has told the host id yet: {}",
            keys.join(", ")
        ));
    }
    let allow_long_down = how.allow_long_down || allows_long_down(&view.created)?;
    let checks = Checks {
        restarts: has_restarts_left(view, take_up),
        allow_long_down,
        never_skipped: never_skipped(view.job.nodes(), &nodes),
    };
    let mut told = Vec::new();
    if checks.restarts || hides_restarts(&view.created)? {
        // These go on whatever else is refused, so a long downtime of theirs refuses the whole job.
        let now = session.clock.now();
        let is_old = |run: &History| now.saturating_sub(run.start.now_ms) > RECENT_MS;
        let old = take_up.cut_off.iter().filter(|(id, run)| is_old(run) && !unproved.contains(id));
        let old = old.map(|(id, _)| *id).collect();
        told = ground.check_downtime(&view.created, &old, allow_long_down).await?;
    }
    match ground.check(&view.created, nodes, checks).await {
        Err(error) => told.push(start_none(take_up, error)?),
        Ok(warnings) => {
            let new: Vec<String> = warnings.into_iter().filter(|it| !told.contains(it)).collect();
            told.extend(new);
        }
    }
    let warnings = told.into_iter().map(|text| Record::Warning { text }).collect();
    news.learn(session.clock.now(), view, warnings)
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_fixtures::{Cluster, created, view_of};
    use quorate_schedule::Policy;

    #[test]
    fn retried_node_that_lacks_data_keeps_the_downtime_check() {
        let run = |lacks_data| NodeRun { lacks_data, ..NodeRun::default() };
        let runs = [(NodeId(0), run(false)), (NodeId(1), run(true)), (NodeId(2), run(true))];
        let retried = [NodeId(0), NodeId(1)].into();
        assert_eq!(never_skipped(&runs.into(), &retried), [NodeId(1)].into());
    }

    #[test]
    fn a_node_that_has_not_told_its_host_id_is_not_looked_at() {
        let topology = Cluster::new("dc1 r1 3").keyspace("shop", "dc1=3").topology();
        let mut view = view_of(created(topology, Policy::default()), 0);
        view.roster.unproved = [NodeId(1)].into();
        let (looked, unproved) = looked_at(&view, &TakeUp::default());
        assert_eq!(looked, [NodeId(0), NodeId(2)].into());
        assert_eq!(unproved, [NodeId(1)].into());
        // Nothing starts: nobody waits for a look.
        let none = TakeUp { stop_after: Some(0), ..TakeUp::default() };
        assert_eq!(looked_at(&view, &none).0, BTreeSet::new());
    }
}
