//! Full repairs after a change of the ring.
use crate::{nodes, text::addresses};
use quorate_lifecycle::{Release, full_repair_options, repair};
use quorate_sdk::{
    Condition, Failure, Host, Keyspace, Node, NodeFacts, NodeFactsExt, Nodetool, RepairQuery,
    Repairs, Replicas, ResultNote,
};

/// The result of [`all_keyspaces`] if no keyspace and no node was left out.
pub const REPAIRED: &str = "repaired";

/// The keyspaces that hold only traces and repair history.
pub(crate) const EXPENDABLE: [&str; 2] = ["system_traces", "system_distributed"];

/// Fails if a repair runs on the node, since a change of its ranges would break that repair.
pub fn require_none(node: &Node<impl Host>) -> Result<(), Failure> {
    let waited = node.wait(Condition::NoRepair {}, Some(0)).map(drop);
    waited.map_err(|failure| failure.because("a repair is running, or the node is not responding"))
}

/// Returns the keyspaces with several replicas, except Cassandra's traces and repair history.
///
/// # Errors
/// The host cannot list the keyspaces.
pub fn keyspaces(host: &impl Replicas) -> Result<Vec<String>, Failure> {
    Ok(host.keyspaces()?.into_iter().filter(covers).map(|keyspace| keyspace.name).collect())
}

/// Returns `true` for the keyspaces of [`keyspaces`].
pub fn covers(keyspace: &Keyspace) -> bool {
    keyspace.replicas > 1 && !EXPENDABLE.contains(&&*keyspace.name)
}

/// Returns those of `members` that are down and share a range of `query` with the run's node.
///
/// # Errors
/// The host cannot list the node's ranges. It is asked only if a node is down.
pub fn down_replicas<'a>(
    host: &impl Repairs,
    members: impl IntoIterator<Item = &'a NodeFacts>,
    query: &RepairQuery,
) -> Result<Vec<&'a NodeFacts>, Failure> {
    let mut down = Vec::from_iter(members.into_iter().filter(|member| !member.is_up()));
    if !down.is_empty() {
        let ranges = host.remaining(query)?.ranges;
        down.retain(|member| ranges.iter().any(|range| range.replicas.contains(&member.key)));
    }
    Ok(down)
}

/// Returns the note that tells the operator to repair a node.
pub fn next_step(node: &NodeFacts) -> ResultNote {
    ResultNote::next_step(repair_hint(node))
}

fn repair_hint(node: &NodeFacts) -> String {
    format!("run `quorate repair --node {}`", node.address)
}

/// Repairs all ranges of the run's node with the replicas that are up. Returns the words for the
/// run's summary, which name the keyspaces or the nodes that were left out.
///
/// Each keyspace is one call without a time limit. `quorate_repair::embedded` suits more data.
///
/// # Errors
/// The first repair that fails.
pub fn all_keyspaces<H: Host + Nodetool + Replicas>(node: &Node<H>) -> Result<String, Failure> {
    let all = node.host().topology()?.nodes;
    // The facts of the run's node date from before it joined.
    let others = || all.iter().filter(|it| nodes::is_member(it) && it.key != node.facts().key);
    let options = if others().all(NodeFactsExt::is_up) {
        full_repair_options(node, others().find_map(|it| Release::of(it).ok()).as_ref())?
    } else {
        let live = others().filter(|it| it.is_up()).chain([node.facts()]);
        let hosts = live.flat_map(|it| ["-hosts".to_owned(), it.address.clone()]);
        ["-full".to_owned()].into_iter().chain(hosts).collect()
    };
    let absent = Vec::from_iter(others().filter(|it| !it.is_up()));
    warn_of_absent(node, &absent);
    let names = keyspaces(node.host())?;
    let (total, mut unrepaired) = (names.len() as u64, Vec::new());
    for (name, done) in names.into_iter().zip(0..) {
        node.progress_of(&format!("repairing {name}"), done, total);
        match repair(node, &[&options[..], core::slice::from_ref(&name)].concat(), None) {
            Ok(()) => {}
            // The keyspace has no replica in this data center.
            Err(failure) if failure.message.contains("No repair is needed") => {}
            // The operator has accepted the loss of a range whose other replicas are all dead. The
            // long list of hosts may cut off the rest of Cassandra's message.
            Err(failure) if failure.message.contains("Specified hosts [") => {
                unrepaired.push(name);
            }
            Err(failure) => return Err(failure),
        }
    }
    Ok(summarize_without(node, &absent, &unrepaired))
}

