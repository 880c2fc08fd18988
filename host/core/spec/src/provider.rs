//! The provider that creates and deletes a cluster's machines.
use crate::check_job_id;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The providers that are part of quorate. Any other value of `--provider` is a path.
pub const BUNDLED_PROVIDERS: [&str; 3] = ["ec2", "netns", "nova"];

/// The flag and the saved key of a provider's `KEY=VALUE` entries.
pub const PROVIDER_SETTING: &str = "provider-setting";

/// A cluster's provider. The journal stores the settings, so they must hold no secret.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default, deny_unknown_fields)]
pub struct ProviderSettings {
    /// One of [`BUNDLED_PROVIDERS`], or the path of a program.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub program: Option<String>,
    /// The tag that marks the cluster's machines.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tag: Option<String>,
    /// The request's own settings.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub settings: BTreeMap<String, String>,
    /// The named cluster's settings. They are separate because `continue` reads them again.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub saved_settings: BTreeMap<String, String>,
}

impl ProviderSettings {
    /// Returns the saved settings, overridden by the request's.
    pub fn merged_settings(&self) -> BTreeMap<String, String> {
        self.saved_settings.clone().into_iter().chain(self.settings.clone()).collect()
    }

    /// Returns the program's path; `None` if the provider is bundled, or there is none.
    pub fn path(&self) -> Option<&str> {
        self.program.as_deref().filter(|program| !BUNDLED_PROVIDERS.contains(program))
    }
}

/// Adds one `KEY=VALUE` to a provider's settings.
///
/// # Errors
/// The text has another form, or its key is already set. The error quotes no value.
pub fn add_provider_setting(all: &mut BTreeMap<String, String>, text: &str) -> Result<(), String> {
    let (key, value) = text.split_once('=').ok_or("expected KEY=VALUE")?;
    check_job_id(key).map_err(|why| format!("invalid key before `=`: {why}"))?;
    match all.insert(key.to_owned(), value.to_owned()) {
        None => Ok(()),
        Some(_) => Err(format!("the key {key} is given twice")),
    }
}
