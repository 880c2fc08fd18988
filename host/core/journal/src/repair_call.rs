//! The calls of the interface `repairs`.
use core::fmt;
use quorate_contract::{RepairQuery, RepairedRanges};
use serde::{Deserialize, Serialize};

/// A call of `repairs`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RepairCall {
    /// Journals a repair, as [`Record::Repaired`](crate::Record::Repaired).
    Add(RepairedRanges),
    /// Asks for the node's ranges that are not repaired yet.
    Remaining(RepairQuery),
    /// Asks for the state of the ring.
    Ring {
        /// The ring is read again first.
        refresh: bool,
    },
}

/// One line that names the call, without its tokens.
impl fmt::Display for RepairCall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Add(it) => write!(f, "repairs add {}", it.keyspace.escape_debug()),
            Self::Remaining(it) => write!(f, "repairs remaining {}", it.keyspace.escape_debug()),
            Self::Ring { refresh: false } => f.write_str("repairs ring"),
            Self::Ring { refresh: true } => f.write_str("repairs ring refresh"),
        }
    }
}
