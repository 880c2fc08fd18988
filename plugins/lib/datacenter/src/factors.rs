//! Decides the replication of each keyspace when a data center comes or goes. Calls nothing.
use crate::replication::{AUTH, Replication};
use quorate_sdk::{Failure, NodeFacts};
use std::collections::{BTreeMap, BTreeSet};

const MAX_PROBLEMS_SHOWN: usize = 10;
/// The factor that is enough for Cassandra's own keyspaces.
const SYSTEM_FACTOR: usize = 3;

/// The number of nodes in each data center.
pub(crate) type Sizes<'a> = BTreeMap<&'a str, usize>;

pub(crate) fn sizes<'a>(nodes: &[&'a NodeFacts]) -> Sizes<'a> {
    let mut sizes = Sizes::new();
    nodes.iter().for_each(|node| *sizes.entry(&node.data_center).or_default() += 1);
    sizes
}

impl Replication {
    /// Counts the replicas of a range, which are never more than the nodes. Strategies other than
    /// `NetworkTopologyStrategy` and `SimpleStrategy` have 0.
    pub fn replicas(&self, members: &[&NodeFacts]) -> usize {
        match self.simple_factor() {
            Some(factor) => factor.min(members.len()),
            None => replicas(self, &sizes(members)),
        }
    }

    /// Checks that Cassandra would accept a change of this replication.
    ///
    /// # Errors
    /// Code `refused`: it has transient replicas, or lists a data center without nodes.
    pub fn check_changeable(&self, members: &[&NodeFacts]) -> Result<(), Failure> {
        let sizes = sizes(members);
        let rule = |it: &Self| check_changeable(it, &sizes).map(|()| it.clone());
        decide(std::slice::from_ref(self), &rule).map(drop)
    }
}

/// Counts the replicas that exist, which are never more than the nodes.
pub(crate) fn replicas(keyspace: &Replication, sizes: &Sizes) -> usize {
    sizes.iter().map(|(center, nodes)| keyspace.factor(center).min(*nodes)).sum()
}

/// Applies a rule to all keyspaces, and fails with all of its refusals in one message.
pub(crate) fn decide(
    keyspaces: &[Replication],
    rule: &dyn Fn(&Replication) -> Result<Replication, String>,
) -> Result<Vec<Replication>, Failure> {
    let (mut decided, mut problems) = (Vec::new(), Vec::new());
    for keyspace in keyspaces {
        match rule(keyspace) {
            Ok(new) => decided.push(new),
            Err(problem) => problems.push(format!("keyspace {} {problem}", keyspace.keyspace)),
        }
    }
    if problems.len() > MAX_PROBLEMS_SHOWN {
        let more = problems.split_off(MAX_PROBLEMS_SHOWN).len();
        problems.push(format!("and {more} more"));
    }
    match problems.is_empty() {
        true => Ok(decided),
        false => Err(Failure::new("refused", problems.join("; "))),
    }
}

/// Converts a system keyspace from `SimpleStrategy` if no replica moves. Otherwise joins and leaves
/// stream it, which harms only logins: they read from the local data center.
pub(crate) fn convert_system(
    keyspace: &Replication,
    members: &[&NodeFacts],
    has_logins: bool,
) -> Result<Replication, String> {
    let Some(factor) = keyspace.simple_factor().filter(|_| keyspace.is_system()) else {
        return Ok(keyspace.clone());
    };
    if keeps_placement(factor, members) {
        Ok(per_data_center(keyspace, factor, members))
    } else if keyspace.keyspace == AUTH && has_logins {
        let steps = match sizes(members).pop_first().filter(|_| factor == 1) {
            Some((center, nodes)) => format!(
                "Run {}, and the same for each other data center",
                set_command(AUTH, SYSTEM_FACTOR.min(nodes), center)
            ),
            None => conversion_steps(keyspace, factor.max(SYSTEM_FACTOR), members),
        };
        Err(format!("uses SimpleStrategy, so logins would fail with a new data center. {steps}"))
    } else {
        Ok(keyspace.clone())
    }
}

/// Returns the command that sets a factor, in backticks.
fn set_command(keyspace: &str, factor: usize, center: &str) -> String {
    format!("`quorate replication set --factor {keyspace}={factor} --dc {center}`")
}

/// Returns `true` if both strategies choose the same replicas with this factor.
fn keeps_placement(factor: usize, members: &[&NodeFacts]) -> bool {
    let racks: BTreeSet<_> = members.iter().map(|node| node.rack.as_str()).collect();
    factor >= members.len() || sizes(members).len() == 1 && (factor == 1 || racks.len() == 1)
}

fn per_data_center(keyspace: &Replication, factor: usize, members: &[&NodeFacts]) -> Replication {
    let centers = sizes(members).into_iter();
    centers.fold(keyspace.clone(), |all, (center, nodes)| all.with(center, factor.min(nodes)))
}

fn conversion_steps(keyspace: &Replication, factor: usize, members: &[&NodeFacts]) -> String {
    let converted = per_data_center(keyspace, factor, members);
    let alter = format!("`{}`", converted.statement());
    match keyspace.simple_factor() == Some(factor) && keeps_placement(factor, members) {
        true => format!("Run {alter}, which moves no data"),
        false => format!("Replicas move, so {}", converted.conversion_steps(&alter)),
    }
}

