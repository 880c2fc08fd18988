//! Reads the credentials of an existing job again from its named cluster.
use super::stored_spec::stored_spec;
use crate::{
    EngineError, Session,
    clusters::{job_ring::is_ring_of, named_cluster::NamedCluster},
    machines::{deleted_cluster::has_deleted_cluster, use_pinned_keys},
};
use quorate_journal::{JobDefinition, JobView, StoredSpec};
use std::borrow::Cow;

impl Session {
    /// Returns the job with this machine's pinned host keys, and with the credentials and provider
    /// settings that its named cluster has now.
    ///
    /// A cluster that is gone, unreadable or another ring gives a warning and leaves the job's
    /// own credentials, because the job may have a stopped node to bring back.
    pub(crate) fn current_definition<'a>(
        &self,
        view: &'a JobView,
    ) -> Result<Cow<'a, JobDefinition>, EngineError> {
        let created = &view.definition;
        let Some(spec) = stored_spec(created)?.cloned() else {
            return Ok(Cow::Borrowed(created));
        };
        let mut spec = self.with_own_paths(spec)?;
        let warn = |why: String| {
            self.caller
                .report(&format!("warning: using the logins that the job began with: {why}"));
        };
        match NamedCluster::selected_by(&self.caller, || Ok(self.home.clone()), &spec) {
            Ok(Some(cluster)) if cluster.ring.as_ref().is_none_or(|it| is_ring_of(view, it)) => {
                cluster.refresh_credentials(&mut spec)?;
            }
            Ok(Some(_)) => {
                let name = created.cluster_name().unwrap_or_default();
                warn(format!("{name} is now another cluster"));
            }
            Ok(None) => {}
            Err(_) if has_deleted_cluster(view) => {}
            Err(error) if error.at.is_empty() => warn(error.message),
            Err(error) => warn(format!("{} ({})", error.message, error.at)),
        }
        use_pinned_keys(&self.home, &mut spec);
        let spec = Some(StoredSpec::Known(Box::new(spec)));
        Ok(Cow::Owned(JobDefinition { spec, ..created.clone() }))
    }
}
