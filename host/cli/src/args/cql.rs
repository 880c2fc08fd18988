//! Flags that say whether and how nodes are queried over CQL.
use super::{parse_duration, secret_reference::SecretReferenceParser};
use clap::{
    Args,
    builder::{PossibleValuesParser, TypedValueParser},
};
use quorate_spec::{CqlSettings, QueryVia, SecretReference, TlsVerify};
use std::path::PathBuf;

/// How CQL ports are reached. A job that goes on may be given all of it again.
#[derive(Clone, Debug, Args)]
#[command(next_help_heading = "CQL")]
pub(crate) struct CqlArgs {
    /// Query nodes by CQL or nodetool [default: auto]
    ///
    /// auto uses CQL if it answers. Whether a node is up or down comes from JMX or nodetool.
    /// --via nodetool turns off both CQL and JMX.
    #[arg(long, value_name = "HOW", value_parser = choice_parser(QueryVia::ALL, QueryVia::name))]
    via: Option<QueryVia>,
    /// Connect to CQL ports directly, not through SSH
    #[arg(long)]
    cql_direct: bool,
    /// CQL port [default: 9042 on the seed, which reports the other ports]
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1..))]
    cql_port: Option<u16>,
    /// CQL timeout [default: 5s]
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    cql_timeout: Option<u64>,
    /// CQL role
    ///
    /// Its password comes from one of the next two flags, from QUORATE_CQL_PASSWORD, or from a
    /// prompt.
    #[arg(long, value_name = "NAME")]
    cql_username: Option<String>,
    /// Local file with the CQL password on its first line
    #[arg(long, value_name = "FILE")]
    cql_password_file: Option<PathBuf>,
    /// Read the CQL password from `file:PATH`, `env:NAME` or `exec:COMMAND`
    #[arg(long, value_name = "SOURCE", value_parser = SecretReferenceParser, conflicts_with = "cql_password_file")]
    cql_password_from: Option<SecretReference>,
    /// Read the CQL login, port and TLS settings from this cqlshrc
    ///
    /// Flags override the file.
    #[arg(long, value_name = "FILE")]
    cqlshrc: Option<PathBuf>,
    /// Use TLS for CQL
    ///
    /// --cql-ca, --cql-cert, --cql-key and --cql-verify also turn it on.
    #[arg(long)]
    cql_tls: bool,
    /// CA certificates for CQL, in PEM [default: the system's]
    #[arg(long, value_name = "FILE")]
    cql_ca: Option<PathBuf>,
    /// Client certificate for CQL, in PEM
    #[arg(long, value_name = "FILE")]
    cql_cert: Option<PathBuf>,
    /// Key of the client certificate, in PEM
    #[arg(long, value_name = "FILE")]
    cql_key: Option<PathBuf>,
    /// Check the certificate's signature (ca), or also its host name (full)
    ///
    /// The default is full. If you give --cql-ca and connect through SSH, it is ca.
    #[arg(long, value_name = "HOW", value_parser = choice_parser(TlsVerify::ALL, TlsVerify::name))]
    cql_verify: Option<TlsVerify>,
}

pub(super) fn choice_parser<T: Copy + Send + Sync + 'static, const N: usize>(
    all: [T; N],
    name: fn(T) -> &'static str,
) -> impl TypedValueParser<Value = T> {
    PossibleValuesParser::new(all.map(name))
        .try_map(move |given| all.into_iter().find(|it| name(*it) == given).ok_or(given))
}

impl From<CqlArgs> for CqlSettings {
    fn from(args: CqlArgs) -> Self {
        Self {
            via: args.via,
            direct: args.cql_direct,
            port: args.cql_port,
            timeout_ms: args.cql_timeout,
            user: args.cql_username,
            password_file: args.cql_password_file,
            password_from: args.cql_password_from,
            cqlshrc: args.cqlshrc,
            tls: args.cql_tls,
            ca: args.cql_ca,
            cert: args.cql_cert,
            key: args.cql_key,
            verify: args.cql_verify,
        }
    }
}
