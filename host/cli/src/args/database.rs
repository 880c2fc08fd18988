//! The flags that name a PostgreSQL database, and the verb `server`.
use super::{FormatArg, secret_reference::SecretReferenceParser};
use clap::{Args, Subcommand};
use quorate_spec::SecretReference;

#[derive(Clone, Debug, Args)]
pub(crate) struct DatabaseArgs {
    /// Keep the state in PostgreSQL: `postgres://USER@HOST:PORT/DATABASE`
    // Parsed later, because an error from here would quote a password in it.
    #[arg(long, value_name = "URL")]
    pub(crate) database: Option<String>,
    /// Read its password from `file:PATH`, `env:NAME` or `exec:COMMAND`
    #[arg(long, value_name = "SOURCE", value_parser = SecretReferenceParser, requires = "database")]
    pub(crate) database_password_from: Option<SecretReference>,
}

/// The subcommands of `server`.
#[derive(Clone, Debug, Subcommand)]
pub(crate) enum ServersVerb {
    /// Show the servers of a database, and the leader of each pool
    List(FormatArg),
    /// Hand a server's pools to their standbys, until it is restarted
    Drain {
        /// Name of the server, from `server list`
        server: String,
        /// Let the server lead again
        #[arg(long)]
        end: bool,
    },
    /// Copy this machine's stopped server from SQLite to PostgreSQL
    #[command(mut_arg("database", |arg| arg.required(true)))]
    Migrate {
        #[command(flatten)]
        database: DatabaseArgs,
        #[command(flatten)]
        format: FormatArg,
    },
}
