//! `manifest.json`: whose data a backup holds, and the digest of the list of its files.
use crate::{
    identity::{Identity, values},
    steps::answer,
};
use quorate_sdk::{Failure, Host, Node, NodeFactsExt, Nodetool, OnLost, Replicas};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

const FORMAT: u32 = 1;

/// The manifest of one node's backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupManifest {
    format: u32,
    /// The backup's name.
    pub tag: String,
    /// The node when its snapshot was taken.
    pub origin: Origin,
    /// The node's `storage_compatibility_mode`. Absent before Cassandra 5.0, and in older backups.
    #[serde(default, rename = "storage-mode", skip_serializing_if = "Option::is_none")]
    pub storage_mode: Option<String>,
    /// Absent until every file is uploaded.
    pub files: Option<FileList>,
}

/// A node, as far as it matters to its data.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Origin {
    /// The cluster's name.
    pub cluster: String,
    /// Host id and tokens.
    pub identity: Identity,
    /// For each of the node's tokens, the token before it in the ring; empty where quorate couldn't
    /// tell. A node that joins or leaves changes this for its successors.
    pub predecessors: BTreeMap<String, String>,
    /// The address that gossip shows.
    pub address: String,
    /// Data center.
    pub data_center: String,
    /// Rack.
    pub rack: String,
    /// Cassandra's release: `5.0.4`.
    pub release: String,
    /// The schema versions that the node sees in its cluster: one, where all nodes agree.
    pub schema_versions: Vec<String>,
    /// When the node was asked, in milliseconds since 1970.
    pub time_ms: u64,
}

/// The sum of `files.txt`, which is too long to leave the node by way of quorate.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileList {
    /// SHA-256 of the list.
    pub sha256: String,
    /// How many files the list names.
    pub count: u64,
    /// The bytes of those files.
    pub bytes: u64,
}

impl BackupManifest {
    /// The manifest of a backup that has only begun.
    pub fn new(tag: &str, origin: Origin) -> Self {
        Self { format: FORMAT, tag: tag.into(), origin, storage_mode: None, files: None }
    }

    /// Reads `manifest.json`.
    ///
    /// # Errors
    /// The text is no manifest, or one of another format (code `manifest`).
    pub fn parse(text: &str) -> Result<Self, Failure> {
        let manifest: Self = serde_json::from_str(text).map_err(unusable)?;
        match manifest.format {
            FORMAT => Ok(manifest),
            other => Err(unusable(format!("its format is {other}; this quorate reads {FORMAT}"))),
        }
    }

    /// The text of `manifest.json`.
    ///
    /// # Errors
    /// Those of the JSON encoder.
    pub fn to_json(&self) -> Result<String, Failure> {
        Ok(serde_json::to_string_pretty(self).map_err(unusable)? + "\n")
    }
}

fn unusable(why: impl core::fmt::Display) -> Failure {
    Failure::new("manifest", format!("cannot read the backup's manifest: {why}"))
}

impl FileList {
    /// Reads what the shell function `sum_up_list` prints.
    ///
    /// # Errors
    /// The text is something else.
    pub fn parse(text: &str) -> Result<Self, Failure> {
        let [sha256, count, bytes] = text.split_whitespace().collect::<Vec<_>>()[..] else {
            return Err(unusable("invalid summary of its file list"));
        };
        let number = |text: &str| text.parse::<u64>().map_err(unusable);
        Ok(Self { sha256: sha256.into(), count: number(count)?, bytes: number(bytes)? })
    }
}

impl Origin {
    /// The current node as it is now.
    ///
    /// # Errors
    /// nodetool failed, or didn't tell the node's identity or release.
    pub fn ask<H: Host + Nodetool + Replicas>(node: &Node<H>) -> Result<Self, Failure> {
        let identity = Identity::ask(node)?;
        let version = answer(node.nodetool(["version"]))?;
        let release = values(&version, "ReleaseVersion")
            .next()
            .ok_or_else(|| Failure::new("nodetool", "nodetool version shows no version"))?;
        // The answer lists every node, so only its head may arrive; schema versions stand there.
        let cluster =
            node.nodetool(["describecluster"]).internal().on_lost(OnLost::Again).check()?;
        // A backup has to work while a node joins, when no ranges are told.
        let predecessors = predecessors(node.host(), &identity).unwrap_or_else(|failure| {
            node.warn(&format!("cannot read the node's token ranges: {failure}"));
            BTreeMap::new()
        });
        let facts = node.facts();
        Ok(Self {
            cluster: node.context().cluster.clone(),
            identity,
            predecessors,
            address: facts.address.clone(),
            data_center: facts.data_center.clone(),
            rack: facts.rack.clone(),
            release: release.into(),
            schema_versions: schema_versions(&String::from_utf8_lossy(&cluster.stdout.head)),
            time_ms: node.host().now_ms(),
        })
    }

    /// The same as [`Origin::ask`], for a job's first stage.
    ///
    /// # Errors
    /// If the ring shows the node as down, the failure says so and gives the `advice`.
    pub fn ask_or_advise<H: Host + Nodetool + Replicas>(
        node: &Node<H>,
        advice: &str,
    ) -> Result<Self, Failure> {
        Self::ask(node).map_err(|failure| match node.facts().is_up() {
            true => failure,
            false => failure.because(format!("the node is down ({advice})")),
        })
    }
}

/// Any keyspace tells them that has replicas in the node's data center. The list of all nodes would
/// be simpler to compare, but the journal would keep that list once for each node.
fn predecessors(host: &impl Replicas, own: &Identity) -> Result<BTreeMap<String, String>, Failure> {
    for keyspace in host.keyspaces()? {
        let ranges = host.ranges(&keyspace.name)?.into_iter().map(|it| (it.end, it.start));
        let found: BTreeMap<_, _> = ranges.filter(|(end, _)| own.tokens.contains(end)).collect();
        if !found.is_empty() {
            return Ok(found);
        }
    }
    Err(Failure::new("ring", "no keyspace has a range that ends at a token of the node"))
}

fn schema_versions(described: &str) -> Vec<String> {
    let keys = described.lines().filter_map(|line| Some(line.split_once(": [")?.0.trim()));
    let is_uuid = |key: &&str| key.split('-').map(str::len).eq([8, 4, 4, 4, 12]);
    keys.filter(is_uuid).map(str::to_owned).collect()
}

/// Where a node's backup lies in the store: `TAG/CLUSTER/token_FIRST`. A token names the place, so
/// that a node which has replaced another finds that node's backup.
pub fn place(tag: &str, cluster: &str, identity: &Identity) -> String {
    let plain = |text: &str| text.replace(|c: char| !c.is_ascii_alphanumeric() && c != '-', "_");
    let token = identity.tokens.first().map_or("", String::as_str);
    format!("{tag}/{}/token_{}", plain(cluster), plain(token))
}

#[cfg(test)]
mod released_tests {
    use super::BackupManifest;

    #[test]
    fn released_manifest_loses_no_member() {
        let old = include_str!(
            "../../../../tests/golden/e8d04ec/backup/backup-nightly/shop/\
             token_-401640761872953512/manifest/manifest.json"
        );
        let new = BackupManifest::parse(old).unwrap().to_json().unwrap();
        let mut written = new.lines().map(|line| line.trim_end_matches(','));
        for line in old.lines().map(|line| line.trim_end_matches(',')) {
            assert!(written.any(|it| it == line), "{line} is gone from {new}");
        }
    }
}
