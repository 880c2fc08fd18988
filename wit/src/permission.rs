//! Permissions that no import stands for.
use core::fmt;
use serde::{Deserialize, Serialize};

/// A permission that the host checks at the call or in the plan. A manifest asks for it, or the
/// operator grants it to an installed plugin.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Permission {
    /// Plan stages with a [`RingChange`](crate::RingChange).
    ChangeRing,
    /// Plan `accept-loss`, `also-dead` or `allow-rack-change` without the operator's flag.
    OverrideRingChecks,
    /// Log in with [`DEFAULT_PASSWORD`](crate::DEFAULT_PASSWORD).
    DefaultLogin,
    /// Make nodetool calls that read, move or delete files in a directory of the plugin's choice.
    NodetoolFiles,
    /// Add repairs to the cluster's history.
    ReportRepairs,
    /// Add backups, purges and damage to the cluster's history.
    ReportBackups,
}

impl Permission {
    /// All permissions.
    pub const ALL: &[Self] = &[
        Self::ChangeRing,
        Self::OverrideRingChecks,
        Self::DefaultLogin,
        Self::NodetoolFiles,
        Self::ReportRepairs,
        Self::ReportBackups,
    ];

    /// Returns its name in manifests, grants and policies.
    pub fn name(self) -> &'static str {
        match self {
            Self::ChangeRing => "change-ring",
            Self::OverrideRingChecks => "override-ring-checks",
            Self::DefaultLogin => "default-login",
            Self::NodetoolFiles => "nodetool-files",
            Self::ReportRepairs => "report-repairs",
            Self::ReportBackups => "report-backups",
        }
    }

    /// Returns the permission with this name, if there is one.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|permission| permission.name() == name)
    }

    /// Returns the words that follow "may" on the consent screen.
    pub fn description(self) -> &'static str {
        match self {
            Self::ChangeRing => "add, replace and remove nodes of the ring",
            Self::OverrideRingChecks => {
                "accept data loss, further dead nodes or a change of racks without your flag"
            }
            Self::DefaultLogin => {
                "log in as any role that has Cassandra's default password, also as a superuser"
            }
            Self::NodetoolFiles => {
                "make Cassandra read, write, move or delete files in any directory"
            }
            Self::ReportRepairs => "record data as repaired, which defers the repair alarm",
            Self::ReportBackups => {
                "record backups as complete, purged or damaged, which decides the backup alarm"
            }
        }
    }
}

impl fmt::Display for Permission {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
