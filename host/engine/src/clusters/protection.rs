//! Finds the protected cluster that a request reaches, whether or not the request names it.
use super::named_cluster::{NamedCluster, checked_settings, identity_of, read_file};
use crate::{Caller, EngineError, EngineErrorCode};
use quorate_catalog::clusters::{ClusterFile, ClusterStore};
use quorate_ring::Topology;
use quorate_spec::PROTECT_SETTING;
use std::{fs, path::Path};

impl NamedCluster {
    /// Returns the cluster's name if it is protected.
    pub(crate) fn protected_name(&self) -> Option<&str> {
        self.saved.is_protected().then_some(&self.name)
    }
}

/// Returns the refusal that a client may turn into a question. `danger` ends its sentence.
pub(crate) fn consent_needed_error(name: &str, danger: &str) -> EngineError {
    let mut error = EngineError::usage(format!("cluster {name} is protected, and {danger}"));
    error.code = EngineErrorCode::ConsentNeeded;
    error.at(name)
}

/// Returns the refusal of a runbook for these protected clusters. Its `at` lists them with commas.
pub fn runbook_consent_error(clusters: &[String]) -> EngineError {
    let (count, names) =
        (quorate_views::counted(clusters.len(), "protected cluster"), clusters.join(","));
    let what = format!("this runbook can stop nodes of {count}, or do what cannot be undone there");
    let error = EngineError::usage(what).with_code(EngineErrorCode::ConsentNeeded).at(&names);
    error.hint(format!("check it with --dry-run; to consent, add --confirm {names}"))
}

/// Returns the name of the protected cluster with this ring. `hosts` are known names of its nodes.
///
/// # Errors
/// The ring's cluster file is invalid, and may have the setting.
pub(crate) fn find_protected(
    caller: &Caller,
    home: &Path,
    selected: Option<&NamedCluster>,
    topology: &Topology,
    hosts: &[&str],
) -> Result<Option<String>, EngineError> {
    // A client that stores its clusters does not use the files.
    if let Some(cluster) = selected.filter(|own| own.saved.is_protected() || own.file.is_none()) {
        return Ok(cluster.protected_name().map(str::to_owned));
    }
    let (store, ring) = (ClusterStore::new(home), topology.identity());
    let is_node = |name: &str| {
        hosts.contains(&name) || topology.nodes.iter().any(|node| node.address.to_string() == name)
    };
    let has_seed = |file: &ClusterFile| {
        file.texts("seed-host").iter().flat_map(|list| list.split(',')).map(str::trim).any(is_node)
    };
    // A user without access to the team's directory can still work with `--seed-host`.
    let names = store.names().inspect_err(|error| {
        let what = "cannot check whether the cluster is protected";
        caller.report(&format!("warning: {what}: {}: {error}", error.at));
    });
    let is_other = |name: &String| selected.is_none_or(|own| own.name != *name);
    for name in names.unwrap_or_default().into_iter().filter(is_other) {
        let file = match store.known_ring(&name) {
            Ok(Some(known)) => {
                ring.compare(&identity_of(&known)).shared_member().map(|_| read_file(&store, &name))
            }
            // This user may never have connected with a team's file.
            Ok(None) | Err(_) => read_file(&store, &name).ok().filter(has_seed).map(Ok),
        };
        if let Some(file) = file
            && is_protected(&store, &name, file)?
        {
            return Ok(Some(name));
        }
    }
    Ok(None)
}

/// Returns `true` if a saved cluster is protected, or if its file is damaged and may say so.
pub(super) fn was_protected(store: &ClusterStore, name: &str) -> bool {
    is_protected(store, name, read_file(store, name)).unwrap_or(true)
}

/// Reads the setting. A damaged file is an error only if its raw text may have the setting, so that
/// it stops no unrelated request.
fn is_protected(
    store: &ClusterStore,
    name: &str,
    file: Result<ClusterFile, EngineError>,
) -> Result<bool, EngineError> {
    file.and_then(|file| Ok(checked_settings(&file)?.is_protected())).or_else(|error| {
        let path = store.scope_of(name).ok().flatten().map(|scope| store.path(name, scope));
        let text = path.and_then(|path| fs::read_to_string(path).ok());
        if text.is_none_or(|text| text.contains(PROTECT_SETTING)) { Err(error) } else { Ok(false) }
    })
}
