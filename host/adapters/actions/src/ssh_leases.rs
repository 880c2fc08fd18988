//! Implements the `Leases` port over SSH: runs the lease scripts on a node and parses their output.
use crate::{
    query_shells::{self, OnSilence},
    remote::{self, Script},
    script_output::read_output,
    script_site::{RemoteNodes, ScriptSite},
    ssh_transport::SshTransport,
};
use quorate_ports::{
    BoxFuture, Fence, KnownWork, Lease, LeaseIdentity, LeaseResponse, LeaseSurvey, Leases,
    MarkEntry, NodeHost, RunningAction, SharedDir, TransportError, TransportErrorKind,
};
use quorate_ssh::{TransportFault, one_line};
use std::time::Duration;

/// Time limit for a lease script, which only reads a few names in a directory.
const SCRIPT_TIMEOUT: Duration = Duration::from_secs(10);

impl Leases for SshTransport {
    fn acquire<'a>(
        &'a self,
        node: &'a NodeHost,
        lease: &'a Lease,
    ) -> BoxFuture<'a, Result<LeaseResponse, TransportError>> {
        let output = run_lease_script(&self.nodes, node, remote::hold(lease));
        Box::pin(async move {
            output.await.and_then(|output| parse_lease_answer(&output)).map_err(at_host(node))
        })
    }

    fn release<'a>(
        &'a self,
        node: &'a NodeHost,
        lease: &'a Lease,
    ) -> BoxFuture<'a, Result<(), TransportError>> {
        let output = run_lease_script(&self.nodes, node, remote::release(lease));
        Box::pin(async move { output.await.map(drop).map_err(at_host(node)) })
    }

    fn holders<'a>(
        &'a self,
        node: &'a NodeHost,
        place: &'a SharedDir,
    ) -> BoxFuture<'a, Result<Vec<LeaseIdentity>, TransportError>> {
        Box::pin(async move { Ok(self.survey(node, place).await?.holders) })
    }

    fn survey<'a>(
        &'a self,
        node: &'a NodeHost,
        place: &'a SharedDir,
    ) -> BoxFuture<'a, Result<LeaseSurvey, TransportError>> {
        let output = run_lease_script(&self.nodes, node, remote::holders(place));
        Box::pin(async move { Ok(parse_survey(&output.await.map_err(at_host(node))?)) })
    }

    fn marks<'a>(
        &'a self,
        node: &'a NodeHost,
        place: &'a SharedDir,
        new: Option<&'a MarkEntry>,
    ) -> BoxFuture<'a, Result<Vec<MarkEntry>, TransportError>> {
        let output = run_lease_script(&self.nodes, node, remote::marks(place, new));
        Box::pin(async move {
            output.await.map(|output| remote::parse_marks(output.lines())).map_err(at_host(node))
        })
    }

    fn running_actions<'a>(
        &'a self,
        node: &'a NodeHost,
        place: &'a SharedDir,
        ids: &'a [String],
        stays_connected: bool,
    ) -> BoxFuture<'a, Result<KnownWork, TransportError>> {
        Box::pin(async move {
            let connection = self.nodes.connections.get(&node.host).await.map_err(at_host(node))?;
            let output = run_lease_script(&self.nodes, node, remote::running(place, ids)).await;
            if !stays_connected {
                self.nodes.connections.evict(connection, &node.host).await;
            }
            let output = output.map_err(at_host(node))?;
            Ok(KnownWork {
                actions: running(&output),
                locks: identities(&output, "locked "),
                marks: remote::parse_marks(output.lines()),
            })
        })
    }

    fn remove_fence<'a>(
        &'a self,
        node: &'a NodeHost,
        fence: &'a Fence,
    ) -> BoxFuture<'a, Result<(), TransportError>> {
        let output = run_lease_script(&self.nodes, node, remote::leave(fence));
        Box::pin(async move { output.await.map(drop).map_err(at_host(node)) })
    }
}

fn at_host(node: &NodeHost) -> impl FnOnce(TransportFault) -> TransportError + '_ {
    |fault| fault.at_host(&node.host)
}

