//! Consistency levels.
use core::{fmt, str::FromStr};
use serde::{Deserialize, Serialize};

/// The consistency level at which requests must go on succeeding (`--keep`).
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum Consistency {
    /// One replica anywhere.
    One,
    /// One replica in each data center that has any.
    LocalOne,
    /// A quorum in each data center; implies QUORUM, EACH_QUORUM and the serial levels, as far as
    /// data centers exist.
    #[default]
    LocalQuorum,
    /// A quorum over all data centers together.
    Quorum,
}

impl Consistency {
    /// All levels, for messages.
    pub const ALL: [Self; 4] = [Self::One, Self::LocalOne, Self::LocalQuorum, Self::Quorum];

    /// Returns the equivalent level under SimpleStrategy, which ignores data centers.
    pub(crate) fn cluster_wide(self) -> Self {
        match self {
            Self::One | Self::LocalOne => Self::One,
            Self::LocalQuorum | Self::Quorum => Self::Quorum,
        }
    }

    /// Returns how many live replicas the level needs with this replication factor.
    pub(crate) fn required_replicas(self, factor: u32) -> u32 {
        match self {
            Self::One | Self::LocalOne => 1,
            Self::LocalQuorum | Self::Quorum => factor / 2 + 1,
        }
    }
}

impl fmt::Display for Consistency {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::One => "ONE",
            Self::LocalOne => "LOCAL_ONE",
            Self::LocalQuorum => "LOCAL_QUORUM",
            Self::Quorum => "QUORUM",
        })
    }
}

/// The error for a name that is not a supported level.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("expected ONE, LOCAL_ONE, LOCAL_QUORUM or QUORUM")]
pub struct UnknownConsistency;

impl FromStr for Consistency {
    type Err = UnknownConsistency;

    fn from_str(text: &str) -> Result<Self, UnknownConsistency> {
        let spelled = text.replace('-', "_").to_ascii_uppercase();
        let known = |level: &Self| alloc::format!("{level}") == spelled;
        Self::ALL.into_iter().find(known).ok_or(UnknownConsistency)
    }
}
