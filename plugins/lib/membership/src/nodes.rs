//! Finds and selects nodes of a topology.
use crate::endpoint::Endpoint;
use quorate_sdk::{Failure, NOT_IN_RING, NodeFacts, PlanContext, Select};
use std::collections::BTreeMap;

/// Finds the node with this key, or else with this address or host id.
pub fn find<'a>(nodes: &'a [NodeFacts], name: &str) -> Option<&'a NodeFacts> {
    let host = Endpoint::parse(name).host;
    let is_named = |node: &&NodeFacts| node.address == host || node.host_id.as_ref() == Some(&host);
    nodes.iter().find(|node| node.key == name).or_else(|| nodes.iter().find(is_named))
}

/// Finds the node that the value of `--FLAG` names.
///
/// # Errors
/// Code `usage`: there is no such node.
pub fn resolve<'a>(
    nodes: &'a [NodeFacts],
    flag: &str,
    name: &str,
) -> Result<&'a NodeFacts, Failure> {
    find(nodes, name).ok_or_else(|| {
        Failure::usage(format!(
            "--{flag} {name} is not in the ring: give one address or host id that `nodetool \
             status` shows, and repeat the flag for more"
        ))
        .for_argument(flag)
    })
}

/// Adds what is left to do if a cancelled job has taken the node of a failed [`resolve`] away.
pub fn if_already_gone(mut failure: Failure, remaining_work: &str) -> Failure {
    failure.message += &format!(". If it has left during a cancelled job, {remaining_work}");
    failure
}

/// Finds the nodes of a repeated flag, in the order given.
///
/// # Errors
/// Code `usage`: a node is unknown or is named twice.
pub fn resolve_all<'a>(
    nodes: &'a [NodeFacts],
    flag: &str,
    names: &[String],
) -> Result<Vec<&'a NodeFacts>, Failure> {
    let mut found = Vec::new();
    for name in names {
        let node = resolve(nodes, flag, name)?;
        if contains(&found, node) {
            return Err(
                Failure::usage(format!("--{flag} names {} twice", node.address)).for_argument(flag)
            );
        }
        found.push(node);
    }
    Ok(found)
}

/// Returns `true` if one of `nodes` has the key of `node`.
pub fn contains(nodes: &[&NodeFacts], node: &NodeFacts) -> bool {
    nodes.iter().any(|other| other.key == node.key)
}

/// Returns `false` for a new host and for a node that has left.
pub fn is_member(node: &NodeFacts) -> bool {
    node.state.0 != NOT_IN_RING
}

/// Returns `true` if the node is `UN`.
pub fn is_normal(node: &NodeFacts) -> bool {
    node.state.0 == "UN"
}

/// Selects exactly these nodes for a stage, in this order.
pub fn select<'a>(nodes: impl IntoIterator<Item = &'a NodeFacts>) -> Select {
    let keys = nodes.into_iter().map(|node| node.key.clone()).collect();
    Select { keys: Some(keys), ..Select::default() }
}

/// Refuses a job that is limited to a part of the cluster.
///
/// # Errors
/// Code `usage`: some node is not a target.
pub fn require_all_targets(context: &PlanContext) -> Result<(), Failure> {
    if context.targets.len() >= context.nodes.len() {
        return Ok(());
    }
    Err(Failure::usage(
        "this command needs all nodes of the cluster: use --cluster or --seed-host, without a flag \
         that leaves nodes out",
    ))
}

/// Returns all other `UN` nodes. The first ones are in different data centers, then racks.
pub fn observers<'a>(nodes: &'a [NodeFacts], except: &NodeFacts) -> Vec<&'a NodeFacts> {
    let others = nodes.iter().filter(|node| is_normal(node) && node.key != except.key);
    interleave(racks_in_turn(others), |node| (&node.data_center, ""))
}

/// Orders nodes so that racks take turns, and otherwise keeps their order.
pub fn racks_in_turn<'a>(nodes: impl IntoIterator<Item = &'a NodeFacts>) -> Vec<&'a NodeFacts> {
    interleave(nodes.into_iter().collect(), |node| (&node.data_center, &node.rack))
}

/// Orders nodes so that the first of each group comes before the second of any group.
fn interleave(nodes: Vec<&NodeFacts>, group: fn(&NodeFacts) -> (&str, &str)) -> Vec<&NodeFacts> {
    let mut counts = BTreeMap::new();
    let mut rounds: Vec<Vec<&NodeFacts>> = Vec::new();
    for node in nodes {
        let count = counts.entry(group(node)).or_insert(0_usize);
        rounds.resize(rounds.len().max(*count + 1), Vec::new());
        rounds[*count].push(node);
        *count += 1;
    }
    rounds.concat()
}

/// Selects one `UN` node to act on a dead one, in the same data center if possible. If the operator
/// skips that node, later stages get another.
pub fn coordinator(nodes: &[NodeFacts], dead: &NodeFacts) -> Select {
    let normal = || nodes.iter().filter(|node| is_normal(node));
    let is_local = |node: &NodeFacts| node.data_center == dead.data_center;
    let has_local = normal().any(is_local);
    Select { first: Some(1), ..select(normal().filter(|node| !has_local || is_local(node))) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::ring;

    #[test]
    fn resolves_key_address_and_host_id() {
        let nodes = ring(&["UN", "DN"]);
        for name in ["n2", "192.0.2.2", "192.0.2.2:7000", "ID2"] {
            assert_eq!(resolve(&nodes, "node", name).unwrap().key, "n2");
        }
        assert_eq!(resolve(&nodes, "node", "").unwrap_err().code, "usage");
        let twice = resolve_all(&nodes, "node", &["n2".into(), "id2".into()]).unwrap_err();
        assert_eq!(twice.message, "--node names 192.0.2.2 twice");
    }

    #[test]
    fn observers_alternate_data_centers_and_racks() {
        let nodes = ring(&["UN a 1", "UN a 1", "UN a 1", "UN a 2", "DN b 1", "UN b 1"]);
        assert_eq!(select(observers(&nodes, &nodes[0])).keys.unwrap(), ["n2", "n6", "n4", "n3"]);
        assert_eq!(coordinator(&nodes, &nodes[4]).keys.unwrap(), ["n6"]);
    }
}
