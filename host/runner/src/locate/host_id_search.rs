//! Finds a node whose address has changed, by asking candidate hosts who they are.
use crate::locate::node_identity::query_mismatch;
use quorate_ports::{Cluster, ClusterErrorKind, NodeHost, NodeKey};
use quorate_ring::{NodeId, Topology};

/// The hint for a host on which another node answers. That need not mean a changed address.
const SEVERAL_CASSANDRAS_HINT: &str = "If that machine runs several Cassandras, nodetool reaches \
    the wrong one: cancel the job, and in a new one select Cassandra with --nodetool or --jmx-port";

/// Returns the first of `hosts` that is `node`, whose name in the job is `key`.
///
/// If `is_named`, the operator named the first host for this node. That host is accepted without
/// proof if nodetool says that no Cassandra runs there, whether JMX refuses or the container is
/// stopped: neither case identifies the node. It is not accepted if `is_shown_up` says that the
/// node runs: then the node runs elsewhere, or nodetool is wrong and the running node may be
/// another one. `is_shown_up` is awaited only for a named host on which nothing runs.
pub(crate) async fn find_host(
    cluster: &dyn Cluster,
    topology: &Topology,
    node: NodeId,
    key: &NodeKey,
    hosts: &[String],
    is_named: bool,
    is_shown_up: impl Future<Output = bool>,
) -> Result<String, String> {
    let mut is_shown_up = Some(is_shown_up);
    let (mut failures, mut has_other_node) = (Vec::new(), false);
    for (index, host) in hosts.iter().enumerate() {
        let target = NodeHost { key: key.clone(), host: host.clone() };
        match query_mismatch(cluster, topology, node, &target).await {
            Ok(None) => return Ok(host.clone()),
            Ok(Some(mismatch)) => {
                failures.push(format!("{host} is another node, with {mismatch}"));
                has_other_node = true;
                if is_named && index == 0 {
                    break; // Whoever said so must know of it.
                }
            }
            Err(error) => {
                let stopped = error.kind == ClusterErrorKind::Stopped;
                let up_check =
                    if is_named && stopped && index == 0 { is_shown_up.take() } else { None };
                failures.push(match up_check {
                    None => error.waiting_text(),
                    Some(up) => match up.await {
                        false => return Ok(host.clone()),
                        true => format!(
                            "{}, although gossip shows the node as up",
                            error.waiting_text()
                        ),
                    },
                });
            }
        }
    }
    let why = failures.join("; ");
    Err(if has_other_node { format!("{why}. {SEVERAL_CASSANDRAS_HINT}") } else { why })
}
