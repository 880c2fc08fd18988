//! Checks that no node has joined the ring since the job was created.
//!
//! After a join, a cleanup removes rows from the old nodes. A later snapshot of those lacks them,
//! and the new node is no target.
use quorate_lifecycle::{beans::BeanReader, nodetool::RingStates};
use quorate_membership::nodes::is_member;
use quorate_sdk::{Failure, Host, Node, NodeFacts, Outcome, PlanContext, Remedy, Script, Stage};

/// The beginning of the name of the [`stage`].
pub(crate) const STAGE: &str = "ring";

/// Returns `false` for a node that is still joining, and so owns no data.
pub(crate) fn owns_data(node: &NodeFacts) -> bool {
    is_member(node) && !node.state.0.ends_with('J')
}

/// Plans the stage that follows the snapshots. Its name ends with the size of the ring, because the
/// host may read the topology again before the stage.
pub(crate) fn stage(context: &PlanContext) -> Stage {
    let known = context.nodes.iter().filter(|node| owns_data(node)).count();
    let name = format!("{STAGE}-{known}");
    Stage { once: true, ..Stage::at_once(&name, "Check that no node has joined the ring") }
}

/// Returns the size of the ring in the name of a [`stage`], or `None` for another name.
pub(crate) fn planned_size(name: &str) -> Option<usize> {
    name.strip_prefix(STAGE)?.strip_prefix('-')?.parse().ok()
}

/// Runs the [`stage`]. A Cassandra that has died since its snapshot does not hold the uploads back.
pub(crate) fn run<H: Host + Script>(node: &Node<H>, known: usize) -> Result<Outcome, Failure> {
    match count_members(node) {
        Ok(count) => compare(count, known).map(|()| Outcome::done("no node has joined")),
        Err(failure) => {
            node.warn(&format!(
                "cannot read the ring; if a node has joined since the job began, make a new \
                 backup: {failure}"
            ));
            Ok(Outcome::done("the ring was not checked"))
        }
    }
}

/// Refuses a ring in which more than `known` nodes own data.
pub(crate) fn check<H: Host + Script>(node: &Node<H>, known: usize) -> Result<(), Failure> {
    compare(count_members(node)?, known)
}

fn count_members<H: Host + Script>(node: &Node<H>) -> Result<usize, Failure> {
    match BeanReader::own(node).stable_ring() {
        Some(ring) => Ok(ring.members),
        None => Ok(RingStates::ask(node)?.count(|state| !state.ends_with('J'))),
    }
}

/// A smaller ring loses no rows, and `nodetool status` hides a dead node during its replacement.
fn compare(count: usize, known: usize) -> Result<(), Failure> {
    if count <= known {
        return Ok(());
    }
    let why = format!(
        "the ring has {count} nodes, but had {known} when the job was created, so the backup could \
         miss rows. Cancel this job, and start a new backup"
    );
    Err(Failure::new("ring", why).with_remedy(Remedy::NewJob))
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_sdk::testing::{Scripted, exit};

    #[test]
    fn unreadable_ring_is_warned_of() {
        let host = Scripted::new([("script [] {quorate:nodetool}", exit(1, "Connection refused"))]);
        assert_eq!(run(&host.node("UN"), 3), Ok(Outcome::done("the ring was not checked")));
        assert!(host.lines().iter().any(|line| line.starts_with("warn: cannot read the ring")));
        host.assert_finished();
    }

    #[test]
    fn only_a_larger_ring_is_refused() {
        assert_eq!([2, 3, 4].map(|count| compare(count, 3).is_ok()), [true, true, false]);
    }
}
