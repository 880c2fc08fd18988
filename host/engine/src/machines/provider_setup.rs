//! Checks the provider settings of a request, and opens its provider.
use super::{
    pinning_provider::{PinningProvider, check_program},
    ring_membership::check_machines_fit_ring,
};
use crate::{Caller, EngineError, Session};
use quorate_catalog::clusters::ProviderFiles;
use quorate_ports::{CQL_PASSWORD_VARIABLE, Provider};
use quorate_provider::{ProgramProvider, ProviderLimits};
use quorate_ring::Topology;
use quorate_spec::{ClusterSpec, SecretReference, Spec, check_job_id};
use quorate_store::{Home, PostgresStore};
use std::sync::Arc;

/// The variable with the token for a quorate server.
const TOKEN_VARIABLE: &str = "QUORATE_TOKEN";

/// Checks the provider settings of a new job, and completes them. Writes nothing.
///
/// A saved program is checked only when it is called, because most commands do not need it.
pub(crate) fn prepare_provider(home: &Home, spec: &mut Spec) -> Result<(), EngineError> {
    if spec.provider.program.is_none() && !spec.provider.settings.is_empty() {
        return Err(EngineError::usage("--provider-setting needs --provider"));
    }
    let is_saved = spec.cluster.as_ref().is_some_and(|it| !it.overrides.contains("provider"));
    if let Some(path) = spec.provider.path().filter(|_| !is_saved) {
        let path = std::path::absolute(path)
            .map_err(|it| EngineError::usage(format!("--provider: {it}")))?;
        check_program(&path)?;
        spec.provider.program = Some(path.display().to_string());
    }
    use_pinned_keys(home, spec);
    build_provider(home, spec, None, Vec::new()).map(drop)
}

/// Lists the machines once, so that a wrong setting or login refuses a job before it exists.
pub(crate) async fn check_provider(
    session: &Session,
    spec: &Spec,
    rings: &[&Topology],
) -> Result<(), EngineError> {
    let Some(provider) = open_provider(session, spec)? else { return Ok(()) };
    let listed = provider.list().await.map_err(|error| {
        EngineError::not_started(error)
            .hint("no job was started; check --provider-setting and the provider's login")
    })?;
    rings.iter().try_for_each(|ring| check_machines_fit_ring(&listed, ring))
}

/// Makes the logins of `spec` use the host keys that its provider has reported.
pub(crate) fn use_pinned_keys(home: &Home, spec: &mut Spec) {
    let tag = spec.provider.tag.as_ref().filter(|tag| check_job_id(tag).is_ok());
    spec.login.pinned_keys = tag.map(|tag| ProviderFiles::new(home.root(), tag).known_hosts());
}

/// Returns the provider of a job; `None` if it has none. Runs and writes nothing.
pub(crate) fn open_provider(
    session: &Session,
    spec: &Spec,
) -> Result<Option<Arc<dyn Provider>>, EngineError> {
    build_provider(&session.home, spec, session.shared_store(), session.caller.secret_variables())
}

impl Session {
    /// Brings the host keys that other servers have pinned for a cluster to this one.
    ///
    /// # Errors
    /// The keys cannot be read or written.
    pub async fn fetch_host_keys(&self, cluster: &ClusterSpec) -> Result<(), EngineError> {
        let tag = cluster.texts("provider-tag").pop().filter(|tag| check_job_id(tag).is_ok());
        let Some((store, tag)) = self.shared_store().zip(tag) else { return Ok(()) };
        let path = ProviderFiles::new(self.home.root(), &tag).known_hosts();
        Ok(store.fetch_host_keys(&tag, &path).await?)
    }
}

/// Like [`open_provider`], for a request without a session.
pub(crate) fn provider_in(
    caller: &Caller,
    home: &Home,
    spec: &Spec,
) -> Result<Option<Arc<dyn Provider>>, EngineError> {
    build_provider(home, spec, None, caller.secret_variables())
}

fn build_provider(
    home: &Home,
    spec: &Spec,
    shared: Option<&PostgresStore>,
    client_variables: Vec<String>,
) -> Result<Option<Arc<dyn Provider>>, EngineError> {
    let Some(program) = spec.provider.program.clone() else { return Ok(None) };
    let tag = spec.provider.tag.clone().ok_or_else(|| {
        EngineError::usage("--provider needs --provider-tag")
            .hint("the tag marks this cluster's machines; no other cluster may have the same")
    })?;
    check_job_id(&tag).map_err(|why| EngineError::usage(format!("--provider-tag: {why}")))?;
    let root = std::path::absolute(home.root()).map_err(EngineError::not_started)?;
    let files = ProviderFiles::new(&root, &tag);
    let inner = ProgramProvider {
        program,
        tag,
        settings: spec.provider.merged_settings(),
        directory: files.directory.clone(),
        hidden_variables: [password_variables(spec.to_words().into_iter()), client_variables]
            .concat(),
        limits: ProviderLimits::default(),
    };
    let (path, shared) = (spec.provider.path().map(Into::into), shared.cloned());
    Ok(Some(Arc::new(PinningProvider { inner, files, path, shared })))
}

/// Returns quorate's own secret variables, and those that a flag or an argument names as `env:`.
fn password_variables(words: impl Iterator<Item = String>) -> Vec<String> {
    let value = |word: String| match word.split_once('=') {
        Some((flag, value)) if flag.starts_with("--") => value.to_owned(),
        Some(_) | None => word,
    };
    let named = words.map(value).filter_map(|word| match word.parse().ok()? {
        SecretReference::Env(name) => Some(name),
        SecretReference::File(_) | SecretReference::Exec(_) => None,
    });
    named.chain([CQL_PASSWORD_VARIABLE, TOKEN_VARIABLE].map(String::from)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hides_the_variables_that_flags_name() {
        let words = ["serve", "--database-password-from=env:A", "--other", "env:B", "token=env:C"];
        assert_eq!(
            password_variables(words.map(String::from).into_iter())[..3],
            ["A", "B", CQL_PASSWORD_VARIABLE]
        );
    }
}
