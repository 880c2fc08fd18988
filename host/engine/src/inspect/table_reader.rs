//! Reads a cluster's tables over CQL. nodetool shows neither their ids nor `gc_grace_seconds`.
use quorate_journal::{NodeHost, coverage::TableSchema};
use quorate_ports::{Cluster, CqlError, CqlErrorKind, CqlNode};
use quorate_ring::Topology;
use quorate_schedule::pick_observers;
use std::collections::BTreeSet;

/// The number of nodes that are tried.
const MAX_NODES: usize = 3;

/// All tables of a cluster, or the reason why they cannot be read.
pub type TableList = Result<Vec<TableSchema>, String>;

/// Reads the tables from the first node that answers.
pub(super) async fn read_tables(
    cluster: &dyn Cluster,
    topology: &Topology,
    hosts: &[NodeHost],
) -> TableList {
    let cql = cluster.cql().ok_or("they are read by CQL, which `via = nodetool` turns off")?;
    let down: BTreeSet<_> =
        topology.ids().filter(|id| !topology.node(*id).status.is_up_normal()).collect();
    let mut problem = "no node is up".to_owned();
    for id in pick_observers(topology, &down, 0, MAX_NODES) {
        let node = CqlNode::new(&hosts[id.index()], topology, id);
        let CqlError { kind, message, hint } =
            match async { cql.connect(&node).await?.tables().await }.await {
                Ok(tables) => return Ok(tables),
                Err(error) => error,
            };
        problem = if hint.is_empty() { message } else { format!("{message}; {hint}") };
        // Every node would refuse the login.
        if kind == CqlErrorKind::Unauthorised {
            break;
        }
    }
    Err(problem)
}
