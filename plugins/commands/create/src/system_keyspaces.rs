//! Replicates Cassandra's own keyspaces in every data center.
use crate::logins::Logins;
use quorate_datacenter::replication::{self, AUTH, Replication, SYSTEM};
use quorate_lifecycle::{Release, full_repair_options, repair};
use quorate_membership::{endpoint::Endpoint, nodes};
use quorate_sdk::{
    Condition, Cql, CqlChange, Failure, Host, Node, NodeFacts, Nodetool, OnLost, Outcome, Select,
};
use std::collections::BTreeMap;

const MAX_FACTOR: usize = 3;
const SCHEMA_TIMEOUT_MS: u64 = 300_000;

/// Alters the keyspaces on the first node. `system_auth` comes last, because logins may fail from
/// then until its repair.
pub(crate) fn replicate<H: Host + Nodetool + Cql + CqlChange>(
    node: &Node<H>,
    logins: &Logins<H>,
    all: &[NodeFacts],
) -> Result<Outcome, Failure> {
    let mut factors = BTreeMap::new();
    for member in all.iter().filter(|it| nodes::is_member(it)) {
        let factor = factors.entry(&member.data_center).or_insert(0);
        *factor = MAX_FACTOR.min(*factor + 1);
    }
    let spread = |old: Replication| factors.iter().fold(old, |it, (dc, count)| it.with(dc, *count));
    let alter = |name| replication::alter(node, &logins.on_loopback(), name, spread).map(drop);
    let total: usize = factors.values().sum();
    logins.retry("altering the system keyspaces", &mut || {
        match SYSTEM.into_iter().filter(|it| *it != AUTH).chain([AUTH]).try_for_each(alter) {
            // The last statement had run before this job was interrupted.
            Err(it) if is_denied(&it) && total > 1 && count_role_replicas(node)? == total => {
                node.wait(Condition::SchemaAgreed {}, Some(SCHEMA_TIMEOUT_MS)).map(drop)
            }
            result => result,
        }
    })?;
    let words = Vec::from_iter(factors.iter().map(|(dc, count)| format!("{count} in {dc}")));
    Ok(Outcome::done(format!("replicas of the system keyspaces: {}", words.join(", "))))
}

/// Returns whether a replica without the admin's role can be the cause.
fn is_denied(failure: &Failure) -> bool {
    matches!(failure.code.as_str(), "cql-login" | "cql")
}

/// Counts the replicas of `system_auth` without a login.
fn count_role_replicas(node: &Node<impl Host + Nodetool>) -> Result<usize, Failure> {
    let call = node.nodetool(["getendpoints", AUTH, "roles", "cassandra"]);
    let text = call.on_lost(OnLost::Again).internal().check()?.stdout.text()?;
    Ok(text.lines().filter(|line| Endpoint::parse(line.trim()).ip().is_some()).count())
}

/// Selects nodes that together have all ranges: the first node's data center, or that node alone.
pub(crate) fn repair_coordinators(hosts: &[&NodeFacts]) -> Select {
    let local = hosts.iter().copied().filter(|it| it.data_center == hosts[0].data_center);
    let count = local.clone().count();
    nodes::select(local.take(if count <= MAX_FACTOR { 1 } else { count }))
}

/// The default time limit of a segment of `repair`. A new cluster's few roles are less than one.
const REPAIR_TIMEOUT_MS: u64 = 1_800_000;

/// Repairs the node's ranges of `system_auth` in all data centers.
pub(crate) fn repair_roles(node: &Node<impl Host + Nodetool>) -> Result<Outcome, Failure> {
    let mut words = full_repair_options(node, Release::of(node.facts()).ok().as_ref())?;
    words.push(AUTH.into());
    match repair(node, &words, Some(REPAIR_TIMEOUT_MS)) {
        // The operator has skipped all other hosts.
        Err(failure) if failure.message.contains("No repair is needed") => {
            Ok(Outcome::done("system_auth has only one replica"))
        }
        result => result.map(|()| Outcome::done("repaired system_auth")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_membership::testing::ring;
    use quorate_sdk::{
        CallError,
        testing::{Reply, Scripted, args, facts, ok, printed},
    };

    const READ: &str = "cql SELECT keyspace_name, durable_writes, replication FROM \
                        system_schema.keyspaces WHERE keyspace_name = 'system_distributed'";
    const LIST: &str = "nodetool getendpoints system_auth roles cassandra";

    #[test]
    fn refused_login_passes_only_after_the_alter() {
        let refused = || Reply::Error(CallError::new("cql-login", "incorrect"));
        let host = Scripted::new([
            (READ, refused()),
            (LIST, printed("a warning\n192.0.2.1\n")),
            ("sleep 250", ok()),
            (READ, refused()),
            (LIST, printed("192.0.2.1\n192.0.2.2\n")),
            ("wait schema-agreed", Reply::Node(facts("UN"))),
        ]);
        let node = host.node("UN");
        let args = args([("admin", "admin".into()), ("admin-password-from", "{handle}".into())]);
        replicate(&node, &Logins::new(&node, &args).unwrap(), &ring(&["UN", "UN", "--"])).unwrap();
        host.assert_finished();
    }
}
