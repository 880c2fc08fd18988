//! The parts of a try that create, grow or delete a whole cluster.
use crate::{requests::clients::nodes_of, state::State};
use quorate_engine::{EngineError, Session, StopRequest, created_ring};
use quorate_fleet::{
    Cluster, ClusterOutcome, Fleet, LifecycleRecord, Record, Refusal, Task, Template,
};
use quorate_journal::{JobDefinition, JobView};
use quorate_schedule::{ChangeKind, ClusterChange, JobEnd};
use std::sync::Arc;
use tokio::sync::watch;

fn invalid(refusal: Refusal) -> EngineError {
    EngineError::usage(refusal.message).hint(refusal.hint)
}

/// Records a step of a try. Fails if a takeover has ended the try.
async fn record_step(
    state: &Arc<State>,
    task: &Task,
    step: impl FnOnce(&Cluster, &Task) -> Option<Record> + Send + 'static,
) -> Result<(), EngineError> {
    let started = task.clone();
    let decide = move |fleet: &Fleet, _| {
        let current = fleet.tasks.get(&started.id).filter(|task| task.is_in_try_of(&started));
        let found = fleet.clusters.get(&started.cluster).zip(current);
        let records = Vec::from_iter(found.and_then(|(cluster, task)| step(cluster, task)));
        Ok((records.into(), found.is_some()))
    };
    match state.commit(None, decide).await? {
        true => Ok(()),
        false => Err(EngineError::not_started("another server has taken the task over")),
    }
}

/// Checks the cluster's state, and prepares it for a job that creates or deletes it.
pub(super) async fn prepare(
    state: &Arc<State>,
    cluster: &Cluster,
    task: &Task,
) -> Result<(), EngineError> {
    cluster.check_admits(task).map_err(invalid)?;
    if task.deletes_cluster {
        return record_step(state, task, Cluster::begin_deletion).await;
    }
    for (argument, file) in cluster.life.creation.iter().flat_map(|creation| &creation.secrets) {
        state.directories.secret(file).map_err(|why| {
            EngineError::not_started(format!("--{argument}: {why}"))
                .hint("all servers of a pool need the same files in `secrets`")
        })?;
    }
    Ok(())
}

/// Refuses a deletion that nobody has approved as one, and more nodes than a template allows.
pub(super) fn check_plan(
    task: &Task,
    template: Option<&Template>,
    job: &JobDefinition,
) -> Result<(), EngineError> {
    let change = job.policy.cluster_change();
    if change == Some(ClusterChange::Delete) && !task.deletes_cluster {
        return Err(EngineError::usage("the command now deletes the whole cluster")
            .hint("if you mean that, run it again; a second person must approve it"));
    }
    let has = |kind| {
        let mut changes = job.policy.stages.iter().filter_map(|own| own.planned.change.as_ref());
        changes.any(|change| change.kind == kind)
    };
    let count = match has(ChangeKind::Leave) {
        // The new nodes take the place of old ones.
        true => job.topology.new_hosts.len(),
        false if has(ChangeKind::Join) || change == Some(ClusterChange::Create) => {
            job.topology.nodes.len()
        }
        false => 0,
    };
    template.map_or(Ok(()), |template| template.check_node_count(count as u64)).map_err(invalid)
}

/// Returns the result of a try for the cluster. `view` is `None` if the task has no job.
pub(super) fn outcome(task: &Task, view: Option<&JobView>) -> ClusterOutcome {
    let completed = view.filter(|view| view.job.end() == Some(&JobEnd::Completed));
    // A job whose records were removed may have stopped nodes.
    let may_have_stopped = view.map_or(task.has_job, |view| view.job.is_deleting_cluster());
    match completed.and_then(|view| Some((view, view.job.policy().cluster_change()?))) {
        Some((view, ClusterChange::Create)) => {
            let (seeds, ring) = created_ring(view);
            let nodes = nodes_of(&ring);
            ClusterOutcome::Created { seeds, cassandra_name: ring.cluster_name, nodes }
        }
        Some((_, ClusterChange::Delete)) => ClusterOutcome::Deleted,
        None if task.deletes_cluster && !may_have_stopped => ClusterOutcome::Intact,
        None => ClusterOutcome::Unchanged,
    }
}

/// Deletes the machines that a cluster's unfinished creation has asked for. If Cassandra answers on
/// some, deletes none and returns those hosts. It can be repeated.
pub(super) async fn delete_unused_machines(
    (state, session): (&Arc<State>, &Session),
    (task, creation): (&Task, Option<&JobView>),
    stop: &watch::Receiver<StopRequest>,
) -> Result<Vec<String>, EngineError> {
    let name = &task.cluster;
    let (_, provider) = session.cluster_provider(name)?;
    let listed = provider.list().await.map_err(EngineError::not_started)?;
    let is_stale = creation.is_some_and(|view| state.fleet().is_before_restore(view.created_at));
    let hint = format!("if the cluster works: quorate cluster set {name} --seed-host HOST");
    let live = session.live_hosts_of_creation(creation, is_stale, &listed).await;
    let live = live.map_err(|error| error.hint(hint))?;
    if !live.is_empty() {
        return Ok(live);
    }
    let check_may_go_on = || match task.halt.is_none() && *stop.borrow() == StopRequest::Continue {
        true => Ok(()),
        false => Err(EngineError::not_started("stopped before all machines were deleted")),
    };
    check_may_go_on()?;
    record_step(state, task, Cluster::begin_deletion).await?;
    let machines = Vec::from_iter(listed.iter().map(|machine| machine.id.clone()));
    let record = LifecycleRecord::DeletingMachines { cluster: name.clone(), machines };
    let record = (!listed.is_empty()).then_some(Record::Lifecycle(record));
    record_step(state, task, move |_, _| record).await?;
    for machine in &listed {
        check_may_go_on()?;
        provider.delete(machine).await.map_err(EngineError::not_started)?;
    }
    Ok(Vec::new())
}
