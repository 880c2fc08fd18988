//! Arguments of `token`.
use super::FormatArg;
use clap::{Args, Subcommand};
use std::path::PathBuf;

/// The subcommands of `token`.
#[derive(Clone, Debug, Subcommand)]
pub(crate) enum TokenVerb {
    /// Create a token, and print its secret once
    Create(Box<TokenCreateArgs>),
    /// List the tokens, without their secrets
    List(FormatArg),
    /// List the people who have used single sign-on
    People(FormatArg),
    /// Revoke a token
    Revoke {
        /// The token's name
        name: String,
        /// Also pause its schedules, and stop its unfinished tasks
        #[arg(long)]
        pause: bool,
        #[command(flatten)]
        format: FormatArg,
    },
    /// Pause the schedules and stop the tasks of a token or a person
    Pause {
        /// The name of a person or a token, even a revoked one
        name: String,
        /// Only list them
        #[arg(long)]
        dry_run: bool,
        #[command(flatten)]
        format: FormatArg,
    },
}

#[derive(Clone, Debug, Args)]
pub(crate) struct TokenCreateArgs {
    /// The token's name, which appears in jobs and in the audit log
    pub(crate) name: String,
    /// A viewer reads, an operator runs commands, an admin manages
    #[arg(long, value_parser = ["viewer", "operator", "admin"])]
    pub(crate) role: String,
    /// The person to whom it belongs [default: you, if the server knows you]
    #[arg(long, value_name = "NAME")]
    pub(crate) person: Option<String>,
    /// Only for clusters with this label; may be repeated
    #[arg(long, value_name = "KEY=VALUE", value_delimiter = ',', value_parser = parse_label)]
    pub(crate) label: Vec<(String, String)>,
    /// Only for this command; may be repeated
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    pub(crate) command: Vec<String>,
    /// Allow free text and files, which give a shell on the nodes
    #[arg(long)]
    pub(crate) allow_shell: bool,
    /// Allow `quorate cql`; a viewer may only read
    #[arg(long)]
    pub(crate) allow_cql: bool,
    /// Allow `quorate stress`
    #[arg(long)]
    pub(crate) allow_stress: bool,
    /// Lifetime of the token [default: 90d]
    #[arg(long, value_name = "TIME")]
    pub(crate) expires_in: Option<String>,
    /// Also accept this client certificate instead of the secret
    #[arg(long, value_name = "PEM_FILE")]
    pub(crate) certificate: Option<PathBuf>,
}

fn parse_label(text: &str) -> Result<(String, String), &'static str> {
    let (key, value) = text.split_once('=').ok_or("expected KEY=VALUE, such as env=prod")?;
    Ok((key.into(), value.into()))
}
