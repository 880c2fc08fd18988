//! Why a node isn't confirmed yet.
use crate::{Excess, Suspicion};
use alloc::{format, string::String};
use quorate_ring::{HostId, NodeId, NodeStatus, Topology};
use serde::{Deserialize, Serialize};

/// Why a node isn't confirmed yet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum GateFailure {
    /// An observer shows the node otherwise than `UN`, or not at all.
    NotUp {
        /// Whose view.
        observer: NodeId,
        /// What it shows.
        status: Option<NodeStatus>,
    },
    /// The node itself didn't answer; why.
    NoAnswer(String),
    /// The node wasn't asked in this round.
    NotAsked,
    /// The node doesn't see as `UN` a node that its observers do.
    Blind {
        /// The node that it doesn't see.
        other: NodeId,
        /// What it shows instead.
        status: Option<NodeStatus>,
    },
    /// It accepts no CQL clients.
    NotServing,
    /// Nodes of one release have more schema versions than before the job.
    SchemaVersions {
        /// The release; empty where it isn't known.
        release: String,
        /// How many there are.
        versions: u32,
    },
    /// Nobody could tell the schema versions.
    NoSchema,
    /// Ranges are streamed to it or from it: `Bootstrap`, `Rebuild`, …
    Streaming(String),
    /// Its process is still the one from before the command.
    SameProcess,
    /// A gauge of the node isn't below its limit.
    Excess(Excess),
    /// The lookout saw a sign against the node.
    Suspected(Suspicion),
    /// There was no usable round; why.
    NoRound(String),
    /// Its address is another node's now: its Cassandra began as a new one, without its data.
    OtherNode {
        /// Its host id.
        was: HostId,
        /// That of the node which has its address.
        is: HostId,
    },
}

impl GateFailure {
    /// A word for the kind of failure, for machines.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::NotUp { .. } => "not-up",
            Self::NoAnswer(_) => "no-answer",
            Self::NotAsked => "not-asked",
            Self::Blind { .. } => "blind",
            Self::NotServing => "not-serving",
            Self::SchemaVersions { .. } => "schema-versions",
            Self::NoSchema => "no-schema",
            Self::Streaming(_) => "streaming",
            Self::SameProcess => "same-process",
            Self::Excess(excess) => excess.gauge.gate(),
            Self::Suspected(_) => "suspected",
            Self::NoRound(_) => "no-round",
            Self::OtherNode { .. } => "other-node",
        }
    }

    /// The failing gate in words.
    pub fn text(&self, topology: &Topology) -> String {
        let name = |id: NodeId| topology.node(id).address;
        let shows = |status: &Option<NodeStatus>| match status {
            Some(status) => format!("as {status}"),
            None => String::from("not at all"),
        };
        match self {
            Self::NotUp { observer, status } => {
                format!("{} shows it {}", name(*observer), shows(status))
            }
            Self::NoAnswer(why) => format!("it doesn't answer: {why}"),
            Self::NotAsked => String::from("it hasn't been asked yet"),
            Self::Blind { other, status } => {
                format!("it shows {} {}", name(*other), shows(status))
            }
            Self::NotServing => String::from("it accepts no CQL clients"),
            Self::SchemaVersions { release, versions } if release.is_empty() => {
                format!("the cluster has {versions} schema versions")
            }
            Self::SchemaVersions { release, versions } => {
                format!("nodes of {release} have {versions} schema versions")
            }
            Self::NoSchema => String::from("nobody could tell the schema versions"),
            Self::Streaming(stream) => format!("it streams: {stream}"),
            Self::SameProcess => String::from("its Cassandra is the same process as before"),
            Self::Excess(excess) => format!("it {}", excess.text()),
            Self::Suspected(suspicion) => format!("it {}", suspicion.text()),
            Self::NoRound(why) => format!("the cluster can't be observed: {why}"),
            Self::OtherNode { was, is } => format!(
                "it came back as another node (host id {is}, it was {was}): was its data directory \
                 empty or not mounted? Where another node was meant to take its address, \
                 `quorate skip` it"
            ),
        }
    }
}
