//! Keeps a node that has replaced itself closed while a node that is down may have newer shards of
//! its counters. The run succeeds all the same, so that another job can replace that node.
use quorate_bootstrap::{BootstrapHost, prepare};
use quorate_lifecycle::StartLimits;
use quorate_membership::nodes;
use quorate_sdk::{
    Args, Cql, CqlOptions, Failure, Host, Node, NodeFacts, NodeFactsExt, ResultNote,
};

const FLAGS: &str = "SELECT flags FROM system_schema.tables";
const MAX_WITNESSES: usize = 3;

/// Returns `false` if all other members took part in the repair, or no table has counters.
pub(crate) fn may_be_outdated(node: &Node<impl Host + Cql>, members: &[NodeFacts]) -> bool {
    let mut others = members.iter().filter(|member| member.key != node.facts().key);
    if others.all(|member| member.is_up() || !nodes::is_member(member)) {
        return false;
    }
    for witness in nodes::observers(members, node.facts()).into_iter().take(MAX_WITNESSES) {
        let via = CqlOptions {
            node: Some(witness.key.clone()),
            consistency: Some("ONE".into()),
            ..CqlOptions::default()
        };
        match node.host().query(FLAGS, &via).map_err(Failure::from) {
            Ok(tables) => {
                let sets = tables.rows.iter().flatten().filter_map(|flags| flags.as_array());
                return sets.flatten().any(|flag| flag == "counter");
            }
            Err(failure) => node.warn(&format!("cannot check for counter tables: {failure}")),
        }
    }
    true
}

/// Says in the job's last line that the node is closed, and how to open it.
pub(crate) fn report_closed(node: &Node<impl BootstrapHost>, args: &Args) -> Result<(), Failure> {
    let own = prepare::find_installation(node, args)?;
    let opening = StartLimits::new(node, &own.paths).manual_opening();
    node.note(ResultNote::partial(
        "the node accepts no clients, because a node that is down may have newer counters",
    ));
    node.note(ResultNote::next_step(format!("when no node is down, {opening}")));
    Ok(())
}

#[cfg(test)]
mod tests {
    use quorate_membership::testing::ring;
    use quorate_sdk::{
        CallError,
        testing::{Reply, Scripted, rows},
    };
    use serde_json::json;

    #[test]
    fn down_node_matters_unless_counters_are_absent() {
        let table = |flag: &str| rows(&["flags"], &[vec![json!([flag])]]);
        for (third, reply, expected) in [
            ("UN", table("counter"), false),
            ("DN", table("compound"), false),
            ("DN", table("counter"), true),
            ("DN", Reply::Error(CallError::new("cql-login", "no")), true),
        ] {
            let host = Scripted::new([("cql SELECT flags FROM system_schema.tables", reply)]);
            let members = ring(&["DN", "UN", third]);
            assert_eq!(super::may_be_outdated(&host.node("DN"), &members), expected);
        }
    }
}
