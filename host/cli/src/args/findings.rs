//! Arguments of `findings` and `check-in`.
use super::FormatArg;
use clap::{Args, Subcommand};
use std::path::PathBuf;

#[derive(Clone, Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct FindingsArgs {
    /// Only the findings of this cluster
    #[arg(short, long, value_name = "NAME")]
    pub(crate) cluster: Option<String>,
    /// Also list the latest findings that have ended
    #[arg(long)]
    pub(crate) all: bool,
    #[command(flatten)]
    pub(crate) format: FormatArg,
    #[command(subcommand)]
    pub(crate) verb: Option<FindingsVerb>,
}

/// The subcommands of `findings`.
#[derive(Clone, Debug, Subcommand)]
pub(crate) enum FindingsVerb {
    /// Show a finding's evidence, its command, and why the server waits
    Show(FindingArg),
    /// Queue a finding's command
    Accept {
        #[command(flatten)]
        finding: FindingArg,
        /// Refuse if the finding has changed after this time, which `findings show` prints
        #[arg(long, value_name = "TIME")]
        diagnosed: Option<String>,
    },
    /// Keep the server from acting on a finding while its fault lasts
    Decline(FindingArg),
    /// End the alarm of a plugin's check without a clean run
    Dismiss {
        /// The task that last reported the check's findings
        task: String,
    },
    /// Let the server act again after its breaker has tripped
    Reset {
        /// Instead, let this cluster's rules act again after their failures
        #[arg(short = 'c', long = "cluster", value_name = "NAME")]
        name: Option<String>,
    },
}

#[derive(Clone, Debug, Args)]
pub(crate) struct FindingArg {
    /// The finding's id, such as f12
    pub(crate) finding: String,
    #[command(flatten)]
    pub(crate) format: FormatArg,
}

/// The subcommands of `check-in`.
#[derive(Clone, Debug, Subcommand)]
pub(crate) enum CheckInVerb {
    /// List the machines that have checked in
    List {
        /// Only the machines of this cluster
        #[arg(short, long, value_name = "NAME")]
        cluster: Option<String>,
        #[command(flatten)]
        format: FormatArg,
    },
    /// Print the script with which a machine checks in
    Script(ScriptArgs),
    /// Create, list and revoke the tokens for a first check-in
    #[command(subcommand)]
    Token(JoinTokenVerb),
    /// Forget a machine, with its key and its host keys
    Forget {
        /// The machine's id
        machine: String,
    },
}

#[derive(Clone, Debug, Args)]
pub(crate) struct ScriptArgs {
    /// URL at which machines reach a server; may be repeated [default: --server]
    #[arg(long, value_name = "URL", value_delimiter = ',')]
    pub(crate) url: Vec<String>,
    /// The only certificates that machines trust [default: $QUORATE_SERVER_CA]
    #[arg(long, value_name = "PEM_FILE")]
    pub(crate) ca: Option<PathBuf>,
}

/// The subcommands of `check-in token`.
#[derive(Clone, Debug, Subcommand)]
pub(crate) enum JoinTokenVerb {
    /// Create a join token, and print its secret once
    Create(JoinTokenArgs),
    /// List the join tokens, without their secrets
    List(FormatArg),
    /// Revoke a join token; machines that have used it stay
    Revoke {
        /// The token's name
        name: String,
    },
}

#[derive(Clone, Debug, Args)]
pub(crate) struct JoinTokenArgs {
    /// The token's name
    pub(crate) name: String,
    /// Cluster of its machines [default: $QUORATE_CLUSTER]
    #[arg(short, long, value_name = "NAME")]
    pub(crate) cluster: Option<String>,
    /// Data center of its machines
    #[arg(long, value_name = "NAME")]
    pub(crate) dc: String,
    /// Number of machines that may use it
    #[arg(long, value_name = "N", default_value = "1")]
    pub(crate) uses: u32,
    /// Lifetime of the token [default: 24h]
    #[arg(long, value_name = "TIME")]
    pub(crate) expires_in: Option<String>,
}
