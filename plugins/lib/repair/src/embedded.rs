//! Full repairs as a stage of another command. That stage needs `claims`, and all nodes.
pub use crate::repairer::RunPart;

use crate::{
    options::{RepairPace, RepairScope},
    rounds, segments, stages, survey,
};
use quorate_sdk::{
    Args, Argument, Arguments, Failure, Host, Keyspace, Node, Nodetool, Repairs, Replicas, Tunables,
};

/// The flags of `repair` that leave data out. The size of the data is no guide here either,
/// because new nodes have none yet.
const UNFIT_FLAGS: [&str; 8] = [
    "keyspace-name",
    "table",
    "exclude-table",
    "skip-twcs",
    "include-twcs",
    "in-dc",
    "incremental",
    "segment-size",
];

/// Returns the flags of `repair` that cannot leave any data out.
pub fn arguments() -> Vec<Argument> {
    let mut all = [RepairScope::describe(), RepairPace::describe()].concat();
    all.retain(|it| !UNFIT_FLAGS.contains(&it.name.as_str()));
    let count = all.iter_mut().filter(|it| it.name == "segments");
    count.for_each(|it| it.default = Some(segments::DEFAULT_SEGMENTS.to_string()));
    all.iter_mut().for_each(|it| it.help.insert_str(0, "Repair: "));
    all
}

/// Checks the values of [`arguments`].
///
/// # Errors
/// Code `usage`.
pub fn check_arguments(args: &Args) -> Result<(), Failure> {
    RepairScope::checked(args).and(RepairPace::checked(args)).map(drop)
}

/// Checks that nothing else repairs the run's node.
///
/// # Errors
/// A repair is running, or auto repair is enabled.
pub fn check_node<H: Host + Nodetool + Replicas>(node: &Node<H>) -> Result<(), Failure> {
    stages::check_no_other_repair(node, &scope(node)?, &node.host().keyspaces()?).map(drop)
}

/// Repairs the primary ranges that the run's node has in one keyspace, and journals them. No
/// earlier repair counts, because the replication may have changed since.
///
/// # Errors
/// Some segments are not repaired.
pub fn primary_ranges<H: Host + Nodetool + Repairs + Replicas + Tunables>(
    node: &Node<H>,
    keyspace: &Keyspace,
    part: RunPart,
) -> Result<(), Failure> {
    let mut scope = scope(node)?;
    scope.whole |= segments::SMALL_KEYSPACES.contains(&keyspace.name.as_str());
    let (host, name) = (node.host(), &keyspace.name);
    let ring = host.ring(false)?.id;
    let mut work = survey::plain_work(name, &host.ranges(name)?, &scope);
    work.query.since_ms = host.now_ms();
    rounds::repair_remaining(node, &scope, vec![work], (ring, part), |_| {}).map(drop)
}

/// Reads the scope from the context, where the flags that the command lacks count as absent.
fn scope(node: &Node<impl Host>) -> Result<RepairScope, Failure> {
    RepairScope::checked(&Args::new(node.context().arguments.clone()))
}
