//! Gauges: numbers measured on a node, for gates and for `quorate health`.
use alloc::{collections::BTreeMap, format, string::String};
use quorate_ring::NodeId;
use serde::{Deserialize, Serialize};

/// A number that a node reports.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Gauge {
    /// The pending tasks of `nodetool compactionstats`.
    Compactions,
    /// Hint files that the node is delivering, or keeps for nodes that are up. Before 4.1,
    /// Cassandra reports only the deliveries.
    Hints,
    /// Repairs that the node coordinates, its validations, and its repair streams.
    Repairs,
    /// Streams of any kind.
    Streams,
    /// Milliseconds until the node's CQL port answers `OPTIONS`, including network time.
    Latency,
}

/// Gauge values per node, or the reason why a gauge could not be read.
pub type Measurements = BTreeMap<(NodeId, Gauge), Result<u64, String>>;

impl Gauge {
    /// Returns `true` if reaching the limit on a node or one of its neighbours also blocks that
    /// node's start, which would interrupt the work.
    pub fn blocks_starts(self) -> bool {
        match self {
            Self::Hints | Self::Repairs | Self::Streams => true,
            Self::Compactions | Self::Latency => false,
        }
    }

    /// The name of the gate that limits the gauge.
    pub(crate) fn gate_name(self) -> &'static str {
        match self {
            Self::Compactions => "pending-compactions",
            Self::Hints => "hints",
            Self::Repairs => "no-repair",
            Self::Streams => "no-streams",
            Self::Latency => "latency",
        }
    }

    /// The gate with its limit, as `--gate` takes it.
    pub(crate) fn gate_text(self, limit: u64) -> String {
        match self {
            Self::Compactions | Self::Hints => format!("{}<{limit}", self.gate_name()),
            Self::Latency => format!("{}<{limit}ms", self.gate_name()),
            Self::Repairs | Self::Streams => self.gate_name().into(),
        }
    }
}

/// A gauge that isn't known to be below its limit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GaugeExcess {
    /// The gauge.
    pub gauge: Gauge,
    /// The lowest value that violates the limit.
    pub limit: u64,
    /// The gauge's value, or the reason why it could not be read.
    pub value: Result<u64, String>,
}

impl GaugeExcess {
    /// Returns `None` if the value is known to be below the limit.
    pub fn check(gauge: Gauge, limit: u64, value: &Result<u64, String>) -> Option<Self> {
        let is_below = value.as_ref().is_ok_and(|value| *value < limit);
        (!is_below).then(|| Self { gauge, limit, value: value.clone() })
    }

    /// Describes the excess, as a phrase that follows the node's name.
    pub fn text(&self) -> String {
        let gate = self.gauge.gate_text(self.limit);
        let value = match &self.value {
            Ok(value) => *value,
            Err(error) => return format!("cannot be checked for {gate}: {error}"),
        };
        let s = if value == 1 { "" } else { "s" };
        match self.gauge {
            Gauge::Compactions => format!("has {value} pending compaction{s} ({gate})"),
            Gauge::Hints => format!("has {value} hint file{s} to deliver ({gate})"),
            Gauge::Repairs => format!("is taking part in a repair ({gate})"),
            Gauge::Streams => format!("has {value} stream{s} ({gate})"),
            Gauge::Latency => format!("takes {value} ms to respond ({gate})"),
        }
    }
}
