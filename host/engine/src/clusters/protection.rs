//! Finds the protected cluster that a request reaches, whether or not the request names it.
use super::named_cluster::{NamedCluster, checked_settings, identity_of, read_file};
use crate::{EngineError, Session};
use quorate_catalog::clusters::ClusterStore;
use quorate_journal::JobDefinition;
use quorate_spec::PROTECT_SETTING;
use std::fs;

impl NamedCluster {
    /// Returns the cluster's name if it is protected.
    pub(crate) fn protected_name(&self) -> Option<&str> {
        self.saved.is_protected().then_some(&self.name)
    }
}

/// Returns the name of the protected cluster with the job's ring, which was read from `seed`.
///
/// # Errors
/// The ring's cluster file is invalid, and may have the setting.
pub(crate) fn find_protected(
    session: &Session,
    selected: Option<&NamedCluster>,
    job: &JobDefinition,
    seed: &str,
) -> Result<Option<String>, EngineError> {
    // A client that stores its clusters does not use the files.
    if let Some(cluster) = selected.filter(|own| own.saved.is_protected() || own.file.is_none()) {
        return Ok(cluster.protected_name().map(str::to_owned));
    }
    let (store, ring) = (ClusterStore::new(session.home.root()), job.topology.identity());
    let is_node = |name: &str| {
        name == seed
            || job.hosts.iter().any(|host| host.host == name)
            || job.topology.nodes.iter().any(|node| node.address.to_string() == name)
    };
    // A user without access to the team's directory can still work with `--seed-host`.
    let names = store.names().inspect_err(|error| {
        let what = "cannot check whether the cluster is protected";
        session.caller.report(&format!("warning: {what}: {}: {error}", error.at));
    });
    for name in names.unwrap_or_default() {
        let file = read_file(&store, &name);
        let has_ring = match store.known_ring(&name) {
            Ok(Some(known)) => ring.compare(&identity_of(&known)).shared_member().is_some(),
            // This user may never have connected with a team's file.
            Ok(None) | Err(_) => {
                let seeds = file.as_ref().map(|file| file.texts("seed-host")).unwrap_or_default();
                seeds.iter().flat_map(|list| list.split(',')).map(str::trim).any(is_node)
            }
        };
        if has_ring && may_be_protected(&store, &name) && checked_settings(&file?)?.is_protected() {
            return Ok(Some(name));
        }
    }
    Ok(None)
}

/// Returns `true` if a saved cluster is protected, or if its file is damaged and may say so.
pub(super) fn was_protected(store: &ClusterStore, name: &str) -> bool {
    let saved = read_file(store, name).ok().and_then(|file| checked_settings(&file).ok());
    saved.map_or_else(|| may_be_protected(store, name), |saved| saved.is_protected())
}

/// Returns `false` if the file cannot have the setting. Its damage then stops no unrelated request.
fn may_be_protected(store: &ClusterStore, name: &str) -> bool {
    let path = store.scope_of(name).ok().flatten().map(|scope| store.path(name, scope));
    let text = path.and_then(|path| fs::read_to_string(path).ok());
    text.is_none_or(|text| text.contains(PROTECT_SETTING))
}
