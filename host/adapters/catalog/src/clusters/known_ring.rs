//! The nodes of a named cluster as they were last seen.
use crate::{
    CatalogError,
    trusted_io::{read_trusted, write_atomically},
};
use serde::{Deserialize, Serialize};
use std::path::Path;

/// The format that this version writes and reads.
const FORMAT: u32 = 1;

/// The ring of a named cluster. Its name, host ids and tokens identify the cluster; its addresses
/// stand in for seeds that are gone.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct KnownRing {
    format: u32,
    /// Cassandra's `cluster_name`.
    pub cluster_name: String,
    /// The nodes, those to try first at the front.
    pub nodes: Vec<KnownNode>,
}

/// A node of a [`KnownRing`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct KnownNode {
    /// Its host id.
    pub host_id: String,
    /// Its address in gossip.
    pub address: String,
    /// Its lowest token. `None` if it has none, or an older quorate saved the node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_token: Option<String>,
}

impl KnownRing {
    /// Creates a ring in the current format.
    pub fn new(cluster_name: String, nodes: Vec<KnownNode>) -> Self {
        Self { format: FORMAT, cluster_name, nodes }
    }

    pub(super) fn read(path: &Path) -> Result<Option<Self>, CatalogError> {
        let Some(text) = read_trusted(path)? else { return Ok(None) };
        let fault = |why: String| {
            CatalogError::in_file(path, format!("cannot read the cluster's saved nodes: {why}"))
                .hint("remove the file; the next command saves the nodes again")
        };
        match serde_json::from_str::<Self>(&text).map_err(|error| fault(error.to_string()))? {
            ring if ring.format == FORMAT => Ok(Some(ring)),
            ring => Err(fault(format!("format {} is from a newer quorate", ring.format))),
        }
    }

    pub(super) fn write(&self, path: &Path) -> Result<(), CatalogError> {
        let text = serde_json::to_string(self).map_err(|it| CatalogError::in_file(path, it))?;
        write_atomically(path, format!("{text}\n").as_bytes(), 0o600)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn golden_sample_keeps_every_key() {
        let text = include_str!("../../../../../tests/golden/1d9d2f63/clusters/prod.ring.json");
        let ring: KnownRing = serde_json::from_str(text).unwrap();
        assert_eq!(ring.nodes[1].first_token.as_deref(), Some("-5"));
        assert_eq!(serde_json::to_string(&ring).unwrap(), text.trim_end());
    }
}