/// Runs a lease script and returns its output, after checking that the last line arrived.
async fn run_lease_script(
    nodes: &RemoteNodes,
    node: &NodeHost,
    script: Result<Script, TransportFault>,
) -> Result<String, TransportFault> {
    let script = script?;
    let site = ScriptSite::Remote { nodes, host: &node.host };
    let connected = site.connect().await?;
    let mut shell =
        query_shells::start(site, &connected, script, OnSilence::FailAfter(SCRIPT_TIMEOUT)).await?;
    let output = read_output(&mut shell, SCRIPT_TIMEOUT).await?.text;
    query_shells::keep(site, &connected, shell);
    let fault = output.lines().find_map(|line| line.strip_prefix("fault "));
    match fault {
        Some(reason) => Err(TransportFault::new(TransportErrorKind::Node, one_line(reason))),
        None if output.lines().last() == Some("looked") => Ok(output),
        None => Err(TransportFault::new(
            TransportErrorKind::Disconnected,
            "the check for other jobs was interrupted",
        )),
    }
}

/// Parses a node's response to a lease request.
fn parse_lease_answer(output: &str) -> Result<LeaseResponse, TransportFault> {
    let line = output.lines().next().unwrap_or_default();
    let (word, rest) = line.split_once(' ').unwrap_or((line, ""));
    let holder = || remote::parse_entry(rest).map(|tenant| tenant.holder);
    let answer = match word {
        "mine" => rest.parse::<u64>().ok().map(|seconds| LeaseResponse::Granted(seconds * 1000)),
        "held" => holder().map(LeaseResponse::Held),
        "stolen" => holder().map(LeaseResponse::Stolen),
        _ => None,
    };
    answer.ok_or_else(|| {
        let what = format!("unexpected reply to the cluster lock request: {:?}", one_line(line));
        TransportFault::new(TransportErrorKind::Node, what)
    })
}

/// Parses a node's list of its directories. Each begins with the line `directory [PARENT]`.
pub(crate) fn parse_survey(output: &str) -> LeaseSurvey {
    let lines = Vec::from_iter(output.lines());
    let mut marks = Vec::new();
    for section in lines.chunk_by(|_, next| !next.starts_with("directory ")) {
        let parent = section[0].strip_prefix("directory ").filter(|parent| !parent.is_empty());
        let entries = remote::parse_marks(section.iter().copied());
        marks.extend(entries.into_iter().map(|entry| (parent.map(one_line), entry)));
    }
    let warnings = lines.iter().filter_map(|line| line.strip_prefix("warning ")).map(one_line);
    LeaseSurvey { holders: identities(output, "lease "), marks, warnings: warnings.collect() }
}

fn identities(output: &str, prefix: &str) -> Vec<LeaseIdentity> {
    let entries = output.lines().filter_map(|line| line.strip_prefix(prefix));
    entries.filter_map(remote::parse_entry).collect()
}

fn running(output: &str) -> Vec<RunningAction> {
    let action = |entry: &str| {
        let pid = entry.split(',').nth(5)?.parse().ok()?;
        Some(RunningAction { identity: remote::parse_entry(entry)?, pid })
    };
    output.lines().filter_map(|line| line.strip_prefix("running ")).filter_map(action).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_ports::{Nonce, PreemptedHolder};

    const ENTRY: &str = "lease,k3f9,00000000000000ab,c0ffee00,700,-,-,-,an%20na,b2,restart,1700";

    #[test]
    fn lease_answer_names_the_holder() {
        assert_eq!(
            parse_lease_answer("mine 540\nlooked\n").unwrap(),
            LeaseResponse::Granted(540_000)
        );
        let LeaseResponse::Held(holder) =
            parse_lease_answer(&format!("held {ENTRY}\nlooked\n")).unwrap()
        else {
            panic!("it isn't held");
        };
        assert_eq!(holder.to_string(), "job k3f9 (restart) of an na@b2");
        assert!(
            parse_lease_answer("looked\n").is_err()
                && parse_lease_answer("held by nobody\n").is_err()
        );
    }

    #[test]
    fn entry_names_run_and_preempted_holder() {
        let entry = ENTRY.replace("700,-,-,-", "700,0,3,00000000000000cd.2");
        let output = identities(&format!("lease {entry}\nlooked\n"), "lease ");
        let robbed = PreemptedHolder { nonce: Nonce(0xcd), run: 2, is_gone: false, lent: None };
        assert_eq!((output[0].run, output[0].preempted), (3, Some(robbed)));
        // A malformed field must not hide the holder.
        let odd = ENTRY.replace("1700", "x");
        assert_eq!(identities(&format!("lease {odd}\nlooked\n"), "lease ").len(), 1);
    }
}
