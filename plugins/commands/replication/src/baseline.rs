//! The state of the cluster that the checks have found, and the proof that it still holds.
//!
//! A job can stop for days, and holds no lock meanwhile. The end of a stage proves nothing either,
//! because the operator may have skipped a node.
use crate::{
    change::{Change, Step},
    options::Request,
    stage_names::KEYSPACE,
};
use quorate_datacenter::replication::Replication;
use quorate_membership::text::digest;
use quorate_sdk::{Failure, Host, Node, NodeFacts, Remedy, Results, RunStatus};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// The value of the stage `keyspace`: the `replication` map, and a digest of the members.
type Baseline = (BTreeMap<String, String>, String);

/// Sets the baseline as the run's value.
pub(crate) fn record(
    node: &Node<impl Host + Results>,
    start: &Replication,
    members: &[&NodeFacts],
) -> Result<(), Failure> {
    let mut map = start.options.clone();
    map.insert("class".into(), start.class.clone());
    node.set_value(&(map, members_digest(members)))
}

/// Returns the job's steps. Fails if a node has joined, left or been replaced since the checks: its
/// ranges may be unrepaired, or may have come from an empty replica.
pub(crate) fn read_change(
    node: &Node<impl Host + Results>,
    request: &Request,
    members: &[&NodeFacts],
) -> Result<Change, Failure> {
    let value = node.values::<Baseline>(KEYSPACE)?.into_iter().find_map(|run| run.value);
    let (start, known_members) = value
        .and_then(|(map, digest)| Some((Replication::from_map(&request.keyspace, map)?, digest)))
        .ok_or_else(|| cannot_go_on("stage keyspace was skipped"))?;
    if known_members != members_digest(members) {
        return Err(cannot_go_on("the members of the ring have changed"));
    }
    Change::new(start, request, members)
}

fn members_digest(members: &[&NodeFacts]) -> String {
    let names = members.iter().map(|node| node.host_id.as_deref().unwrap_or(&node.key));
    digest(&Vec::from_iter(BTreeSet::from_iter(names)).join(" "))
}

/// Fails unless every node that a step needs has finished it.
pub(crate) fn require_finished(
    node: &Node<impl Host + Results>,
    change: &Change,
    step: &Step,
    members: &[&NodeFacts],
) -> Result<(), Failure> {
    let runs = node.values::<Value>(&step.name).map_err(|failure| {
        if failure.code == "invalid" { plan_is_outdated(&change.start.keyspace) } else { failure }
    })?;
    let done = runs.iter().filter(|run| run.status == RunStatus::Done);
    let done = BTreeSet::from_iter(done.map(|run| &run.node));
    let is_missing = |it: &&&NodeFacts| change.needs(step.action, it) && !done.contains(&it.key);
    match members.iter().find(is_missing) {
        Some(missing) => {
            Err(cannot_go_on(&format!("{} has not finished stage {}", missing.address, step.name)))
        }
        None if done.is_empty() => Err(cannot_go_on(&format!("stage {} was skipped", step.name))),
        None => Ok(()),
    }
}

pub(crate) fn plan_is_outdated(keyspace: &str) -> Failure {
    cannot_go_on(&format!("the replication of {keyspace} is not the one that the plan expects"))
}

/// Ends a job whose steps are no longer safe. A new job begins with a repair, so it is.
pub(crate) fn cannot_go_on(cause: &str) -> Failure {
    let message =
        format!("{cause}, so this job cannot go on: cancel it, and run the same command again");
    Failure::new("changed", message).with_remedy(Remedy::NewJob)
}