/// Warns before a repair that leaves out the `absent` nodes, if there are any.
pub fn warn_of_absent(node: &Node<impl Host>, absent: &[&NodeFacts]) {
    if !absent.is_empty() {
        node.warn(&format!(
            "the repair leaves out {}: until this node is repaired with all replicas, reads may \
             miss writes, even at QUORUM",
            addresses(absent)
        ));
    }
}

/// Like [`summarize`], but a repair without the `absent` nodes is always a partial result.
pub fn summarize_without(
    node: &Node<impl Host>,
    absent: &[&NodeFacts],
    unrepaired: &[String],
) -> String {
    if absent.is_empty() || !unrepaired.is_empty() {
        return summarize(node, unrepaired);
    }
    node.note(ResultNote::partial(format!("the repair has left out {}", addresses(absent))));
    let again = repair_hint(node.facts());
    node.note(ResultNote::next_step(format!("when all nodes are up, {again}")));
    format!("repaired without {}", addresses(absent))
}

/// Returns the words for a run's summary, and reports the keyspaces in which a range had no other
/// live replica.
pub fn summarize(node: &Node<impl Host>, unrepaired: &[String]) -> String {
    if unrepaired.is_empty() {
        return REPAIRED.into();
    }
    for name in unrepaired {
        node.warn(&format!(
            "{name} is not repaired, because a range has no other live replica: {} when all \
             nodes are up",
            repair_hint(node.facts())
        ));
    }
    let summary = format!("could not repair {}", unrepaired.join(", "));
    node.note(ResultNote::partial(&summary));
    node.note(next_step(node.facts()));
    summary
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::ring;
    use quorate_sdk::testing::{Reply, Scripted, exit, printed};
    use serde_json::json;

    #[test]
    fn repairs_only_keyspaces_replicated_here() {
        let keyspaces = [("one", 1), ("system_traces", 2), ("far", 3), ("shop", 3)]
            .map(|(name, replicas)| json!({"name": name, "replicas": replicas}));
        let host = Scripted::new([
            ("topology", Reply::Node(ring(&["UN", "UN"]).remove(1))),
            ("keyspaces", Reply::Json(json!(keyspaces))),
            ("nodetool repair -full far", printed("Replication factor is 1. No repair is needed")),
            ("nodetool repair -full shop", printed("Repair completed successfully")),
        ]);
        assert_eq!(all_keyspaces(&host.node("--")), Ok("repaired".into()));
    }

    #[test]
    fn range_without_live_replica_only_warns() {
        let refusal = exit(2, "error: Specified hosts [192.0.2.1] do not share range (1,2]");
        let host = Scripted::new([
            ("topology", Reply::Node(ring(&["UN", "DN"]).remove(1))),
            ("keyspaces", Reply::Json(json!([{"name": "shop", "replicas": 2}]))),
            ("nodetool repair -full -hosts 192.0.2.1 shop", refusal),
        ]);
        assert_eq!(all_keyspaces(&host.node("--")), Ok("could not repair shop".into()));
        assert!(host.lines()[2].starts_with("warn: shop is not repaired"));
    }

    #[test]
    fn repair_without_a_node_is_a_partial_result() {
        let host = Scripted::new([
            ("topology", Reply::Node(ring(&["UN", "DN"]).remove(1))),
            ("keyspaces", Reply::Json(json!([{"name": "shop", "replicas": 3}]))),
            (
                "nodetool repair -full -hosts 192.0.2.1 shop",
                printed("Repair completed successfully"),
            ),
        ]);
        let node = host.node("--");
        assert_eq!(all_keyspaces(&node), Ok("repaired without 192.0.2.2".into()));
        assert_eq!(node.notes()[0], ResultNote::partial("the repair has left out 192.0.2.2"));
        assert!(host.lines()[0].contains("may miss writes, even at QUORUM"));
    }
}
