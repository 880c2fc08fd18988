//! The time that each node took in past jobs, from which a plan forecasts a new one.
use crate::{EngineError, JobStatus, Session};
use quorate_ports::JobPosition;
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
    topology: &Topology,
) -> Result<BTreeMap<NodeId, u64>, EngineError> {
    let mut durations = BTreeMap::new();
    let known: BTreeMap<&HostId, NodeId> =
        topology.ids().filter_map(|id| Some((topology.node(id).host_id.as_ref()?, id))).collect();
    // The newest first.
    for JobPosition { job, .. } in session.store.newest_jobs(None, MAX_PAST_JOBS).await? {
        if durations.len() == known.len() {
            break;
        }
        // A running job has not measured all its nodes, and its summary may have to be waited for.
        if JobLock::is_held(&session.home, &job) == Ok(true) {
            continue;
        }
        // Skip a job that this version cannot read.
        let Ok(JobStatus { summary, .. }) = session.job_status(&job).await else { continue };
        if summary.command_name != command || summary.cluster != topology.cluster.as_str() {
            continue;
        }
        let Ok(past) = session.view(&job).await else { continue };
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
