//! The preflight: probes the targets concurrently before anything is done to them, and returns the
//! facts per node.
pub(crate) mod lease_holders;
pub(crate) mod mark_store;
pub(crate) mod nodetool_check;
pub(crate) mod process_sample;
pub(crate) mod service_check;

use quorate_ports::{
    Cluster, LoginTransport, NodeHost, ProbeRequest, SharedDir, TransportError, TransportErrorKind,
};
use quorate_ring::NodeId;
use quorate_schedule::{NodePreflight, ProbeFailure, ProbeFailureKind};
use std::{collections::BTreeSet, sync::Arc, time::Duration};
use tokio::task::JoinSet;

/// The most nodes that are probed at once. If a jump host or this machine is overloaded, more would
/// only use up each other's time limits.
const MAX_CONCURRENT_PROBES: usize = 512;

/// The options of a preflight.
#[derive(Clone)]
pub struct PreflightOptions {
    /// A name that is unique to this preflight.
    pub name: String,
    /// Check everything possible: query Cassandra, and reconnect to see what outlives a connection.
    pub thorough: bool,
    /// Asks Cassandra.
    pub cluster: Arc<dyn Cluster>,
    /// The nodes on which the job will need nodetool. It is tried there beside the probe.
    pub nodetool_nodes: BTreeSet<NodeId>,
    /// The directory on the nodes through which jobs of all accounts see each other.
    pub shared_dir: SharedDir,
    /// The value of `--service`, if it is to be checked.
    pub service: Option<String>,
    /// After this long a node counts as silent.
    pub timeout: Duration,
}

impl PreflightOptions {
    /// Returns `true` if a node's variable of this name changes what `--service` runs or reaches.
    /// The check runs without those variables, so it proves nothing then.
    pub fn affects_service(variable: &str) -> bool {
        service_check::SENSITIVE_VARIABLES.contains(&variable)
    }
}

/// Probes these nodes concurrently; the transport limits how many connect at a time. Returns the
/// results in node order.
pub async fn run_preflight(
    prober: Arc<dyn LoginTransport>,
    targets: Vec<(NodeId, NodeHost)>,
    options: PreflightOptions,
) -> Vec<NodePreflight> {
    let request = Arc::new(ProbeRequest {
        preflight_id: options.name.clone(),
        programs: vec![options.cluster.program().to_owned()],
        shared_dir: options.shared_dir.clone(),
        thorough: options.thorough,
        timeout: options.timeout,
    });
    let options = Arc::new(options);
    let probe_node = move |(node, target): (NodeId, NodeHost)| {
        let (prober, request, options) = (prober.clone(), request.clone(), options.clone());
        async move {
            let probe = async {
                let mut probe = prober.probe(&target, &request).await;
                if let Ok(probe) = &mut probe
                    && let Some(query) = options.service.as_deref().and_then(service_check::query)
                {
                    probe.service_issues = match prober.query(&target, query).await {
                        Ok(answer) => service_check::parse_issues(&answer),
                        Err(error) => {
                            vec![service_check::unchecked_issue(&classify_error(&error).message)]
                        }
                    };
                }
                probe
            };
            let nodetool = async {
                match options.nodetool_nodes.contains(&node) {
                    true => {
                        nodetool_check::try_nodetool(&*options.cluster, &target).await.map(drop)
                    }
                    false => Ok(()),
                }
            };
            let (probe, nodetool) = tokio::join!(probe, nodetool);
            // A thorough probe ends its connection, so Cassandra is asked only afterwards.
            let (version, read_path) = match &probe {
                Ok(probe) if options.thorough && probe.missing_programs.is_empty() => {
                    let (version, path) = nodetool_check::examine(&*options.cluster, &target).await;
                    (Some(version), path)
                }
                _ => (nodetool.err().map(Err), None),
            };
            NodePreflight {
                node,
                probe: probe.map_err(|error| classify_error(&error)),
                version,
                read_path,
            }
        }
    };
    let mut nodes = run_probes(targets.into_iter().map(probe_node)).await;
    nodes.sort_by_key(|checked| checked.node);
    nodes
}

/// Runs each probe in a task, and returns the results in the order in which they arrive.
async fn run_probes<T: Send + 'static>(
    mut waiting: impl Iterator<Item: Future<Output = T> + Send + 'static>,
) -> Vec<T> {
    let mut running = JoinSet::from_iter(waiting.by_ref().take(MAX_CONCURRENT_PROBES));
    let mut results = Vec::new();
    while let Some(joined) = running.join_next().await {
        results.push(joined.unwrap_or_else(|panic| std::panic::resume_unwind(panic.into_panic())));
        running.extend(waiting.next());
    }
    results
}

/// Classifies a transport error. Strips the node's own address from the message, so that the same
/// fault on two nodes reads the same.
fn classify_error(error: &TransportError) -> ProbeFailure {
    let kind = match error.kind {
        TransportErrorKind::Unreachable
        | TransportErrorKind::Disconnected
        | TransportErrorKind::TimedOut => ProbeFailureKind::NoAnswer,
        TransportErrorKind::HostKey | TransportErrorKind::Authentication => {
            ProbeFailureKind::NoLogin
        }
        TransportErrorKind::Sudo => ProbeFailureKind::SudoDenied,
        TransportErrorKind::Node => ProbeFailureKind::NoShell,
        TransportErrorKind::TooMuchOutput
        | TransportErrorKind::Configuration
        | TransportErrorKind::Foreign
        | TransportErrorKind::Fenced
        | TransportErrorKind::Local => ProbeFailureKind::Local,
    };
    let message = error.message.strip_prefix(&format!("{}:", error.host));
    let message = match message.and_then(|rest| rest.split_once(": ")) {
        Some((port, rest)) if port.chars().all(|c| c.is_ascii_digit()) => {
            format!("port {port}: {rest}")
        }
        _ => error.message.clone(),
    };
    ProbeFailure { kind, message, hint: error.hint.clone() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::time::{Instant, sleep};

    #[tokio::test(start_paused = true)]
    async fn probe_beyond_the_limit_takes_the_first_free_place() {
        let began = Instant::now();
        let probes = (0..=MAX_CONCURRENT_PROBES).map(|index| async move {
            let waited = began.elapsed().as_secs();
            sleep(Duration::from_secs(if index == 7 { 1 } else { 60 })).await;
            waited
        });
        let waits = run_probes(probes).await;
        assert_eq!(waits, [vec![0; MAX_CONCURRENT_PROBES], vec![1]].concat());
    }

    #[test]
    fn same_fault_on_two_nodes_has_same_message() {
        let of = |host: &str, message: &str| {
            let (host, message, hint) = (host.into(), message.into(), String::new());
            classify_error(&TransportError {
                host,
                kind: TransportErrorKind::Unreachable,
                message,
                hint,
            })
            .message
        };
        assert_eq!(of("10.0.0.1", "10.0.0.1:22: refused"), "port 22: refused");
        assert_eq!(of("10.0.0.1", "10.0.0.2:22: refused"), "10.0.0.2:22: refused");
        assert_eq!(of("n", "the name n: unknown"), "the name n: unknown");
    }
}
