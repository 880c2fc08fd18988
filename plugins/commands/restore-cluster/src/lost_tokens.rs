//! Finds tokens for the one node that a backup without `placement.txt` lacks.
//!
//! Each manifest names the token before each of its node's tokens. That shows all tokens of the
//! missing node, except those that another of its own follows. Those decide no row's replicas.
use quorate_backup_store::{Part, Store};
use quorate_bootstrap::BootstrapHost;
use quorate_node_data::BackupManifest;
use quorate_sdk::Failure;
use std::collections::{BTreeMap, BTreeSet};

/// The token before each token of the stored nodes.
type Predecessors = BTreeMap<i128, i128>;

/// Returns the tokens, sorted as text. `others` must be all other nodes of the ring.
pub(crate) fn infer(
    store: &Store<'_, impl BootstrapHost>,
    tag: &str,
    others: &[Part],
    count: usize,
) -> Result<Option<Vec<String>>, Failure> {
    let mut all = Predecessors::new();
    for part in others {
        let manifest = match store.manifest(tag, part) {
            Err(_) if store.inspect_part(tag, part)?.is_total => return Ok(None),
            read => read?,
        };
        let Some(found) = predecessors(&manifest) else { return Ok(None) };
        all.extend(found);
    }
    let Some(tokens) = missing_tokens(&all, count) else { return Ok(None) };
    Ok(Some(BTreeSet::from_iter(tokens.iter().map(i128::to_string)).into_iter().collect()))
}

fn predecessors(manifest: &BackupManifest) -> Option<Predecessors> {
    // The tokens of the ordered partitioners may only look like numbers.
    if manifest.partitioner.as_deref().is_some_and(|class| class.contains("Order")) {
        return None;
    }
    let origin = &manifest.origin;
    let pair = |token: &String| -> Option<(i128, i128)> {
        Some((token.parse().ok()?, origin.predecessors.get(token)?.parse().ok()?))
    };
    origin.identity.tokens.iter().map(pair).collect()
}

/// Splits the node's ranges until it has `count` tokens, so that it keeps the usual `num_tokens`.
/// Returns `None` if the nodes saw different rings.
fn missing_tokens(known: &Predecessors, count: usize) -> Option<BTreeSet<i128>> {
    let mut own = BTreeSet::from_iter(known.values().copied());
    own.retain(|token| !known.contains_key(token));
    let mut ring = BTreeSet::from_iter(known.keys().chain(&own).copied());
    let before = |token: i128| ring.range(..token).next_back().or(ring.last()).copied();
    if own.is_empty() || known.iter().any(|(token, seen)| before(*token) != Some(*seen)) {
        return None;
    }
    while own.len() < count {
        let widths = own
            .iter()
            .filter_map(|&end| Some((end.checked_sub(*ring.range(..end).next_back()?)?, end)));
        let Some((width @ 2.., end)) = widths.max() else { break };
        own.insert(end - width / 2);
        ring.insert(end - width / 2);
    }
    Some(own)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_node_gets_the_same_rows() {
        // The node had 12, 20 and 44.
        let known = Predecessors::from([(-5, 44), (10, -5), (30, 20), (40, 30)]);
        assert_eq!(missing_tokens(&known, 3), Some([15, 20, 44].into()));
        assert_eq!(missing_tokens(&known, 1), Some([20, 44].into()));
        assert_eq!(missing_tokens(&known, 99), Some((11..=20).chain(41..=44).collect()));
    }

    #[test]
    fn changed_ring_gives_no_tokens() {
        assert_eq!(missing_tokens(&[(10, 30), (30, 10)].into(), 1), None);
        assert_eq!(missing_tokens(&[(10, 5), (30, 5)].into(), 1), None);
    }
}
