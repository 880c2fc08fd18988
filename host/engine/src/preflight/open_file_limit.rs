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
        && let Some(warning) = reserve_files(caller, &hosts, limit)?
    {
        caller.report(&warning);
    }
    logins.unlock_keys(&hosts).await;
    Ok(())
}

/// Calls [`check_file_limit`]. In a server, the hosts then count against the limit until the
/// request ends.
fn reserve_files(
    caller: &Caller,
    hosts: &[String],
    limit: u64,
) -> Result<Option<String>, EngineError> {
    match caller.node_reservation() {
        Some(nodes) => nodes.add(hosts, |own, others| check_file_limit(own, others, limit)),
        None => check_file_limit(hosts.len() as u64, 0, limit),
    }
}

/// Fails if `limit` does not cover one connection per node, with the `others` of other requests.
/// Returns a warning if it does not cover the output files too.
fn check_file_limit(own: u64, others: u64, limit: u64) -> Result<Option<String>, EngineError> {
    let nodes = own + others;
    let wanted = BASE_DESCRIPTORS + DESCRIPTORS_PER_NODE * nodes;
    let needs = match (nodes, others) {
        (1, _) => "1 node needs".to_owned(),
        (_, 0) => format!("{nodes} nodes need"),
        _ => format!("{nodes} nodes ({others} of them in other jobs and checks) need"),
    };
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
    use crate::{
        SshEnvironment,
        session::client::tests::{server_caller, silent_caller},
    };

    fn hosts(count: usize) -> Vec<String> {
        (0..count).map(|index| format!("n{index}")).collect()
    }

    #[test]
    fn requests_of_a_server_share_the_limit() {
        let environment = SshEnvironment::new("ssh".into());
        let (first, second) = (server_caller(&environment), server_caller(&environment));
        for _ in 0..2 {
            assert!(reserve_files(&first, &hosts(600), 1024).is_ok(), "a host counts once");
        }
        let error = reserve_files(&second, &hosts(600), 1024).unwrap_err();
        assert!(error.message.contains("1200 nodes (600 of them in other"), "{error}");
        assert!(reserve_files(&second, &hosts(300), 1024).is_ok(), "refused hosts do not count");
        assert!(reserve_files(&silent_caller(), &hosts(600), 1024).is_ok());
        drop(first);
        assert!(reserve_files(&second, &hosts(900), 1024).is_ok());
    }

    #[test]
    fn low_file_limit_is_reported() {
        assert!(check_file_limit(1000, 0, 10_000).is_ok());
        assert!(
            check_file_limit(1000, 0, 1024)
                .unwrap_err()
                .message
                .contains("1000 nodes need up to 3064 open files")
        );
        assert!(check_file_limit(1000, 0, 1100).is_ok(), "a warning");
    }
}
