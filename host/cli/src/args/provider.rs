//! Flags for the provider of a cluster's machines.
use clap::Args;
use quorate_engine::EngineError;
use quorate_spec::{ProviderSettings, add_provider_setting};

/// The provider that creates and deletes machines.
#[derive(Clone, Debug, Default, Args)]
#[command(next_help_heading = "Machines")]
pub(crate) struct ProviderArgs {
    /// Provider of machines: ec2, nova, netns, or the path of a program
    #[arg(long, value_name = "PROVIDER")]
    provider: Option<String>,
    /// A setting of the provider, such as image=ID
    ///
    /// It may be repeated, and replaces only the saved setting with the same key. Settings are
    /// stored with the job, so they must hold no secret.
    #[arg(long, value_name = "KEY=VALUE")]
    provider_setting: Vec<String>,
    /// Tag that marks the cluster's machines; `create` makes one
    #[arg(long, value_name = "TAG")]
    provider_tag: Option<String>,
}

impl ProviderArgs {
    /// The clap ids of these flags.
    pub(crate) const IDS: [&str; 3] = ["provider", "provider_setting", "provider_tag"];

    /// Converts the flags.
    pub(crate) fn into_settings(self) -> Result<ProviderSettings, EngineError> {
        let (program, tag) = (self.provider, self.provider_tag);
        let mut provider = ProviderSettings { program, tag, ..ProviderSettings::default() };
        for text in &self.provider_setting {
            add_provider_setting(&mut provider.settings, text)
                .map_err(|why| EngineError::usage(format!("--provider-setting: {why}")))?;
        }
        Ok(provider)
    }
}
