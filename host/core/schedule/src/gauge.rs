//! What is measured on a node, for gates and for `quorate health`.
use alloc::{collections::BTreeMap, format, string::String};
use quorate_ring::NodeId;
use serde::{Deserialize, Serialize};

/// A number that a node tells.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Gauge {
    /// The pending tasks of `nodetool compactionstats`.
    Compactions,
    /// Files of hints that the node is delivering, or keeps for nodes that are up. Before 4.1
    /// Cassandra tells the deliveries alone.
    Hints,
    /// Repairs that the node coordinates, its validations, and its repair streams.
    Repairs,
    /// Streams of any kind.
    Streams,
    /// Milliseconds until the node's CQL port answers `OPTIONS`, the way there included.
    Latency,
}

/// What gauges showed, or why a gauge couldn't be read.
pub type Measurements = BTreeMap<(NodeId, Gauge), Result<u64, String>>;

impl Gauge {
    /// Whether a limit of the gauge also holds a node's start, while the node or one of its
    /// neighbours is at the limit: that work would be cut off.
    pub fn holds_starts(self) -> bool {
        match self {
            Self::Hints | Self::Repairs | Self::Streams => true,
            Self::Compactions | Self::Latency => false,
        }
    }

    /// The name of the gate that limits the gauge.
    pub(crate) fn gate(self) -> &'static str {
        match self {
            Self::Compactions => "pending-compactions",
            Self::Hints => "hints",
            Self::Repairs => "no-repair",
            Self::Streams => "no-streams",
            Self::Latency => "latency",
        }
    }

    /// The gate with its limit, as `--gate` takes it.
    pub(crate) fn below(self, limit: u64) -> String {
        match self {
            Self::Compactions | Self::Hints => format!("{}<{limit}", self.gate()),
            Self::Latency => format!("{}<{limit}ms", self.gate()),
            Self::Repairs | Self::Streams => self.gate().into(),
        }
    }
}

/// A gauge that isn't known to be below its limit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Excess {
    /// The gauge.
    pub gauge: Gauge,
    /// The least value that is too much.
    pub limit: u64,
    /// What the gauge showed, or why it couldn't be read.
    pub value: Result<u64, String>,
}

impl Excess {
    /// None where the value is known to be below the limit.
    pub fn of(gauge: Gauge, limit: u64, value: &Result<u64, String>) -> Option<Self> {
        let is_below = value.as_ref().is_ok_and(|value| *value < limit);
        (!is_below).then(|| Self { gauge, limit, value: value.clone() })
    }

    /// In words, after the node's name.
    pub fn text(&self) -> String {
        let gate = self.gauge.below(self.limit);
        let value = match &self.value {
            Ok(value) => *value,
            Err(why) => return format!("can't be measured for {gate}: {why}"),
        };
        let s = if value == 1 { "" } else { "s" };
        match self.gauge {
            Gauge::Compactions => format!("has {value} pending compaction{s} ({gate})"),
            Gauge::Hints => format!("has {value} file{s} of hints to deliver ({gate})"),
            Gauge::Repairs => format!("takes part in a repair ({gate})"),
            Gauge::Streams => format!("has {value} stream{s} ({gate})"),
            Gauge::Latency => format!("answers after {value} ms ({gate})"),
        }
    }
}
