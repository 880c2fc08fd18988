//! One node's part of a stage. Each step first proves that the step before it is complete.
use crate::{
    baseline::{self, cannot_go_on, plan_is_outdated, require_finished},
    change::{Action, Change, Step, describe, without_zeros},
    checks::{self, members, read_keyspace, require_all_normal, require_known_replicas},
    host::ReplicationHost,
    options::Request,
    stage_names::{KEYSPACE, NODES, PERMISSION},
};
use quorate_datacenter::replication::{self, Replication};
use quorate_lifecycle::beans::{self, BeanReader};
use quorate_membership::{cleanup, indexes};
use quorate_repair::embedded::{PrimaryRepair, RunPart};
use quorate_sdk::{
    Args, CqlOptions, Failure, Node, NodeFacts, OnLost, Outcome, ResultNote, bean_property,
};

/// Cassandra's default write timeout. A write that was routed before the `ALTER` must have arrived
/// when the repair begins, since it is not sent to the new replica.
const WRITE_TIMEOUT_MS: u64 = 2000;

/// Runs one node's part of a stage.
///
/// # Errors
/// The step failed, or the cluster has changed so that the step is not safe.
pub fn run<H: ReplicationHost>(node: &Node<H>, args: &Args) -> Result<Outcome, Failure> {
    let (request, stage) = (Request::read(args)?, node.context().stage.as_str());
    if node.context().attempt > 1 {
        // A retry would otherwise judge the ring of the first attempt.
        node.host().ring(true)?;
    }
    let all = node.host().topology()?.nodes;
    let members = members(&all);
    match stage {
        NODES => checks::check_node(node, args, &request, &members),
        KEYSPACE => checks::check_keyspace(node, &request, &members),
        PERMISSION => checks::check_permission(node, &request),
        _ => run_step(node, &baseline::read_change(node, &request, &members)?, &members),
    }
}

fn run_step(
    node: &Node<impl ReplicationHost>,
    change: &Change,
    members: &[&NodeFacts],
) -> Result<Outcome, Failure> {
    let index = change.steps.iter().position(|step| step.name == node.context().stage);
    let index = index.ok_or_else(|| plan_is_outdated(&change.start.keyspace))?;
    let (step, previous) = (&change.steps[index], change.steps[..index].last());
    if let Some(previous) = previous {
        require_finished(node, change, previous, members)?;
    }
    // A node that has missed the last ALTER would work on the old ranges, and report success.
    replication::await_schema(node)?;
    match step.action {
        Action::Repair => repair(node, change, step, members),
        Action::Cleanup => clean_up(node, &step.replication, step.replication != change.end),
        Action::Alter => {
            require_all_normal(members)?;
            let old = previous.map_or(&change.start, |previous| &previous.replication);
            alter(node, old, &step.replication)
        }
        Action::Verify => {
            require_replication(node, &change.end)?;
            let result = format!("{} has {}", change.end.keyspace, describe(&change.end));
            node.note(ResultNote::product(&result));
            Ok(Outcome::done(result))
        }
    }
}

/// Repairs the node's primary ranges. It uses no CQL, since logins may need this very repair.
fn repair(
    node: &Node<impl ReplicationHost>,
    change: &Change,
    step: &Step,
    members: &[&NodeFacts],
) -> Result<Outcome, Failure> {
    // The next step would refuse too, but only after days of repair.
    if node.context().left_out > 0 {
        return Err(cannot_go_on("a node was skipped"));
    }
    let keyspace = require_known_replicas(node.host(), &step.replication, members)?;
    if keyspace.replicas < 2 {
        return Ok(Outcome::done("nothing to repair with one replica"));
    }
    // The size of the segments must come from a node that has data.
    let had_data = |it: &NodeFacts| {
        !change.start.is_per_data_center() || change.start.factor(&it.data_center) > 0
    };
    let old_replica = match had_data(node.facts()) {
        true => None,
        false => {
            let holders = members.iter().filter(|member| had_data(member));
            holders.cycle().nth(node.context().target_index as usize).map(|it| it.key.as_str())
        }
    };
    PrimaryRepair::new(node, old_replica).run(
        &keyspace,
        &step.name,
        RunPart { index: 0, count: 1 },
    )?;
    Ok(Outcome::done(format!("repaired {} with {} replicas", keyspace.name, keyspace.replicas)))
}

/// Cleans up the keyspace. `gains_ranges` means that a later step may give former ranges back.
fn clean_up(
    node: &Node<impl ReplicationHost>,
    expected: &Replication,
    gains_ranges: bool,
) -> Result<Outcome, Failure> {
    let keyspace = expected.keyspace.as_str();
    // A cleanup leaves memtables as they are.
    node.nodetool(["flush", keyspace]).on_lost(OnLost::Again).check()?;
    // After a lowering by hand, the cleanup would delete copies that no repair has passed on.
    require_replication(node, expected)?;
    node.progress("cleaning up");
    cleanup::run_on(node, Some(keyspace))?;
    if gains_ranges && may_have_indexes(node, expected) {
        indexes::purge_tombstones(node)?;
    }
    Ok(Outcome::done(format!("cleaned up {keyspace}")))
}

/// Returns `false` if the keyspace surely has no secondary index with a table of its own.
fn may_have_indexes(node: &Node<impl ReplicationHost>, keyspace: &Replication) -> bool {
    let is_own = |name: &String| bean_property(name, "keyspace") == Some(&keyspace.keyspace);
    let names = || BeanReader::own(node).names(beans::INDEX_TABLES);
    !keyspace.is_system() && names().is_none_or(|names| names.iter().any(is_own))
}

fn require_replication(
    node: &Node<impl ReplicationHost>,
    expected: &Replication,
) -> Result<(), Failure> {
    match is_same(&read_keyspace(node, &expected.keyspace)?, expected) {
        true => Ok(()),
        false => Err(plan_is_outdated(&expected.keyspace)),
    }
}

fn is_same(found: &Replication, expected: &Replication) -> bool {
    without_zeros(found.clone()).statement() == expected.statement()
}

/// Changes the replication from `old` to `new`. A retry may find `new`.
fn alter(
    node: &Node<impl ReplicationHost>,
    old: &Replication,
    new: &Replication,
) -> Result<Outcome, Failure> {
    let mut is_expected = false;
    replication::alter(node, &CqlOptions::default(), &new.keyspace, |found| {
        is_expected = is_same(&found, old) || is_same(&found, new);
        match is_expected {
            true => Replication { durable_writes: found.durable_writes, ..new.clone() },
            false => found,
        }
    })?;
    if !is_expected {
        return Err(plan_is_outdated(&new.keyspace));
    }
    node.sleep_ms(WRITE_TIMEOUT_MS);
    Ok(Outcome::done(format!("{} has {}", new.keyspace, describe(new))))
}
