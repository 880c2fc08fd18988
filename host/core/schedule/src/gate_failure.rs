//! [`GateFailure`]: the reasons why a node is not confirmed yet.
use crate::{GaugeExcess, Suspicion};
use alloc::{
    format,
    string::{String, ToString as _},
    vec::Vec,
};
use quorate_ring::{HostId, NodeId, NodeStatus, Topology};
use serde::{Deserialize, Serialize};

/// Why a node isn't confirmed yet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum GateFailure {
    /// An observer does not show the node as `UN`.
    NotUp {
        /// The observer.
        observer: NodeId,
        /// The status that it shows. `None` if it does not list the node.
        status: Option<NodeStatus>,
    },
    /// The node did not answer. Holds the cause.
    NoAnswer(String),
    /// The node was not queried in this round.
    #[serde(rename = "not-asked")]
    NotQueried,
    /// The node does not show as `UN` a peer that the observers show as `UN`.
    #[serde(rename = "blind")]
    PeerNotSeen {
        /// The peer.
        other: NodeId,
        /// The status that the node shows instead.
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
    /// No node reported the schema versions.
    NoSchema,
    /// Ranges are streamed to it or from it: `Bootstrap`, `Rebuild`, …
    Streaming(String),
    /// Its process is still the one from before the command.
    SameProcess,
    /// A gauge of the node isn't below its limit.
    #[serde(rename = "excess")]
    GaugeExceeded(GaugeExcess),
    /// The liveness monitor suspects the node.
    Suspected(Suspicion),
    /// There was no usable round. Holds the cause.
    NoRound(String),
    /// There was no usable round, because these observers are down.
    ObserversDown(Vec<NodeId>),
    /// The node's address now has another host id: Cassandra started as a new node, without its
    /// data.
    #[serde(rename = "other-node")]
    HostIdChanged {
        /// The node's original host id.
        #[serde(rename = "was")]
        old: HostId,
        /// The host id now at its address.
        #[serde(rename = "is")]
        new: HostId,
    },
    /// An observer still lists a node that was to leave the ring.
    StillInRing {
        /// The node that was to leave.
        node: NodeId,
        /// The observer.
        observer: NodeId,
    },
    /// An observer shows a node as up that was stopped for its replacement.
    StillUp {
        /// The observer.
        observer: NodeId,
    },
    /// The replacement has joined with other tokens than the dead node had.
    OtherTokens {
        /// The dead node.
        dead: NodeId,
    },
    /// The observers show the change of the ring, and the topology is being read again.
    TopologyOutdated,
}

impl GateFailure {
    /// Returns `true` if a node without a running Cassandra can fail in this way.
    pub fn may_be_down(&self) -> bool {
        matches!(
            self,
            Self::NotUp { .. }
                | Self::NoAnswer(_)
                | Self::Suspected(_)
                | Self::NoRound(_)
                | Self::ObserversDown(_)
        )
    }

    /// Returns a machine-readable name for the kind of failure.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::NotUp { .. } => "not-up",
            Self::NoAnswer(_) => "no-answer",
            Self::NotQueried => "not-asked",
            Self::PeerNotSeen { .. } => "blind",
            Self::NotServing => "not-serving",
            Self::SchemaVersions { .. } => "schema-versions",
            Self::NoSchema => "no-schema",
            Self::Streaming(_) => "streaming",
            Self::SameProcess => "same-process",
            Self::GaugeExceeded(excess) => excess.gauge.gate_name(),
            Self::Suspected(_) => "suspected",
            Self::NoRound(_) | Self::ObserversDown(_) => "no-round",
            Self::HostIdChanged { .. } => "other-node",
            Self::StillInRing { .. } => "still-in-ring",
            Self::StillUp { .. } => "still-up",
            Self::OtherTokens { .. } => "other-tokens",
            Self::TopologyOutdated => "new-map",
        }
    }

    /// Describes the failure for the operator.
    pub fn text(&self, topology: &Topology) -> String {
        let name = |id: NodeId| topology.node(id).address;
        let shows = |status: &Option<NodeStatus>| match status {
            Some(status) => format!("as {status}"),
            None => String::from("as absent"),
        };
        match self {
            Self::NotUp { observer, status } => {
                format!("{} shows it {}", name(*observer), shows(status))
            }
            Self::StillInRing { node, observer } => {
                format!("{} still lists {}", name(*observer), name(*node))
            }
            Self::StillUp { observer } => format!("{} still shows it as up", name(*observer)),
            Self::OtherTokens { dead } => format!(
                "it joined as an additional node, without the tokens of {0}: cancel this job, \
                 and run `quorate remove-node --node {0}`",
                name(*dead)
            ),
            Self::TopologyOutdated => String::from("reading the changed topology"),
            Self::NoAnswer(why) => format!("no answer ({why})"),
            Self::NotQueried => String::from("waiting for the first health check"),
            Self::PeerNotSeen { other, status } => {
                format!("it shows {} {}", name(*other), shows(status))
            }
            Self::NotServing => String::from("it accepts no CQL clients"),
            Self::SchemaVersions { release, versions } if release.is_empty() => {
                format!("the cluster has {versions} schema versions")
            }
            Self::SchemaVersions { release, versions } => {
                format!("the nodes on Cassandra {release} have {versions} schema versions")
            }
            Self::NoSchema => String::from("no node reported the schema versions"),
            Self::Streaming(stream) => format!("it is streaming: {stream}"),
            Self::SameProcess => {
                String::from("Cassandra has not restarted: it is still the same process")
            }
            Self::GaugeExceeded(excess) => format!("it {}", excess.text()),
            Self::Suspected(suspicion) => format!("it {}", suspicion.text()),
            Self::NoRound(why) => format!("cannot poll the cluster: {why}"),
            Self::ObserversDown(nodes) => {
                format!("cannot poll the cluster: {}", observers_down_text(topology, nodes))
            }
            Self::HostIdChanged { old, new } => format!(
                "it came back with host id {new} instead of {old}: check if its data directory \
                 was empty or not mounted. If you replaced the node on purpose, run `quorate skip \
                 JOB NODE`"
            ),
        }
    }
}

/// Says that rounds fail because these observers are down, and how to start them.
pub(crate) fn observers_down_text(topology: &Topology, nodes: &[NodeId]) -> String {
    let names: Vec<_> = nodes.iter().map(|id| topology.node(*id).address.to_string()).collect();
    let starts: Vec<_> = names.iter().map(|name| format!("`quorate node start {name}`")).collect();
    let verb = if nodes.len() == 1 { "is" } else { "are" };
    format!("{} {verb} down, so too few nodes answer; run {}", names.join(", "), starts.join(", "))
}
