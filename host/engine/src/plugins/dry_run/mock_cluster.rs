//! The description of a dry run's cluster: its nodes, its keyspaces, and what each node answers.
use crate::{
    EngineError,
    session::input_files::{MAX_FILE_BYTES, read_bounded},
};
use quorate_catalog::decode_toml;
use quorate_contract::{NodeFacts, NodeState};
use quorate_ring::NodeStatus;
use serde::{Deserialize, Deserializer, de};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs::File,
    net::IpAddr,
    path::Path,
};

/// The most nodes in a topology file.
const MAX_NODES: usize = 3_000;

/// The replication factors by keyspace and data center.
pub(super) type MockKeyspaces = BTreeMap<String, BTreeMap<String, u32>>;

/// The answers of a mock node. Without any, every call succeeds and prints nothing.
#[derive(Clone, Debug, Default)]
pub struct MockAnswers {
    /// Prefixes of the calls that fail.
    pub failing: Vec<String>,
    /// Prefixes of calls, each with its output. The first that matches applies.
    pub printing: Vec<(String, Vec<u8>)>,
    /// The initial files: path and content.
    pub files: Vec<(String, Vec<u8>)>,
}

/// The values of every mock node that has none of its own.
#[derive(Clone, Debug)]
pub struct MockDefaults {
    /// The state, such as `UN`.
    pub state: String,
    /// The Cassandra version.
    pub version: String,
    /// The answers.
    pub answers: MockAnswers,
}

#[derive(Clone, Debug)]
pub(super) struct MockNode {
    pub(super) facts: NodeFacts,
    pub(super) is_target: bool,
    pub(super) is_seed: bool,
    pub(super) load_bytes: Option<u64>,
    pub(super) answers: MockAnswers,
}

