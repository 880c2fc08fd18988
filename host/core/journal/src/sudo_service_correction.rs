//! Corrections of `--sudo`, `--service` and the saved store, made when a job is continued.
use quorate_spec::SudoSettings;
use serde::{Deserialize, Serialize};

/// New values for the rest of a job. No run is under way when they are journalled, so no run is
/// ever replayed with other values than it began with.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Correction {
    /// How sudo is called; `None` keeps the earlier value.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sudo: Option<SudoSettings>,
    /// The command's argument `service`; `None`: as before.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub service: Option<String>,
    /// The command's argument with the role `store`; `None`: as before.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub store: Option<String>,
    /// The command as it would be typed now.
    pub summary: String,
}
