//! The JSON records that describe a backup in the store.
use quorate_membership::text::digest;
use quorate_node_data::{FileList, STORE_FORMAT};
use quorate_sdk::NodeFacts;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// Stands for a digest that the node's script fills in.
pub const SHA256_PLACEHOLDER: &str = "@SHA256@";

/// `index/TAG.started.json`. A backup exists exactly as long as this record does.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct StartRecord {
    /// The version of the store's layout.
    pub format: u32,
    /// The backup's name.
    pub tag: String,
    /// When the job was created. It tells apart two jobs that had the same id.
    pub job_ms: u64,
    /// When the snapshots were about to be taken, in milliseconds since 1970.
    pub started_ms: u64,
    /// The keyspaces; empty for all.
    pub keyspaces: Vec<String>,
    /// The tables, as `KEYSPACE.TABLE` or a whole `KEYSPACE`; empty for all of the keyspaces.
    pub tables: Vec<String>,
    /// The number of nodes that owned data.
    pub members: u32,
    /// Whether the backup has `schema.json` and `schema.cql`.
    pub has_schema: bool,
}

impl StartRecord {
    /// Returns `true` if this backup has every table that `other` has.
    pub fn has_tables_of(&self, other: &Self) -> bool {
        let (all, some) = (self.names(), other.names());
        let is_included = |name: &String| {
            all.iter().any(|own| own == name || name.split('.').next() == Some(own.as_str()))
        };
        all.is_empty() || !some.is_empty() && some.iter().all(is_included)
    }

    /// Returns the saved `KEYSPACE`s and `KEYSPACE.TABLE`s; none for all data.
    pub fn names(&self) -> &[String] {
        if self.tables.is_empty() { &self.keyspaces } else { &self.tables }
    }
}

/// `backups/TAG/nodes/KEY.json`. A node writes it after all of its files.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct NodeRecord {
    /// As in the [`StartRecord`].
    pub job_ms: u64,
    /// The node's key in `ring.json`.
    pub key: String,
    /// When the node had uploaded its files.
    pub finished_ms: u64,
    /// `None` for a node that was joining, and so owned no data.
    pub part: Option<Part>,
}

/// One node's part of a backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Part {
    /// The name of its directories: `token_FIRST`.
    pub name: String,
    /// The node's host id.
    pub host_id: String,
    /// The node's address in gossip.
    pub address: String,
    /// Data center.
    pub data_center: String,
    /// Rack.
    pub rack: String,
    /// Cassandra's release.
    pub release: String,
    /// The number of the node's tokens.
    pub token_count: u32,
    /// The summary of its list of files.
    pub files: FileList,
    /// The bytes that were not in the store yet.
    pub uploaded_bytes: u64,
    /// The digest of its manifest.
    pub manifest_sha256: String,
}

/// The nodes that a finished backup has.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Coverage {
    /// Every node that owned data.
    Ring,
    /// Every node of these data centers.
    DataCenters(BTreeSet<String>),
    /// Some other set of nodes, identified by a hash of their parts' names.
    Nodes(String),
}

impl Coverage {
    /// Returns `true` if these nodes include all of `other`.
    pub fn includes(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Ring, _) => true,
            (Self::DataCenters(all), Self::DataCenters(some)) => all.is_superset(some),
            _ => self == other,
        }
    }

    fn of(members: &[NodeFacts], records: &[NodeRecord]) -> Self {
        let stored = records.iter().filter(|it| it.part.is_some());
        let stored = BTreeSet::from_iter(stored.map(|it| &it.key));
        let centers = |is_stored: bool| -> BTreeSet<String> {
            let nodes = members.iter().filter(|it| stored.contains(&it.key) == is_stored);
            nodes.map(|it| it.data_center.clone()).collect()
        };
        let (present, absent) = (centers(true), centers(false));
        if absent.is_empty() {
            return Self::Ring;
        }
        if !present.is_empty() && present.is_disjoint(&absent) {
            return Self::DataCenters(present);
        }
        let names = BTreeSet::from_iter(records.iter().flat_map(|it| &it.part).map(|it| &it.name));
        Self::Nodes(digest(&String::from_iter(names.into_iter().cloned())))
    }
}

/// `index/TAG.finished.json`. It is written once each node of `upload` has a [`NodeRecord`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct FinishRecord {
    /// The version of the store's layout.
    pub format: u32,
    /// As in the [`StartRecord`].
    pub job_ms: u64,
    /// When the last node had uploaded its files.
    pub finished_ms: u64,
    /// The nodes that the backup has.
    pub coverage: Coverage,
    /// The number of parts.
    pub nodes: u32,
    /// The number of files in all parts.
    pub files: u64,
    /// The size of those files.
    pub bytes: u64,
    /// The bytes that were not in the store yet.
    pub uploaded_bytes: u64,
    /// The digest of `backups/TAG/nodes.json`, which has all node records.
    pub nodes_sha256: String,
}

impl FinishRecord {
    /// Sums up a backup. Nodes that finish at the same moment get the same result.
    pub fn new(job_ms: u64, members: &[NodeFacts], records: &[NodeRecord]) -> Self {
        let parts = || records.iter().flat_map(|it| &it.part);
        Self {
            format: STORE_FORMAT,
            job_ms,
            finished_ms: records.iter().map(|it| it.finished_ms).max().unwrap_or_default(),
            coverage: Coverage::of(members, records),
            nodes: parts().count() as u32,
            files: parts().map(|it| it.files.count).sum(),
            bytes: parts().map(|it| it.files.bytes).sum(),
            uploaded_bytes: parts().map(|it| it.uploaded_bytes).sum(),
            nodes_sha256: SHA256_PLACEHOLDER.into(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whole_keyspace_beside_a_table_includes_its_tables() {
        let record = |tables: &[&str]| StartRecord {
            keyspaces: vec!["a".into(), "b".into()],
            tables: tables.iter().map(|&name| name.into()).collect(),
            ..StartRecord::default()
        };
        let (whole, mixed, single) = (record(&[]), record(&["a", "b.y"]), record(&["a.x", "b.y"]));
        assert!(whole.has_tables_of(&mixed) && mixed.has_tables_of(&single));
        assert!(!mixed.has_tables_of(&whole) && !single.has_tables_of(&mixed));
    }
    use quorate_sdk::testing::facts;

    fn coverage(stored: &[&str]) -> Coverage {
        let member =
            |key: &str| NodeFacts { key: key.into(), data_center: key[..1].into(), ..facts("UN") };
        let record = |key: &&str| {
            let part = serde_json::json!({
                "name": key, "host-id": "", "address": "", "data-center": "", "rack": "",
                "release": "", "token-count": 1, "uploaded-bytes": 0, "manifest-sha256": "",
                "files": {"sha256": "", "count": 0, "bytes": 0},
            });
            let part = serde_json::from_value(part).unwrap();
            NodeRecord { job_ms: 0, key: (*key).into(), finished_ms: 0, part }
        };
        Coverage::of(&["a1", "a2", "b1"].map(member), &Vec::from_iter(stored.iter().map(record)))
    }

    #[test]
    fn only_all_members_cover_the_ring() {
        assert_eq!(coverage(&["a1", "a2", "b1"]), Coverage::Ring);
        assert_eq!(coverage(&["a1", "a2"]), Coverage::DataCenters(["a".into()].into()));
        let (one, other) = (coverage(&["a1", "b1"]), coverage(&["a2", "b1"]));
        assert!(one.includes(&coverage(&["b1", "a1"])) && Coverage::Ring.includes(&one));
        assert!(!one.includes(&other) && !one.includes(&Coverage::Ring));
    }
}
