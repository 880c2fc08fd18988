//! Permissions that do not correspond to an imported interface.
use core::fmt;
use serde::{Deserialize, Serialize};

/// A permission that the host checks at the call or in the plan. A manifest asks for it, or the
/// operator grants it to an installed plugin.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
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
    /// Give the values of secret arguments to programs and scripts on nodes.
    RemoteSecrets,
    /// Add repairs to the cluster's history.
    ReportRepairs,
    /// Add backups, purges and damage to the cluster's history.
    ReportBackups,
    /// Take plain words from a server's operators who have no `--allow-shell`.
    OperatorArguments,
    /// Count as a command that only reads.
    SkipConfirmation,
    /// Name the flags by which the operator allows an exception from the topology check.
    ExceptionFlags,
    /// Mark nodes as in maintenance.
    BeginMaintenance,
    /// Work on nodes that are in maintenance, and remove their marks.
    EndMaintenance,
}

impl Permission {
    /// All permissions.
    pub const ALL: &[Self] = &[
        Self::ChangeRing,
        Self::OverrideRingChecks,
        Self::DefaultLogin,
        Self::NodetoolFiles,
        Self::RemoteSecrets,
        Self::ReportRepairs,
        Self::ReportBackups,
        Self::OperatorArguments,
        Self::SkipConfirmation,
        Self::ExceptionFlags,
        Self::BeginMaintenance,
        Self::EndMaintenance,
    ];

    /// Returns its name in manifests, grants and policies.
    pub fn name(self) -> &'static str {
        match self {
            Self::ChangeRing => "change-ring",
            Self::OverrideRingChecks => "override-ring-checks",
            Self::DefaultLogin => "default-login",
            Self::NodetoolFiles => "nodetool-files",
            Self::RemoteSecrets => "remote-secrets",
            Self::ReportRepairs => "report-repairs",
            Self::ReportBackups => "report-backups",
            Self::OperatorArguments => "operator-arguments",
            Self::SkipConfirmation => "skip-confirmation",
            Self::ExceptionFlags => "exception-flags",
            Self::BeginMaintenance => "begin-maintenance",
            Self::EndMaintenance => "end-maintenance",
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
            Self::RemoteSecrets => {
                "give its secret arguments to its programs and scripts, which can store them, \
                 send them anywhere or reveal them to the plugin"
            }
            Self::ReportRepairs => "record data as repaired, which defers the repair alarm",
            Self::ReportBackups => {
                "record backups as complete, purged or damaged, which decides the backup alarm"
            }
            Self::OperatorArguments => {
                "take names from a server's operators who have no --allow-shell"
            }
            Self::SkipConfirmation => {
                "count as read-only, so that neither the shell nor a protected cluster asks"
            }
            Self::ExceptionFlags => {
                "take its own flags as your consent to an unsafe change of the ring"
            }
            Self::BeginMaintenance => {
                "mark nodes as in maintenance, which silences their alarms and self-healing"
            }
            Self::EndMaintenance => "start nodes that are in maintenance, and remove their marks",
        }
    }
}

impl fmt::Display for Permission {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
