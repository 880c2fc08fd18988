//! Keeps the machines of a half-created cluster in sight when its provider's settings change.
//!
//! Such a cluster has no ring, so only the provider's list leads to its machines. In another region
//! or account that list is empty, and a deletion would leave them running.
use super::call::Call;
use crate::{problem::Problem, requests::clients::ServerClient};
use quorate_engine::{EngineError, EngineErrorCode};
use quorate_fleet::{Cluster, Fleet, Phase, Refusal};
use quorate_ports::JobId;
use quorate_spec::{ClusterSpec, PROVIDER_SETTING};

/// Returns the job that creates the cluster, if `spec` changes its provider.
fn affected_creation(old: &Cluster, spec: &ClusterSpec) -> Option<JobId> {
    let differs = |key: &str| old.spec.texts(key) != spec.texts(key);
    let task = &old.life.creation.as_ref()?.task;
    (differs("provider") || differs(PROVIDER_SETTING)).then(|| JobId(task.clone()))
}

/// Refuses the change while a task may still create machines with the old settings.
pub(super) fn check_nothing_runs(
    fleet: &Fleet,
    old: &Cluster,
    spec: &ClusterSpec,
) -> Result<(), Refusal> {
    let task = affected_creation(old, spec).and_then(|job| fleet.tasks.get(&job.0));
    let Some(task) = task.filter(|task| task.phase == Phase::Running) else { return Ok(()) };
    let message = format!("cannot change the provider: task {} is creating {}", task.id, old.name);
    let hint = format!("wait for its end, or run `quorate stop {}`", task.id);
    Err(Refusal::conflict("cluster-in-use", message, &hint))
}

async fn listed_ids(call: &Call, spec: &ClusterSpec) -> Result<Vec<String>, Problem> {
    let client = ServerClient::for_settings(&call.state, &call.token.name, call.name(), spec)?;
    let (_, provider) = client.into_session().cluster_provider(call.name())?;
    let listed = provider.list().await.map_err(EngineError::not_started)?;
    Ok(listed.into_iter().map(|machine| machine.id).collect())
}

async fn recorded_ids(call: &Call, job: &JobId) -> Result<Vec<String>, Problem> {
    let view = match call.state.session.view(job).await {
        Err(error) if error.code == EngineErrorCode::NoSuchJob => return Ok(Vec::new()),
        view => view?,
    };
    let existing = view.job.machines().values().filter(|known| !known.is_deleted);
    Ok(existing.map(|known| known.machine.id.clone()).collect())
}

/// Refuses settings with which the provider does not list all machines of a half-created cluster.
pub(super) async fn check_finds_machines(
    call: &Call,
    old: &Cluster,
    spec: &ClusterSpec,
) -> Result<(), Problem> {
    let Some(job) = affected_creation(old, spec) else { return Ok(()) };
    { check_nothing_runs(&call.state.fleet(), old, spec) }?;
    let _slot = call.inspection_slot()?;
    let mut missing = match listed_ids(call, &old.spec).await {
        Ok(listed) => listed,
        // This failure may be the reason for the change.
        Err(_) => recorded_ids(call, &job).await?,
    };
    if !missing.is_empty() {
        let found = listed_ids(call, spec).await?;
        missing.retain(|id| !found.contains(id));
    }
    if missing.is_empty() {
        return Ok(());
    }
    let why = format!("the provider would no longer find these machines: {}", missing.join(", "));
    let hint = "keep the region and the account, or delete the cluster and create it again";
    Err(Refusal::invalid(PROVIDER_SETTING, why).with_hint(hint).into())
}
