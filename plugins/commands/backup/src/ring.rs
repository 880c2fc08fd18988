//! Checks that the ring is still the one that the job knows.
//!
//! After a join, a cleanup removes rows from the old nodes. A later snapshot of those lacks them,
//! and the new node is no target.
use crate::differential::owns_data;
use quorate_lifecycle::{beans::BeanReader, nodetool::RingStates};
use quorate_sdk::{Failure, Host, Node, Outcome, Remedy, Script};

/// The name of the stage that follows the snapshots.
pub(crate) const STAGE: &str = "ring";

/// Runs [`STAGE`]. A Cassandra that has died since its snapshot does not hold the uploads back.
pub(crate) fn run<H: Host + Script>(node: &Node<H>) -> Result<Outcome, Failure> {
    let known = node.host().topology()?.nodes.into_iter().filter(owns_data).count();
    match count_members(node, known) {
        Ok(count) => compare(count, known).map(|()| Outcome::done("the ring is the same")),
        Err(failure) => {
            node.warn(&format!(
                "cannot read the ring; if a node has joined since the job began, make a new \
                 backup: {failure}"
            ));
            Ok(Outcome::done("the ring was not checked"))
        }
    }
}

/// Refuses a ring in which the number of nodes that own data is not `known`.
pub(crate) fn check<H: Host + Script>(node: &Node<H>, known: usize) -> Result<(), Failure> {
    compare(count_members(node, known)?, known)
}

fn count_members<H: Host + Script>(node: &Node<H>, known: usize) -> Result<usize, Failure> {
    if BeanReader::own(node).stable_ring().is_some_and(|ring| ring.members == known) {
        return Ok(known);
    }
    Ok(RingStates::ask(node)?.count(|state| !state.ends_with('J')))
}

fn compare(count: usize, known: usize) -> Result<(), Failure> {
    if count == known {
        return Ok(());
    }
    let why = format!(
        "the ring has {count} nodes, but had {known} when the job was created, so the backup could \
         miss rows. Cancel this job, and start a new backup"
    );
    Err(Failure::new("ring", why).with_remedy(Remedy::NewJob))
}