/// Refuses a user's keyspace whose replicas cannot be set for each data center.
pub(crate) fn check_strategy(keyspace: &Replication, members: &[&NodeFacts]) -> Result<(), String> {
    match keyspace.simple_factor() {
        _ if keyspace.is_per_data_center() || keyspace.is_system() => Ok(()),
        Some(factor) => Err(format!(
            "uses SimpleStrategy, which ignores data centers. {}",
            conversion_steps(keyspace, factor, members)
        )),
        None => Err(format!("uses {}, not NetworkTopologyStrategy", keyspace.class)),
    }
}

/// Refuses a keyspace for which Cassandra would refuse the `ALTER`.
fn check_changeable(keyspace: &Replication, sizes: &Sizes) -> Result<(), String> {
    if keyspace.options.values().any(|it| it.split_once('/').is_some_and(|it| it.1 != "0")) {
        return Err("has transient replicas, which Cassandra can change only one at a time".into());
    }
    let mut known = keyspace.clone();
    if keyspace.is_per_data_center() {
        known.options.retain(|center, _| sizes.contains_key(center.as_str()));
    }
    match known == *keyspace {
        true => Ok(()),
        // Without any factor, Cassandra would fill in its default of 1.
        false if known.options.is_empty() => {
            Err("lists only data centers without nodes; correct their names with ALTER KEYSPACE"
                .into())
        }
        false => Err(format!("lists a data center without nodes. Run `{}`", known.statement())),
    }
}

/// Returns the replication with the data center `new`, which gets the factor of `source` unless the
/// operator has `chosen` one. A second pass changes nothing.
pub(crate) fn with_added(
    keyspace: &Replication,
    (source, new): (&str, &str),
    chosen: Option<usize>,
    sizes: &Sizes,
) -> Result<Replication, String> {
    let (name, nodes) = (&keyspace.keyspace, sizes.get(new).copied().unwrap_or(0));
    let factor = match (chosen, keyspace.factor(new)) {
        (Some(factor), _) | (None, factor @ 1..) => factor,
        _ if keyspace.is_system() => keyspace.factor(source).min(nodes).max(1),
        _ => keyspace.factor(source),
    };
    if factor == 0 || !keyspace.is_per_data_center() {
        return Ok(keyspace.clone());
    }
    if factor > nodes {
        return Err(format!(
            "needs {factor} nodes in {new}, which has {nodes}. Start a job with more hosts or \
             --replication {name}={nodes}"
        ));
    }
    check_changeable(keyspace, sizes)?;
    // A starting node that finds no role at QUORUM creates the default one (CASSANDRA-12525).
    let old: usize = sizes.keys().filter(|it| **it != new).map(|it| keyspace.factor(it)).sum();
    if name == AUTH && factor > old.max(keyspace.factor(new)) {
        return Err(format!(
            "would have a quorum of empty replicas in {new}, which can bring the default password \
             back. Start a job with --replication {name}={old}, and afterwards run {}",
            set_command(name, factor, new)
        ));
    }
    Ok(keyspace.clone().with(new, factor))
}

/// Returns the replication that a keyspace has while the nodes of `leaving` leave.
pub(crate) fn with_removed(
    keyspace: &Replication,
    leaving: &str,
    accepts_fewer: bool,
    sizes: &Sizes,
) -> Result<Replication, String> {
    let (name, rest) = (&keyspace.keyspace, keyspace.clone().without(leaving));
    if rest == *keyspace {
        return Ok(rest);
    }
    check_changeable(keyspace, sizes)?;
    let kept = replicas(&rest, sizes);
    let lost = replicas(keyspace, sizes) - kept;
    let staying = || sizes.iter().filter(|(center, _)| **center != leaving);
    if kept == 0 {
        let largest = staying().max_by_key(|(_, nodes)| **nodes);
        let fix = largest.map(|(center, nodes)| {
            format!(", or run {}", set_command(name, lost.clamp(1, *nodes), center))
        });
        return Err(format!(
            "has no replica outside {leaving}. Drop it{}",
            fix.unwrap_or_default()
        ));
    }
    let expected = match keyspace.is_system() {
        true if name == AUTH => lost.min(SYSTEM_FACTOR).min(staying().map(|it| it.1).sum()),
        true => 1,
        false => lost,
    };
    if kept < expected && !accepts_fewer {
        return Err(format!(
            "has {lost} replicas in {leaving}, but only {kept} elsewhere. Raise its factor with \
             `quorate replication set`, or start a job with --accept-fewer-replicas {name}"
        ));
    }
    // Since 4.1, system_auth must list each data center that has nodes. The role `cassandra` logs
    // in at QUORUM, which the other replicas must reach alone. If they can, one replica stays for
    // JMX logins on the leaving nodes.
    Ok(if name == AUTH { rest.with(leaving, lost.min(usize::from(kept > 1))) } else { rest })
}

#[cfg(test)]
mod tests;
