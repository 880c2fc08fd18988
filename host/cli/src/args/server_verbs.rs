//! The verbs that need a server, with the arguments of `queue`, `suspend` and `audit`.
use super::{
    FormatArg,
    database::ServersVerb,
    findings::{CheckInVerb, FindingsArgs},
    schedule::ScheduleVerb,
    token::TokenVerb,
};
use clap::{Args, Subcommand};
use quorate_fleet::check_digest;
use std::path::PathBuf;

/// The verbs that exist only with `--server`.
#[derive(Clone, Debug, Subcommand)]
pub(crate) enum ServerVerb {
    /// Run commands on a server at set times
    #[command(subcommand)]
    Schedule(ScheduleVerb),
    /// Show a server's unfinished tasks, and why they wait
    Queue(QueueArgs),
    /// Keep a server from working on a cluster for a time
    Suspend(SuspendArgs),
    /// Show the faults that a server has found, and decide about them
    Findings(FindingsArgs),
    /// Let machines report to a server, and list them
    #[command(subcommand)]
    CheckIn(CheckInVerb),
    /// Create, list and revoke a server's tokens
    #[command(subcommand)]
    Token(TokenVerb),
    /// Log in to a server by single sign-on; the browser may be elsewhere
    Login,
    /// End the login that `login` has saved
    Logout {
        /// As an admin, end all logins of this person instead
        #[arg(long, value_name = "NAME")]
        person: Option<String>,
    },
    /// Search, verify or archive the audit log
    Audit(Box<AuditArgs>),
    /// List, drain, back up and restore servers, or move one to PostgreSQL
    #[command(subcommand)]
    Server(ServersVerb),
}

#[derive(Clone, Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct QueueArgs {
    /// Only the queue of this cluster
    #[arg(short, long, value_name = "NAME")]
    pub(crate) cluster: Option<String>,
    #[command(flatten)]
    pub(crate) format: FormatArg,
    #[command(subcommand)]
    pub(crate) verb: Option<QueueVerb>,
}

/// The subcommands of `queue`.
#[derive(Clone, Debug, Subcommand)]
pub(crate) enum QueueVerb {
    /// Move a task to the front of its queue; a running task is parked
    Front {
        /// Task id, a prefix of it, or `last`
        task: String,
    },
    /// Approve another operator's task that weakens a safety check
    Approve {
        /// Task id or a prefix of it, or a runbook's id for all its steps
        task: String,
        /// Revision of the task that you have read, as `quorate queue` names it [default: 1]
        #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
        revision: Option<u32>,
    },
}

#[derive(Clone, Debug, Args)]
pub(crate) struct SuspendArgs {
    /// Cluster to suspend [default: $QUORATE_CLUSTER]
    #[arg(short, long, value_name = "NAME")]
    pub(crate) cluster: Option<String>,
    /// Length of the suspension, such as 90m or 2d
    #[arg(long = "for", value_name = "TIME", required_unless_present = "end")]
    pub(crate) duration: Option<String>,
    /// The reason, which other operators see
    #[arg(long, value_name = "TEXT", required_unless_present = "end")]
    pub(crate) reason: Option<String>,
    /// Still run this command; may be repeated
    #[arg(long, value_name = "COMMAND", value_delimiter = ',')]
    pub(crate) allow: Vec<String>,
    /// Let running tasks finish instead of parking them
    #[arg(long)]
    pub(crate) let_finish: bool,
    /// End the suspension now
    #[arg(long, conflicts_with_all = ["duration", "reason", "allow", "let_finish"])]
    pub(crate) end: bool,
}

#[derive(Clone, Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct AuditArgs {
    /// Show the newest N entries
    #[arg(long, value_name = "N", default_value = "50", value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) limit: u64,
    /// Only those of this token or person
    #[arg(long, value_name = "NAME")]
    pub(crate) by: Option<String>,
    /// Only those of this cluster
    #[arg(short = 'c', long = "cluster", value_name = "NAME")]
    pub(crate) name: Option<String>,
    /// Only kinds that begin with this, such as token or refused
    #[arg(long)]
    pub(crate) kind: Option<String>,
    /// Only those that contain this, in any case
    #[arg(long)]
    pub(crate) text: Option<String>,
    /// Only those since this date in UTC, or an age such as 7d
    #[arg(long, value_name = "WHEN", value_parser = check_time)]
    pub(crate) since: Option<String>,
    /// Only those before this date in UTC, or this age
    #[arg(long, value_name = "WHEN", value_parser = check_time)]
    pub(crate) until: Option<String>,
    #[command(flatten)]
    pub(crate) format: FormatArg,
    #[command(subcommand)]
    pub(crate) verb: Option<AuditVerb>,
}

/// The subcommands of `audit`.
#[derive(Clone, Debug, Subcommand)]
pub(crate) enum AuditVerb {
    /// Download the whole log, and check its hash chain
    Verify {
        /// Also require this entry, from an earlier check or a webhook
        #[arg(long, value_name = "SEQ:HASH", value_parser = parse_head)]
        head: Option<ChainHead>,
        /// Archives to check first; without a server, only they are checked
        #[arg(value_name = "FILE")]
        files: Vec<PathBuf>,
        #[command(flatten)]
        format: FormatArg,
    },
    /// Move old entries from the server into a file on this machine
    Archive {
        /// The new file; give the same one again after an interruption
        file: PathBuf,
        /// Move the entries before this date in UTC, or this age
        #[arg(long, value_name = "WHEN", default_value = "90d", value_parser = check_time)]
        until: String,
        /// Move the entries up to this one instead
        #[arg(long, value_name = "SEQ:HASH", value_parser = parse_head, conflicts_with = "until")]
        head: Option<ChainHead>,
        #[command(flatten)]
        format: FormatArg,
    },
}

fn check_time(text: &str) -> Result<String, &'static str> {
    quorate_rest::parse_audit_time(text, 0).map(|_| text.into())
}

/// The number and the hash of an audit entry. The hash covers all entries up to that one.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub(crate) struct ChainHead {
    pub(crate) seq: u64,
    pub(crate) hash: String,
}

fn parse_head(text: &str) -> Result<ChainHead, &'static str> {
    let parsed = text.split_once(':').and_then(|(seq, hash)| {
        Some(ChainHead { seq: seq.parse().ok()?, hash: hash.to_ascii_lowercase() })
    });
    parsed
        .filter(|head| head.seq > 0 && check_digest(&head.hash).is_ok())
        .ok_or("expected an entry's number, a colon and 64 hexadecimal digits")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn head_needs_number_and_whole_hash() {
        let hash = "ab".repeat(32);
        let head = parse_head(&format!("7:{}", hash.to_uppercase()));
        assert_eq!(head, Ok(ChainHead { seq: 7, hash: hash.clone() }));
        for text in ["", "7", "7:abab", &hash, &format!("0:{hash}"), &format!("x:{hash}")] {
            assert!(parse_head(text).is_err(), "{text}");
        }
    }
}
