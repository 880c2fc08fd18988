//! The time that each node took in past jobs, from which a plan forecasts a new one.
use crate::{EngineError, JobStatus, Session};
use quorate_ring::{HostId, NodeId, Topology};
use quorate_store::JobLock;
use std::collections::BTreeMap;

/// The number of past jobs that are searched for durations.
const MAX_PAST_JOBS: usize = 20;

/// Returns each node's duration in milliseconds, from the newest job of this command that confirmed
/// the node. Nodes are matched by host id.
pub(crate) async fn past_durations(
    session: &Session,
    command: &str,
    saved_cluster: Option<&str>,
    topology: &Topology,
) -> Result<BTreeMap<NodeId, u64>, EngineError> {
    let mut durations = BTreeMap::new();
    let known: BTreeMap<&HostId, NodeId> =
        topology.ids().filter_map(|id| Some((topology.node(id).host_id.as_ref()?, id))).collect();
    let newest_first = session.store.newest_jobs(None, MAX_PAST_JOBS).await?;
    let mut jobs = Vec::from_iter(newest_first.into_iter().map(|position| position.job));
    // A running job has not measured all its nodes, and its summary may have to be waited for.
    jobs.retain(|job| JobLock::is_held(&session.home, job) != Ok(true));
    // Skip the jobs that cannot be read.
    let statuses = session.job_statuses(&jobs).await.unwrap_or_default();
    for JobStatus { summary, .. } in statuses.into_iter().flatten() {
        if durations.len() == known.len() {
            break;
        }
        // In a fleet, many clusters may have the same name in Cassandra.
        if saved_cluster.zip(summary.saved_cluster).is_some_and(|(own, other)| own != other) {
            continue;
        }
        if summary.command_name != command || summary.cluster != topology.cluster.as_str() {
            continue;
        }
        let Ok(past) = session.view(&summary.job).await else { continue };
        if !topology.is_same_cluster(past.job.topology()) {
            continue;
        }
        for (id, run) in past.job.nodes() {
            let host = past.job.topology().node(*id).host_id.as_ref();
            let Some(node) = host.and_then(|host| known.get(host)) else { continue };
            if let (Some(start), Some(end)) = (run.started_at, run.confirmed_at) {
                durations.entry(*node).or_insert(end.saturating_sub(start));
            }
        }
    }
    Ok(durations)
}
