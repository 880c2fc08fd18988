//! The stages that can refuse the job before it asks for consent.
use crate::{
    baseline::{self, plan_is_outdated},
    change::{Change, describe},
    disk,
    host::ReplicationHost,
    options::Request,
};
use quorate_datacenter::replication::{self, Replication};
use quorate_membership::{nodes, text};
use quorate_sdk::{
    Args, Cql, CqlOptions, Failure, Host, Node, NodeFacts, Outcome, Remedy, Replicas,
    cql::quote_string,
};

/// Returns the nodes that are in the ring.
pub(crate) fn members(all: &[NodeFacts]) -> Vec<&NodeFacts> {
    all.iter().filter(|node| nodes::is_member(node)).collect()
}

/// Refuses a ring in which a node is down or moving. A step can make quorums need that node.
pub(crate) fn require_all_normal(members: &[&NodeFacts]) -> Result<(), Failure> {
    let unready = Vec::from_iter(members.iter().copied().filter(|node| !nodes::is_normal(node)));
    if unready.is_empty() {
        return Ok(());
    }
    let message = format!(
        "a change of the replication needs all nodes, but these are not up and normal: {}",
        text::addresses(&unready)
    );
    Err(Failure::new("refused", message))
}

/// Reads the keyspace through the run's node.
pub(crate) fn read_keyspace(
    node: &Node<impl Host + Cql>,
    name: &str,
) -> Result<Replication, Failure> {
    replication::read_one(node, &CqlOptions::default(), name)?.ok_or_else(|| {
        Failure::new("changed", format!("keyspace {name} was dropped")).with_remedy(Remedy::Manual)
    })
}

/// Fails unless quorate computes the keyspace's ranges with as many replicas as `expected` has.
pub(crate) fn require_known_replicas(
    host: &impl Replicas,
    expected: &Replication,
    members: &[&NodeFacts],
) -> Result<quorate_sdk::Keyspace, Failure> {
    let known = host.keyspaces()?.into_iter().find(|known| known.name == expected.keyspace);
    known
        .filter(|known| known.replicas as usize == expected.replicas(members))
        .ok_or_else(|| plan_is_outdated(&expected.keyspace))
}

/// Runs the stage `nodes`.
pub(crate) fn check_node(
    node: &Node<impl ReplicationHost>,
    args: &Args,
    request: &Request,
    members: &[&NodeFacts],
) -> Result<Outcome, Failure> {
    quorate_repair::embedded::check_node(node)?;
    let change = Change::new(read_keyspace(node, &request.keyspace)?, request, members)?;
    if !disk::is_checked(&change, request) {
        return Ok(Outcome::done("no repair is running"));
    }
    let usage = disk::measure(node, args, &request.keyspace)?;
    Ok(Outcome::done(format!("no repair is running; {usage}")))
}

/// Runs the stage `keyspace`, and records the baseline.
pub(crate) fn check_keyspace(
    node: &Node<impl ReplicationHost>,
    request: &Request,
    members: &[&NodeFacts],
) -> Result<Outcome, Failure> {
    let change = Change::new(read_keyspace(node, &request.keyspace)?, request, members)?;
    // No stage has read the topology again, so it is the one that the plan saw.
    require_known_replicas(node.host(), &change.start, members)?;
    if change.added_replicas() > 0 && !request.allows_counters {
        require_no_counters(node, &request.keyspace)?;
    }
    let mut summary = format!("{} has {}", request.keyspace, describe(&change.start));
    if disk::is_checked(&change, request) {
        summary += &format!("; {}", disk::check_room(node, &change, request, members)?);
    }
    baseline::record(node, &change.start, members)?;
    Ok(Outcome::done(summary))
}

/// Refuses counter tables. The leader of an increment adds it to its own share of the counter, as
/// it finds that on its disk, and the result wins over all other copies. A former replica that has
/// been cleaned up therefore erases its earlier increments, until the repair brings them back.
fn require_no_counters(node: &Node<impl Host + Cql>, keyspace: &str) -> Result<(), Failure> {
    let query = format!(
        "SELECT table_name, flags FROM system_schema.tables WHERE keyspace_name = {}",
        quote_string(keyspace)
    );
    let options = CqlOptions { consistency: Some("ONE".into()), ..CqlOptions::default() };
    for row in node.host().query(&query, &options)?.rows {
        let columns = row.first().and_then(|name| name.as_str().zip(row.get(1)?.as_array()));
        let (table, flags) = columns
            .ok_or_else(|| Failure::new("cql", "system_schema.tables has unexpected columns"))?;
        if flags.iter().any(|flag| flag == "counter") {
            let message = format!(
                "{keyspace}.{table} has counters. A new replica that once held a counter erases \
                 its earlier increments if it takes a write before the repair. Pause all counter \
                 writes to {keyspace} until the job ends, and start a job with --allow-counters"
            );
            return Err(Failure::new("refused", message).with_remedy(Remedy::NewJob));
        }
    }
    Ok(())
}

/// Runs the stage `permission`, so that a missing right does not show after days of repair.
pub(crate) fn check_permission(
    node: &Node<impl ReplicationHost>,
    request: &Request,
) -> Result<Outcome, Failure> {
    let keyspace = read_keyspace(node, &request.keyspace)?;
    replication::check_alterable(node, &CqlOptions::default(), &keyspace)?;
    Ok(Outcome::done(format!("the login may alter {}", request.keyspace)))
}
