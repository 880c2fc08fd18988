//! Divides the work in several stores among the nodes, so that little data leaves its region.
use crate::{Backup, Part, Store};
use quorate_sdk::{Failure, Files, Host, NodeFactsExt, Results, Script};
use std::collections::BTreeSet;

/// A run's position among those that work in one store, and their number.
type Share = [usize; 2];

/// Returns the share of a store for a run of the stage. `homes` has the number of each run's own
/// store. All runs work in a store that is nobody's own, or if a node has left the job since.
fn share_in(store: usize, homes: &[usize], [index, count]: Share) -> Option<Share> {
    if homes.len() != count || !homes.contains(&store) {
        return Some([index, count]);
    }
    let among_first = |end: usize| homes.iter().take(end).filter(|home| **home == store).count();
    (homes.get(index) == Some(&store)).then(|| [among_first(index), among_first(count)])
}

impl<H: Host + Script + Files + Results> Store<'_, H> {
    /// Makes the store of each target that is up the value of a stage with `once`. So all runs of
    /// a later stage divide their work alike, even if the ring changes.
    ///
    /// # Errors
    /// The host refuses a call.
    pub fn assign_nodes(&self) -> Result<(), Failure> {
        if self.is_single() {
            return Ok(());
        }
        let (host, stores) = (self.node().host(), self.each());
        let (targets, mut nodes) = (BTreeSet::from_iter(host.targets()), host.topology()?.nodes);
        nodes.retain(|node| node.is_up() && targets.contains(&node.key));
        let homes = nodes.iter().map(|node| {
            stores.iter().position(|store| store.serves(&node.data_center)).unwrap_or(stores.len())
        });
        self.node().set_value(&Vec::from_iter(homes))
    }

    /// Returns the stores in which the run works. `stage` has called [`Self::assign_nodes`].
    pub(crate) fn shares(&self, stage: &str) -> Result<Vec<(Self, Share)>, Failure> {
        let (node, place) = (self.node(), self.place());
        let runs = if self.is_single() { Vec::new() } else { node.values::<Vec<usize>>(stage)? };
        let homes = runs.into_iter().find_map(|run| run.value).unwrap_or_default();
        let stores = self.each().into_iter().enumerate();
        Ok(stores.filter_map(|(at, store)| Some((store, share_in(at, &homes, place)?))).collect())
    }

    /// Returns the run's share of the [parts](Self::parts), each with its store, and the number of
    /// all parts. With several stores, `stage` must have called [`Self::assign_nodes`].
    ///
    /// # Errors
    /// Those of [`Self::parts`].
    pub fn share_of_parts(
        &self,
        backup: &Backup,
        stage: &str,
    ) -> Result<(Vec<(Self, Part)>, usize), Failure> {
        let (shares, mut own) = (self.shares(stage)?, Vec::new());
        for (store, piece) in self.pieces(backup)? {
            let share = shares.iter().find(|(other, _)| other.location() == store.location());
            if let Some(&(_, share)) = share {
                let parts = store.chosen_parts(&piece, None, share)?.into_iter();
                own.extend(parts.map(|part| (store.clone(), part)));
            }
        }
        match self.earlier_finish(backup) {
            Some(finish) => Ok((own, finish.nodes as usize)),
            None => Ok((own, self.parts(backup)?.len())),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_store_is_divided_whole() {
        let shares = |store, homes: &[usize]| [0, 1, 2].map(|at| share_in(store, homes, [at, 3]));
        assert_eq!(shares(0, &[0, 1, 0]), [Some([0, 2]), None, Some([1, 2])]);
        assert_eq!(shares(1, &[0, 1, 0]), [None, Some([0, 1]), None]);
        let by_all = [Some([0, 3]), Some([1, 3]), Some([2, 3])];
        assert_eq!([shares(2, &[0, 1, 0]), shares(1, &[0, 0, 0, 1])], [by_all; 2]);
    }
}
