//! Flags that say how nodetool is called on the nodes, and how they are read over JMX.
use super::{cql::choice_parser, parse_duration, secret_reference::SecretReferenceParser};
use clap::Args;
use quorate_ports::Secret;
use quorate_spec::{JmxMode, SecretReference, TlsVerify};
use std::{convert::Infallible, path::PathBuf};

/// How nodetool is called on the nodes.
#[derive(Clone, Debug, Args)]
#[command(next_help_heading = "Nodetool")]
pub(crate) struct NodetoolArgs {
    /// Timeout of one read by nodetool or JMX
    #[arg(long, value_name = "TIME", default_value = "60s", value_parser = parse_duration)]
    pub(crate) nodetool_timeout: u64,
    #[command(flatten)]
    pub(crate) call: NodetoolCallArgs,
}

/// What comes before nodetool's command. A job that goes on may be given all of it again.
#[derive(Clone, Debug, Default, PartialEq, Eq, Args)]
#[command(next_help_heading = "Nodetool")]
pub(crate) struct NodetoolCallArgs {
    /// How to run nodetool on the nodes [default: nodetool]
    ///
    /// A name, a path, or a command such as 'docker exec cassandra nodetool'.
    #[arg(long, value_name = "COMMAND")]
    pub(crate) nodetool: Option<String>,
    /// Read nodes over JMX, without nodetool [default: auto]
    ///
    /// Where JMX cannot be used, auto runs nodetool, and require fails. Most changes use nodetool.
    #[arg(long, value_name = "HOW", value_parser = choice_parser(JmxMode::ALL, JmxMode::name))]
    pub(crate) jmx: Option<JmxMode>,
    /// JMX port [default: 7199; nodetool finds its own]
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1..))]
    pub(crate) jmx_port: Option<u16>,
    /// JMX user
    ///
    /// Its password comes from one of the next flags, or from a prompt.
    #[arg(long, value_name = "NAME")]
    pub(crate) jmx_username: Option<String>,
    /// Read the JMX password from `file:PATH`, `env:NAME` or `exec:COMMAND`
    #[arg(long, value_name = "SOURCE", value_parser = SecretReferenceParser,
          conflicts_with_all = ["jmx_password_file", "jmx_passwordfile", "jmx_password"])]
    pub(crate) jmx_password_from: Option<SecretReference>,
    /// Local file with the JMX password
    ///
    /// nodetool gets the password in a temporary file that only the SSH user can read.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["jmx_passwordfile", "jmx_password"])]
    pub(crate) jmx_password_file: Option<PathBuf>,
    /// JMX password file on the nodes, for nodetool's -pwf
    #[arg(
        long = "jmx-remote-password-file",
        alias = "jmx-passwordfile",
        value_name = "PATH",
        conflicts_with = "jmx_password"
    )]
    pub(crate) jmx_passwordfile: Option<String>,
    /// JMX password (unsafe: other local users can see it in `ps`)
    #[arg(long, value_name = "PASSWORD", value_parser = parse_secret)]
    pub(crate) jmx_password: Option<Secret>,
    /// Extra arguments for nodetool, such as '--ssl -Dname=value'
    #[arg(long, value_name = "ARGS", allow_hyphen_values = true, aliases = ["jmx-addlargs", "addl-jmx-args"])]
    pub(crate) jmx_args: Option<String>,
    /// CA certificates for JMX over TLS, in PEM
    ///
    /// This flag and the next three turn TLS on. nodetool also needs --jmx-args --ssl.
    #[arg(long, value_name = "FILE")]
    pub(crate) jmx_ca: Option<PathBuf>,
    /// Client certificate for JMX, in PEM
    #[arg(long, value_name = "FILE")]
    pub(crate) jmx_cert: Option<PathBuf>,
    /// Key of that certificate, in PEM
    #[arg(long, value_name = "FILE")]
    pub(crate) jmx_key: Option<PathBuf>,
    /// Check the certificate's signature (ca), or also its host name (full)
    ///
    /// The default is ca with --jmx-ca. Otherwise it is full, with the system's CA certificates.
    #[arg(long, value_name = "HOW", value_parser = choice_parser(TlsVerify::ALL, TlsVerify::name))]
    pub(crate) jmx_verify: Option<TlsVerify>,
}

fn parse_secret(text: &str) -> Result<Secret, Infallible> {
    Ok(Secret::new(text))
}
