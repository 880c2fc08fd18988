//! Flags that say whether and how nodes are queried over CQL.
use super::parse_duration;
use clap::{
    Args,
    builder::{PossibleValuesParser, TypedValueParser},
};
use quorate_spec::{CqlSettings, QueryVia, TlsVerify};
use std::path::PathBuf;

/// How CQL ports are reached. A job that goes on may be given all of it again.
#[derive(Clone, Debug, Args)]
#[command(next_help_heading = "CQL")]
pub(crate) struct CqlArgs {
    /// What asks the nodes; who is up always comes from nodetool [default: auto, which is CQL where
    /// it answers]
    #[arg(long, value_parser = choice_parser([QueryVia::Auto, QueryVia::CqlOnly, QueryVia::NodetoolOnly], QueryVia::name))]
    via: Option<QueryVia>,
    /// Connect to the CQL ports from this machine, instead of through each node's SSH
    #[arg(long)]
    cql_direct: bool,
    /// The CQL port of the nodes [default: 9042 on the seed, then as the seed tells]
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1..))]
    cql_port: Option<u16>,
    /// After this long a CQL port counts as mute [default: 5s]
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    cql_timeout: Option<u64>,
    /// The role; its password comes from the next flag, QUORATE_CQL_PASSWORD, or a question
    #[arg(long, value_name = "NAME")]
    cql_username: Option<String>,
    /// A file whose first line is the role's password
    #[arg(long, value_name = "FILE")]
    cql_password_file: Option<PathBuf>,
    /// Take login, port and TLS from this cqlshrc, where no flag gives them
    #[arg(long, value_name = "FILE")]
    cqlshrc: Option<PathBuf>,
    /// The CQL ports want TLS; each of the next flags implies this one
    #[arg(long)]
    cql_tls: bool,
    /// The authorities that sign the nodes' certificates, in PEM [default: this machine's]
    #[arg(long, value_name = "FILE")]
    cql_ca: Option<PathBuf>,
    /// The client's certificate, in PEM
    #[arg(long, value_name = "FILE")]
    cql_cert: Option<PathBuf>,
    /// The key of the client's certificate, in PEM
    #[arg(long, value_name = "FILE")]
    cql_key: Option<PathBuf>,
    /// Whether a certificate has to name its node (full) or only be signed (ca) [default: ca
    /// through SSH with --cql-ca, else full]
    #[arg(long, value_name = "HOW", value_parser = choice_parser([TlsVerify::Full, TlsVerify::Ca], TlsVerify::name))]
    cql_verify: Option<TlsVerify>,
}

fn choice_parser<T: Copy + Send + Sync + 'static, const N: usize>(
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
            cqlshrc: args.cqlshrc,
            tls: args.cql_tls,
            ca: args.cql_ca,
            cert: args.cql_cert,
            key: args.cql_key,
            verify: args.cql_verify,
        }
    }
}
