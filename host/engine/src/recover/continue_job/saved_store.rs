//! Lets a job follow a correction of its cluster's saved store.
use super::sudo_service_flags::corrected_summary;
use crate::{
    EngineError, Session,
    access::stored_spec::stored_spec,
    clusters::{job_ring::is_ring_of, named_cluster::NamedCluster},
};
use quorate_contract::ArgumentRole;
use quorate_journal::{Correction, JobView, Record};
use quorate_schedule::NodePhase;
use quorate_spec::{ArgumentValue, shell_quote};

/// Returns the records that move the job to the store that is saved now, or that say why it keeps
/// its own. There are none if the store was typed or has not changed.
///
/// # Errors
/// The command rejects the new store.
pub(super) async fn correction_records(
    session: &Session,
    view: &JobView,
) -> Result<Vec<Record>, EngineError> {
    let Some((store, has_same_key)) = changed_store(session, view) else { return Ok(Vec::new()) };
    let (job, quoted) = (&view.definition.job, shell_quote(&store));
    if has_used_store(view) || !has_same_key {
        let which =
            if has_same_key { "in which it has begun its work" } else { "and the key that it had" };
        let text = format!(
            "the job keeps the store {which}; to use the cluster's new \
             store {quoted}, run `quorate cancel {job}` and start a new job"
        );
        return Ok(vec![Record::Warning { text }]);
    }
    let summary = corrected_summary(session, &view.definition, ArgumentRole::Store, &store).await?;
    let text = format!("from now on the job uses the cluster's new store {quoted}");
    let correction = Correction { sudo: None, service: None, store: Some(store), summary };
    Ok(vec![Record::Corrected(Box::new(correction)), Record::Warning { text }])
}

/// Returns the saved store, if the job took another one from its cluster, and whether the job has
/// the saved key. A cluster that cannot be read is reported with the job's logins.
fn changed_store(session: &Session, view: &JobView) -> Option<(String, bool)> {
    let (spec, command) = (stored_spec(&view.definition).ok()??, &view.definition.command);
    spec.cluster.as_ref().filter(|cluster| cluster.uses_saved_store)?;
    let cluster = NamedCluster::selected_by(&session.caller, || Ok(session.home.clone()), spec);
    let cluster = cluster.ok()??;
    let store =
        cluster.backup_store(&command.name, command.roles().argument(ArgumentRole::Store)?)?;
    let is_same_ring = cluster.ring.as_ref().is_none_or(|ring| is_ring_of(view, ring));
    let key = cluster.store_key().map(|reference| ArgumentValue::Texts(vec![reference]));
    let has_same_key =
        command.roles().value(ArgumentRole::StoreKey, &spec.arguments) == key.as_ref();
    (is_same_ring && command.text(ArgumentRole::Store) != Some(store.as_str()))
        .then_some((store, has_same_key))
}

/// Returns `true` if a run has succeeded or may still be under way. With another store, the job
/// would then have a part of its work in each.
fn has_used_store(view: &JobView) -> bool {
    let has_begun =
        |phase| matches!(phase, NodePhase::Running | NodePhase::Confirming | NodePhase::Done);
    view.job.stages().len() > 1
        || view.job.nodes().values().any(|run| has_begun(run.phase))
        || !view.unsettled.is_empty()
}
