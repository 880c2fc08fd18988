//! Reads the credentials of an existing job again from its named cluster.
use super::stored_spec::stored_spec;
use crate::{EngineError, Session, clusters::named_cluster::NamedCluster};
use quorate_journal::{JobDefinition, StoredSpec};
use std::borrow::Cow;

impl Session {
    /// Returns the job with the credentials that its named cluster has now.
    ///
    /// A cluster that is gone, unreadable or another ring gives a warning and leaves the job's
    /// own credentials, because the job may have a stopped node to bring back.
    pub(crate) fn with_current_credentials<'a>(
        &self,
        created: &'a JobDefinition,
    ) -> Result<Cow<'a, JobDefinition>, EngineError> {
        let Some(mut spec) = stored_spec(created)?.cloned() else {
            return Ok(Cow::Borrowed(created));
        };
        match NamedCluster::selected_by(&self.caller, || Ok(self.home.clone()), &spec) {
            Ok(Some(cluster)) if cluster.recognises(&created.topology) => {
                cluster.refresh_credentials(&mut spec)?;
            }
            Ok(Some(_)) => {
                let name = created.cluster_name().unwrap_or_default();
                self.caller.report(&format!(
                    "warning: using the logins that the job began with: {name} is now another cluster"
                ));
                return Ok(Cow::Borrowed(created));
            }
            Ok(None) => return Ok(Cow::Borrowed(created)),
            Err(error) => {
                let at =
                    if error.at.is_empty() { String::new() } else { format!(" ({})", error.at) };
                self.caller.report(&format!(
                    "warning: using the logins that the job began with: {}{at}",
                    error.message
                ));
                return Ok(Cow::Borrowed(created));
            }
        }
        let spec = Some(StoredSpec::Known(Box::new(spec)));
        Ok(Cow::Owned(JobDefinition { spec, ..created.clone() }))
    }
}
