//! Keeps the named clusters in step with the jobs that create, move and delete clusters.
pub use super::creation::created_ring;
pub(crate) use super::creation::{begin_creation, prepare_creation};
use super::{
    creation::{is_stored_by_client, save_new_cluster},
    departed_seeds::replace_departed_seeds,
    job_ring::{departed_nodes, saved_name},
};
use crate::{EngineError, Session, access::stored_spec::stored_spec};
use quorate_catalog::clusters::ClusterStore;
use quorate_contract::ClusterChange;
use quorate_journal::JobView;
use quorate_schedule::JobEnd;
use quorate_spec::Spec;

/// Saves, updates or retires the named cluster after a run of a job.
///
/// A call can be repeated. A completed job is applied only once, so that continuing it later
/// neither brings a deleted cluster back nor retires a new one.
///
/// # Errors
/// A new cluster cannot be saved. Other problems are warnings, since the job's result stands.
pub(crate) async fn after_run(session: &Session, view: &JobView) -> Result<(), EngineError> {
    match update_saved_cluster(session, view).await {
        Err(error) if view.job.policy().cluster_change() != Some(ClusterChange::Create) => {
            session.caller.warn(&error);
            Ok(())
        }
        result => result,
    }
}

async fn update_saved_cluster(session: &Session, view: &JobView) -> Result<(), EngineError> {
    let change = view.job.policy().cluster_change();
    if change.is_none() && departed_nodes(view).is_empty() {
        return Ok(());
    }
    let Some(spec) = stored_spec(&view.definition)? else { return Ok(()) };
    let store = ClusterStore::new(session.home.root());
    // An operator may use the id of a removed job again.
    let marker = format!("{}-{}", view.definition.job, view.created_at);
    if store.is_applied(&marker) {
        return Ok(());
    }
    let is_completed = view.job.end() == Some(&JobEnd::Completed);
    match change {
        Some(ClusterChange::Delete) if is_completed && is_stored_by_client(session, spec) => {
            report_remaining_machines(session, view, spec);
        }
        Some(_) if is_stored_by_client(session, spec) => {}
        Some(ClusterChange::Create) => save_new_cluster(session, &store, view, spec)?,
        Some(ClusterChange::Delete) if is_completed => {
            report_remaining_machines(session, view, spec);
            retire(session, &store, view, &marker)?;
        }
        Some(ClusterChange::Delete) => {}
        None => replace_departed_seeds(session, &store, view).await?,
    }
    if is_completed {
        store.mark_applied(&store.lock()?, &marker)?;
    }
    Ok(())
}

fn report_remaining_machines(session: &Session, view: &JobView, spec: &Spec) {
    let has_used_provider = view.job.policy().stages.iter().any(|it| it.planned.needs_provider);
    if spec.provider.program.is_some() && !has_used_provider {
        let (job, tag) = (&view.definition.job, spec.provider.tag.as_deref().unwrap_or_default());
        let advice = match is_stored_by_client(session, spec) {
            true => format!("they have the tag {tag}"),
            false => {
                format!("to delete them with their data, run `quorate machines delete --job {job}`")
            }
        };
        let text = format!("the provider's machines remain, and may cost money; {advice}");
        session.caller.report(&text);
    }
}

fn retire(
    session: &Session,
    store: &ClusterStore,
    view: &JobView,
    marker: &str,
) -> Result<(), EngineError> {
    let lock = store.lock()?;
    let Some(name) = saved_name(store, view)? else { return Ok(()) };
    let directory = store.retire(&lock, &name, marker).map_err(|error| {
        EngineError::unreadable(format!("cluster {name} is deleted, but still saved: {error}"))
            .at(error.at)
            .hint(format!("quorate cluster remove {name}"))
    })?;
    let directory = directory.display();
    session
        .caller
        .report(&format!("the name {name} is free; its saved files are now in {directory}"));
    Ok(())
}