/// The cluster of a dry run.
#[derive(Clone, Debug)]
pub struct MockCluster {
    pub(super) nodes: Vec<MockNode>,
    pub(super) keyspaces: MockKeyspaces,
    /// The answers of all nodes. A node's own come first.
    pub(super) answers: MockAnswers,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct TopologyFile {
    node: Vec<NodeEntry>,
    keyspaces: Option<MockKeyspaces>,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
struct NodeEntry {
    key: Option<String>,
    #[serde(deserialize_with = "checked_address")]
    address: Option<String>,
    data_center: Option<String>,
    rack: Option<String>,
    #[serde(deserialize_with = "checked_state")]
    state: Option<String>,
    version: Option<String>,
    target: Option<bool>,
    seed: bool,
    load_bytes: Option<u64>,
    failing: Vec<String>,
    printing: BTreeMap<String, String>,
    files: BTreeMap<String, String>,
}

fn checked_address<'de, D: Deserializer<'de>>(value: D) -> Result<Option<String>, D::Error> {
    Ok(Some(IpAddr::deserialize(value)?.to_string()))
}

fn checked_state<'de, D: Deserializer<'de>>(value: D) -> Result<Option<String>, D::Error> {
    let state = String::deserialize(value)?;
    parse_state(&state).map_err(|error| de::Error::custom(error.message))?;
    Ok(Some(state))
}

pub(super) fn parse_state(state: &str) -> Result<NodeStatus, EngineError> {
    NodeStatus::from_letters(state).ok_or_else(|| {
        EngineError::usage(format!(
            "invalid state {state:?}: use two capital letters from `nodetool status`, such as UN, \
             DN or UJ"
        ))
    })
}

impl NodeEntry {
    fn into_node(self, number: usize, defaults: &MockDefaults) -> MockNode {
        // In reverse order, a prefix comes before every shorter one that it begins with.
        let as_bytes = |texts: BTreeMap<String, String>| {
            texts.into_iter().rev().map(|(name, text)| (name, text.into_bytes())).collect()
        };
        let address = || format!("10.0.{}.{}", number / 256, number % 256);
        MockNode {
            facts: NodeFacts {
                live: None,
                key: self.key.unwrap_or_else(|| format!("node{number}")),
                host_id: None,
                address: self.address.unwrap_or_else(address),
                data_center: self.data_center.unwrap_or_else(|| "dc1".into()),
                rack: self.rack.unwrap_or_else(|| "rack1".into()),
                state: NodeState(self.state.unwrap_or_else(|| defaults.state.clone())),
                version: self.version.or_else(|| Some(defaults.version.clone())),
            },
            is_target: self.target.unwrap_or(true),
            is_seed: self.seed,
            load_bytes: self.load_bytes,
            answers: MockAnswers {
                failing: self.failing,
                printing: as_bytes(self.printing),
                files: as_bytes(self.files),
            },
        }
    }
}

impl MockCluster {
    /// Creates a cluster from the numbers of data centers, of racks in each, and of nodes in each
    /// rack. The first node of each data center is a seed, and the nth node holds n GiB.
    pub fn uniform([dcs, racks, nodes]: [u16; 3], defaults: MockDefaults) -> Self {
        let mut entries = Vec::new();
        for dc in 1..=dcs {
            for rack in 1..=racks {
                for node in 1..=nodes {
                    entries.push(NodeEntry {
                        key: Some(format!("dc{dc}-rack{rack}-{node}")),
                        address: Some(format!("10.{dc}.{rack}.{node}")),
                        data_center: Some(format!("dc{dc}")),
                        rack: Some(format!("rack{rack}")),
                        seed: rack == 1 && node == 1,
                        load_bytes: Some((entries.len() as u64 + 1) << 30),
                        ..NodeEntry::default()
                    });
                }
            }
        }
        Self::from_file(TopologyFile { node: entries, keyspaces: None }, defaults)
    }

    /// Reads a topology file, which is TOML.
    ///
    /// # Errors
    /// The file is unreadable or malformed, or describes no usable cluster.
    pub fn read(path: &Path, defaults: MockDefaults) -> Result<Self, EngineError> {
        let bytes = File::open(path)
            .and_then(|file| read_bounded(file, MAX_FILE_BYTES))
            .map_err(|error| EngineError::unreadable(error).at(path.display()))?;
        Self::parse(path, &bytes, defaults)
    }

    pub(super) fn parse(
        path: &Path,
        bytes: &[u8],
        defaults: MockDefaults,
    ) -> Result<Self, EngineError> {
        let file = decode_toml(path, bytes, "file")
            .map_err(|error| invalid(&error.message).at(&error.at).hints(&error.hints))?;
        let cluster = Self::from_file(file, defaults);
        cluster.check().map_err(|error| error.at(path.display()))?;
        Ok(cluster)
    }

    fn from_file(file: TopologyFile, defaults: MockDefaults) -> Self {
        let entries = (1..).zip(file.node);
        let nodes =
            Vec::from_iter(entries.map(|(number, entry)| entry.into_node(number, &defaults)));
        let keyspaces = file.keyspaces.unwrap_or_else(|| {
            let factors = nodes.iter().map(|node| (node.facts.data_center.clone(), 3));
            BTreeMap::from([("shop".to_owned(), factors.collect())])
        });
        Self { nodes, keyspaces, answers: defaults.answers }
    }

    fn check(&self) -> Result<(), EngineError> {
        if self.nodes.len() > MAX_NODES {
            return Err(invalid(&format!("it has more than {MAX_NODES} nodes")));
        }
        if !self.nodes.iter().any(|node| node.is_target) {
            return Err(invalid("no node is a target"));
        }
        let (mut keys, mut addresses) = (BTreeSet::new(), BTreeSet::new());
        for MockNode { facts: NodeFacts { key, address, .. }, answers, .. } in &self.nodes {
            if key.is_empty() || !keys.insert(key) {
                return Err(invalid(&format!("the key {key:?} is empty or used twice")));
            }
            if !addresses.insert(address) {
                return Err(invalid(&format!("two nodes have the address {address}")));
            }
            if let Some((path, _)) = answers.files.iter().find(|(path, _)| !path.starts_with('/')) {
                return Err(invalid(&format!("the file {path:?} of {key} needs an absolute path")));
            }
        }
        for (keyspace, factors) in &self.keyspaces {
            let is_empty =
                |dc: &&String| self.nodes.iter().all(|node| node.facts.data_center != **dc);
            if let Some(dc) = factors.keys().find(is_empty) {
                return Err(invalid(&format!(
                    "{keyspace} has replicas in {dc}, which has no node"
                )));
            }
        }
        Ok(())
    }

    pub(super) fn facts(&self) -> Vec<NodeFacts> {
        self.nodes.iter().map(|node| node.facts.clone()).collect()
    }

    /// Returns the targets, each with its position among all nodes.
    pub(super) fn targets(&self) -> impl Iterator<Item = (u32, &MockNode)> {
        (0..).zip(&self.nodes).filter(|(_, node)| node.is_target)
    }
}

fn invalid(reason: &str) -> EngineError {
    EngineError::usage(format!("invalid topology file: {reason}"))
}
