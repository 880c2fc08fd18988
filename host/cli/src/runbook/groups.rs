//! Turns the `-c` and `--skip` of `runbook start` into groups of clusters.
use crate::{args::RunbookStartArgs, remote::requests::ClusterTarget};
use quorate_engine::EngineError;
use std::collections::{BTreeMap, BTreeSet};

/// The labels of each cluster, by its name.
pub(crate) type ClusterLabels = BTreeMap<String, BTreeMap<String, String>>;

/// Returns the names of each group's clusters. A group that has none left is dropped.
pub(crate) fn select_groups(
    args: &RunbookStartArgs,
    clusters: &ClusterLabels,
) -> Result<Vec<Vec<String>>, EngineError> {
    let (mut groups, mut taken) = (Vec::new(), BTreeSet::new());
    for text in &args.cluster {
        let target = ClusterTarget::parse(text)?;
        let is_selected = |(name, labels): &(&String, &BTreeMap<String, String>)| match &target {
            ClusterTarget::Named(named) => named == *name,
            ClusterTarget::Labelled(wanted) => {
                wanted.iter().all(|(key, value)| labels.get(key) == Some(value))
            }
        };
        let selected = Vec::from_iter(clusters.iter().filter(is_selected).map(|(name, _)| name));
        if selected.is_empty() {
            return Err(EngineError::usage(format!(
                "-c {} selects no cluster",
                text.escape_debug()
            ))
            .hint("see `quorate cluster list`"));
        }
        let new = selected.into_iter().filter(|name| taken.insert(*name));
        groups.push(Vec::from_iter(new.filter(|name| !args.skip.contains(name)).cloned()));
    }
    // A misspelt name would let the runbook run on the cluster that was meant.
    if let Some(name) = args.skip.iter().find(|name| !taken.contains(name)) {
        let what = format!("--skip {}: no -c selects such a cluster", name.escape_debug());
        return Err(EngineError::usage(what).hint("check the name with `quorate cluster list`"));
    }
    groups.retain(|group| !group.is_empty());
    match groups.is_empty() {
        true => Err(EngineError::usage("--skip leaves no cluster")),
        false => Ok(groups),
    }
}
