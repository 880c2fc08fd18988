//! Keeps old copies of a leaving node's ranges from becoming live data again.
use crate::transfers::TransferTable;
use quorate_bootstrap::{BootstrapHost, has_unchecked_join, unchecked_join_refusal};
use quorate_membership::{MembershipHost, cleanup, indexes};
use quorate_sdk::{Failure, Node, NodeFacts, Outcome};

/// The age up to which the data of an aborted decommission counts as younger than any expired
/// tombstone.
const MAX_AGE_S: u64 = 3600;
/// Cassandra's own replicated keyspaces.
pub(crate) const SYSTEM: [&str; 3] = ["system_auth", "system_distributed", "system_traces"];

/// Refuses the cleanup if the run's node, which stays, may lack writes that it would delete.
pub fn check_receiver(node: &Node<impl BootstrapHost>) -> Result<(), Failure> {
    if !has_unchecked_join(node, node.facts())? {
        return Ok(());
    }
    let advice = "continue that job. If it was cancelled, repair this node, clean up the cluster, \
                  and start this command again with --no-cleanup";
    Err(unchecked_join_refusal(node.facts(), advice))
}

/// Cleans up a node that may get ranges of `leavers`.
pub fn clean_receiver(
    node: &Node<impl BootstrapHost>,
    leavers: &[&NodeFacts],
) -> Result<Outcome, Failure> {
    for leaver in leavers.iter().filter(|leaver| leaver.data_center == node.facts().data_center) {
        if has_unchecked_join(node, leaver)? {
            node.warn(&format!(
                "the job that added {} did not finish, so this node may have the only copy of some \
                 writes, and keeps it. If that was more than gc_grace_seconds ago and no cleanup \
                 has run since, deleted rows may return",
                leaver.address
            ));
            return Ok(Outcome::done("kept all data"));
        }
    }
    let keyspaces = node.host().keyspaces()?;
    let single = keyspaces.iter().filter(|it| it.replicas == 1).map(|it| it.name.as_str());
    let kept = Vec::from_iter(single.filter(|name| !SYSTEM.contains(name)));
    cleanup::flush(node)?;
    if !kept.is_empty() {
        node.warn(&format!(
            "keyspaces with one replica ({}) are not cleaned up, because an old copy may be the \
             only one. Deleted rows may return there, unless `quorate cleanup` has run since the \
             last join or aborted decommission",
            kept.join(", ")
        ));
    }
    for name in cleanup::departure_calls(&keyspaces, &[]) {
        node.progress(&format!("cleaning up {}", name.unwrap_or("all keyspaces")));
        cleanup::run_on(node, name)?;
    }
    indexes::purge_tombstones(node)?;
    Ok(Outcome::done("cleaned up the keyspaces with several replicas"))
}

/// Refuses a retry long after a restart has aborted the decommission. The receivers have had no
/// deletes for its data since, and only a new job cleans them up again.
pub fn check_retry(node: &Node<impl MembershipHost>) -> Result<(), Failure> {
    // A node that does not answer cannot begin a decommission.
    let live = node.refresh().ok().and_then(|facts| facts.live);
    let normal = live.filter(|live| live.mode.as_deref() == Some("NORMAL"));
    let is_old = |started_s: u64| node.host().now_ms() / 1000 > started_s + MAX_AGE_S;
    if !normal.and_then(|live| live.generation).is_some_and(is_old)
        || TransferTable::find_used(node)?.is_none()
    {
        return Ok(());
    }
    let message = format!(
        "a decommission of this node was aborted over an hour ago, and the data that it has sent \
         could bring deleted rows back. Run `quorate cancel {}`, and start the command again for \
         the nodes that have not left: it cleans up first",
        node.context().job
    );
    Err(Failure::new("no-retry", message))
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_membership::testing::ring;
    use quorate_sdk::{
        LiveFacts,
        testing::{Reply, Scripted, facts, ok, printed},
    };

    #[test]
    fn undoing_an_unchecked_join_keeps_old_copies() {
        for (record, count) in [("checked no", 1), ("checked no\nchecked yes", 5), ("", 5)] {
            let calls = [
                ("peer-script n2 [] join 192.0.2.2", printed(record)),
                ("keyspaces", Reply::Json(r#"[{"name": "a", "replicas": 3}]"#.parse().unwrap())),
                ("nodetool flush", ok()),
                ("nodetool cleanup -j 2", ok()),
                ("script [] {quorate:nodetool}", ok()),
            ];
            let (host, all) = (Scripted::new(calls[..count].to_vec()), ring(&["UN", "UN"]));
            let own = NodeFacts { version: Some("5.0.4".into()), ..all[0].clone() };
            let node = Node::new(host.clone(), own, host.node("UN").context().clone());
            clean_receiver(&node, &[&all[1]]).unwrap();
            host.assert_finished();
        }
    }

    #[test]
    fn keyspace_with_one_replica_keeps_old_copies() {
        let keyspaces = r#"[{"name": "one", "replicas": 1}, {"name": "shop", "replicas": 3}]"#;
        let host = Scripted::new([
            ("keyspaces", Reply::Json(keyspaces.parse().unwrap())),
            ("nodetool flush", ok()),
            ("nodetool cleanup -j 2 shop", ok()),
            ("script [] {quorate:nodetool}", ok()),
        ]);
        clean_receiver(&host.node("UN"), &[]).unwrap();
        assert!(host.lines()[0].contains("(one) are not cleaned up"));
        host.assert_finished();
    }

    #[test]
    fn unchecked_join_of_another_node_is_refused() {
        let host = Scripted::new([("peer-script n1 [] join 192.0.2.1", printed("checked no"))]);
        assert_eq!(check_receiver(&host.node("UN")).unwrap_err().code, "refused");
    }

    #[test]
    fn late_retry_needs_a_new_cleanup() {
        for (mode, started_s, is_refused) in
            [("NORMAL", 1, true), ("NORMAL", u64::from(u32::MAX), false), ("LEAVING", 1, false)]
        {
            let (generation, mode) = (Some(started_s), Some(mode.into()));
            let live = LiveFacts { generation, serving: None, mode, boot: None };
            let host = Scripted::new([
                ("refresh n1", Reply::Node(NodeFacts { live: Some(live.into()), ..facts("UN") })),
                ("nodetool flush system transferred_ranges_v2", ok()),
                ("nodetool tablestats system.transferred_ranges_v2", printed("SSTable count: 1")),
            ]);
            let node = host.node("UN");
            assert_eq!(check_retry(&node).is_err(), is_refused);
        }
    }
}
