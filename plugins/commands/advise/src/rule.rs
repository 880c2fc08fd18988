//! The rules and their ids. Operators save ids as waivers, so an id never changes.
use serde::{Deserialize, Serialize};

macro_rules! rules {
    ($($variant:ident $id:literal,)*) => {
        /// A rule. The report lists faults in this order.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
        pub(crate) enum Rule {
            $(#[serde(rename = $id)] $variant,)*
        }

        impl Rule {
            pub(crate) const ALL: &[Self] = &[$(Self::$variant,)*];

            pub(crate) fn id(self) -> &'static str {
                match self {
                    $(Self::$variant => $id,)*
                }
            }
        }
    };
}

rules! {
    AuthReplicas "auth-replicas",
    DefaultLogin "default-login",
    SimpleStrategy "simple-strategy",
    FewReplicas "few-replicas",
    ReplicasExceedNodes "replicas-exceed-nodes",
    Racks "racks",
    GcGrace "gc-grace",
    DurableWrites "durable-writes",
    MixedVersions "mixed-versions",
    Seeds "seeds",
    Clock "clock",
    UnknownSetting "unknown-setting",
    ReplaceAddress "replace-address",
    AutoSnapshot "auto-snapshot",
    HintsOff "hints-off",
    DiskFailurePolicy "disk-failure-policy",
    DiskSpace "disk-space",
    OldSnapshots "old-snapshots",
    Heap "heap",
    Swap "swap",
    MaxMapCount "max-map-count",
    OpenFiles "open-files",
    LargePartitions "large-partitions",
    Tombstones "tombstones",
}

impl Rule {
    /// Returns the rules that need a reading of each node.
    pub(crate) fn of_nodes() -> impl Iterator<Item = Self> {
        Self::ALL.iter().copied().filter(|rule| *rule >= Self::Seeds)
    }
}
