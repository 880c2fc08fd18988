//! The backup stores of a job, by which a history tells a backup from its copies.
use crate::{JobDefinition, StoredSpec};
use quorate_contract::ArgumentRole;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The stores in a job's argument with the role `store`.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub struct JobStores {
    /// Empty if the job names no store.
    pub(super) urls: BTreeSet<String>,
    /// The job has taken them from its saved cluster.
    pub(super) is_saved: bool,
}

impl JobStores {
    /// Returns the stores of a job.
    pub fn of(job: &JobDefinition) -> Self {
        let is_saved = matches!(&job.spec, Some(StoredSpec::Known(spec))
            if spec.cluster.as_ref().is_some_and(|cluster| cluster.uses_saved_store));
        Self::parse(job.command.text(ArgumentRole::Store).unwrap_or_default(), is_saved)
    }

    /// Reads `URL` or `DC=URL,DC=URL`. `s3://bucket/` and `s3:bucket` are the same store.
    pub fn parse(value: &str, is_saved: bool) -> Self {
        let is_list = value.split_once('=').is_some_and(|(name, _)| !name.contains([':', ',']));
        let urls = if is_list {
            value.split(',').filter_map(|entry| entry.split_once('=')).map(|(_, url)| url).collect()
        } else {
            vec![value]
        };
        let urls = urls.into_iter().map(|url| url.trim_end_matches('/').replacen("://", ":", 1));
        Self { urls: urls.filter(|url| !url.is_empty()).collect(), is_saved }
    }

    /// Returns `true` unless the two jobs are known to have no store in common.
    pub(super) fn overlaps(&self, other: &Self) -> bool {
        self.urls.is_empty() || other.urls.is_empty() || !self.urls.is_disjoint(&other.urls)
    }
}
