//! Keeps the cleanup from following a join that an earlier job has not finished.
//!
//! That job may be cancelled, or have its journal elsewhere, so the members' own records decide.
use quorate_bootstrap::{BootstrapHost, has_unchecked_join, unchecked_join_refusal};
use quorate_membership::nodes;
use quorate_sdk::{Args, Failure, Node, NodeFacts};
use std::collections::BTreeSet;

/// Refuses the cleanup if an old member of the node's data center may lack writes.
///
/// Only the `check` of that data center's first new host asks them, so each is asked once.
pub(crate) fn check(
    node: &Node<impl BootstrapHost>,
    args: &Args,
    all: &[NodeFacts],
) -> Result<(), Failure> {
    let (own, context) = (node.facts(), node.context());
    let new_keys = BTreeSet::from_iter(&context.new_hosts);
    let local = all.iter().filter(|it| it.data_center == own.data_center);
    let (new, old): (Vec<&NodeFacts>, Vec<&NodeFacts>) =
        local.partition(|it| new_keys.contains(&it.key));
    let is_first = new.first().is_some_and(|it| it.key == own.key);
    if context.stage != "check" || !is_first || args.flag("no-cleanup")? {
        return Ok(());
    }
    for member in old.into_iter().filter(|it| nodes::is_member(it)) {
        if has_unchecked_join(node, member)? {
            let advice = format!(
                "run `quorate cancel {}`, and continue the earlier job. If that was cancelled, \
                 repair that node, and add the hosts with --no-cleanup",
                context.job
            );
            return Err(unchecked_join_refusal(member, &advice));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_membership::testing::ring;
    use quorate_sdk::testing::{Scripted, args, printed};

    #[test]
    fn one_run_refuses_a_cleanup_after_an_unchecked_join() {
        for (stage, own, first_host, no_cleanup, record) in [
            ("check", 2, "--", false, Some("checked no")),
            ("check", 2, "--", false, Some("checked no\nchecked yes")),
            ("check", 2, "UN", false, Some("")),
            ("check", 2, "--", true, None),
            ("check", 3, "--", false, None),
            ("configure", 2, "--", false, None),
        ] {
            let all = ring(&["UN", "UN far", first_host, "UN"]);
            let call = record.map(|text| ("peer-script n1 [] join 192.0.2.1", printed(text)));
            let host = Scripted::new(call);
            let mut context = host.node_in(stage, "UN").context().clone();
            context.new_hosts = vec!["n3".into(), "n4".into()];
            let node = Node::new(host.clone(), all[own].clone(), context);
            let end = check(&node, &args([("no-cleanup", no_cleanup.into())]), &all);
            assert_eq!(end.is_err(), record == Some("checked no"), "{stage} {record:?}");
            host.assert_finished();
        }
    }
}
