//! Checks that this process may open enough files for a job's connections, and unlocks the SSH keys
//! for them.
use crate::{Caller, EngineError};
use quorate_journal::{ExecutionSite, JobView};
use quorate_ports::LoginTransport;
use std::collections::BTreeSet;

/// Descriptors that no node accounts for: the journal, the terminal, the runtime, libraries.
const BASE_DESCRIPTORS: u64 = 64;
/// Descriptors of a running node: its connection and its output files.
const DESCRIPTORS_PER_NODE: u64 = 3;

/// Calls [`prepare_connections`] for the targets of those jobs that log in to nodes.
///
/// # Errors
/// The limit on open files is far too low.
pub(crate) async fn prepare_job_connections(
    caller: &Caller,
    logins: &dyn LoginTransport,
    jobs: impl Iterator<Item = &JobView>,
) -> Result<(), EngineError> {
    let logs_in = |job: &&JobView| {
        !matches!(job.definition.execution_site, ExecutionSite::Local { nodetool: true, .. })
    };
    let hosts_of = |job: &JobView| -> Vec<String> {
        let targets = job.definition.targets.iter();
        targets.map(|id| job.roster.hosts[id.index()].host.clone()).collect()
    };
    let hosts: BTreeSet<String> = jobs.filter(logs_in).flat_map(hosts_of).collect();
    prepare_connections(caller, logins, hosts.into_iter().collect()).await
}

/// Checks the limit on open files for these hosts, and unlocks the keys that their logins need.
///
/// # Errors
/// The limit on open files is far too low.
pub(crate) async fn prepare_connections(
    caller: &Caller,
    logins: &dyn LoginTransport,
    hosts: Vec<String>,
) -> Result<(), EngineError> {
    // The limit was already raised as far as possible.
    if let Ok((limit, _)) = rlimit::Resource::NOFILE.get()
        && let Some(warning) = check_file_limit(hosts.len() as u64, limit)?
    {
        caller.report(&warning);
    }
    logins.unlock_keys(&hosts).await;
    Ok(())
}

/// Fails if `limit` does not cover one connection per node. Returns a warning if it does not cover
/// the output files too.
fn check_file_limit(nodes: u64, limit: u64) -> Result<Option<String>, EngineError> {
    let wanted = BASE_DESCRIPTORS + DESCRIPTORS_PER_NODE * nodes;
    let needs = if nodes == 1 { "1 node needs".to_owned() } else { format!("{nodes} nodes need") };
    let what =
        format!("{needs} up to {wanted} open files, but the limit (`ulimit -Hn`) is {limit}");
    let hint = format!(
        "raise the limit: run `ulimit -n {wanted}` as root, or set nofile in \
         /etc/security/limits.conf or LimitNOFILE in the systemd unit"
    );
    if limit < BASE_DESCRIPTORS + nodes {
        return Err(EngineError::not_started(what).hint(hint));
    }
    Ok((limit < wanted).then(|| format!("{what}; {hint}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn low_file_limit_is_reported() {
        assert!(check_file_limit(1000, 10_000).is_ok());
        assert!(
            check_file_limit(1000, 1024)
                .unwrap_err()
                .message
                .contains("1000 nodes need up to 3064 open files")
        );
        assert!(check_file_limit(1000, 1100).is_ok(), "a warning");
    }
}
