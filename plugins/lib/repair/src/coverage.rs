//! The share of the ring that a job repairs, for its last line.
use crate::{options::RepairScope, segments::KeyspaceWork, tokens::ring_share};
use quorate_sdk::{Failure, Host, Node, RepairQuery, Repairs, ResultNote};

const RING: &str = "the ring";
/// The greatest time of the contract. No repair began later, so all of a node's work remains.
pub(crate) const END_OF_TIME_MS: u64 = (1 << 53) - 1;

/// Returns the note of a job on all nodes. Its runs' shares need not add up if the ring changes.
pub(crate) fn whole_ring() -> ResultNote {
    ResultNote::share(RING, 1.0)
}

/// Measures work that is not the node's primary ranges.
pub(crate) fn measure(host: &impl Repairs, work: &mut [KeyspaceWork]) -> Result<(), Failure> {
    for work in work {
        let query = RepairQuery { since_ms: END_OF_TIME_MS, ..work.query.clone() };
        work.ring_share = ring_share(&host.remaining(&query)?.ranges);
    }
    Ok(())
}

/// Names the keyspaces and tables that the job repairs.
pub(crate) fn note_subject(node: &Node<impl Host>, scope: &RepairScope, work: &[KeyspaceWork]) {
    const MAX_NAMES: usize = 3;
    let keyspaces = work.iter().map(|work| &work.query.keyspace);
    let whole = keyspaces.filter(|name| scope.tables_of(name).is_empty());
    let names = Vec::from_iter(scope.table.iter().chain(whole).map(String::as_str));
    let list = match names.split_at_checked(MAX_NAMES) {
        Some((first, rest @ [_, ..])) => format!("{} and {} more", first.join(", "), rest.len()),
        _ => names.join(", "),
    };
    let kind = if scope.incremental { "an incremental" } else { "a full" };
    node.note(ResultNote::product(format!("ran {kind} repair of {list}")));
}

/// States the run's share: the mean over the keyspaces, of which there must be at least one.
pub(crate) fn note_share(node: &Node<impl Host>, work: &[KeyspaceWork]) {
    if let Some(sum) = work.iter().map(|work| work.ring_share).sum::<Option<f64>>() {
        node.note(ResultNote::share(RING, sum / work.len() as f64));
    }
}
