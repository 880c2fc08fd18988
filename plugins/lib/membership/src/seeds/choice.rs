//! Computes a seed list from the present one. Equal lists give equal results on all nodes, and a
//! second pass changes nothing.
use crate::{
    endpoint::Endpoint,
    nodes::{contains, is_member, is_normal},
};
use quorate_sdk::NodeFacts;
use std::collections::BTreeSet;

/// More seeds in a data center only slow gossip down.
const MAX_ADDED_PER_DC: usize = 3;

/// The way in which a seed list changes.
#[derive(Clone, Copy, Debug)]
pub enum Rule<'a> {
    /// Drops these nodes. A data center that loses its last live seed gets another.
    Without(&'a [&'a NodeFacts]),
    /// Keeps the seeds that are members, and adds one per rack, up to three in a data center.
    Spread {
        /// The exact number of seeds in each data center that has so many nodes.
        per_dc: Option<usize>,
    },
    /// Adds these nodes, even if they are down.
    With(&'a [&'a NodeFacts]),
    /// Sets the list to these nodes.
    Exactly(&'a [&'a NodeFacts]),
}

/// An entry of a seed list.
#[derive(Clone)]
pub(super) struct Seed<'a> {
    /// The entry as the file spells it.
    pub(super) text: String,
    /// The nodes at the entry's addresses. A host name may have several.
    pub(super) nodes: Vec<&'a NodeFacts>,
}

impl Seed<'_> {
    pub(super) fn is_unknown_name(&self) -> bool {
        self.nodes.is_empty() && Endpoint::parse(&self.text).ip().is_none()
    }
}

/// A seed list that is being changed.
pub(super) struct SeedList<'a> {
    pub(super) seeds: Vec<Seed<'a>>,
    /// The nodes that may become seeds.
    candidates: Vec<&'a NodeFacts>,
    /// The port of new entries: the one that all present entries have.
    port: Option<u16>,
}

impl<'a> SeedList<'a> {
    pub(super) fn new(seeds: Vec<Seed<'a>>, nodes: &'a [NodeFacts]) -> Self {
        let ports = seeds.iter().map(|seed| Endpoint::parse(&seed.text).port);
        let port = ports.reduce(|first, next| first.filter(|_| first == next)).flatten();
        Self { seeds, candidates: nodes.iter().filter(|node| is_normal(node)).collect(), port }
    }

    pub(super) fn texts(&self) -> Vec<String> {
        self.seeds.iter().map(|seed| seed.text.clone()).collect()
    }

    pub(super) fn apply(&mut self, rule: &Rule<'a>) {
        match *rule {
            Rule::Without(dropped) => self.drop_nodes(dropped),
            Rule::Spread { per_dc } => self.spread(per_dc),
            Rule::With(added) => {
                for node in added {
                    if !self.nodes().any(|seed| seed.key == node.key) {
                        self.seeds.push(self.entry(node));
                    }
                }
            }
            Rule::Exactly(wanted) => {
                let entry = |node: &&'a NodeFacts| {
                    let present = self.seeds.iter().find(|seed| seed.nodes == [*node]);
                    present.cloned().unwrap_or_else(|| self.entry(node))
                };
                self.seeds = wanted.iter().map(entry).collect();
            }
        }
    }

    fn drop_nodes(&mut self, dropped: &[&NodeFacts]) {
        // An entry that matches no node may be a dropped one: its DNS name may be gone already.
        let lost: Vec<_> = match self.seeds.iter().any(|seed| seed.nodes.is_empty()) {
            true => dropped.to_vec(),
            false => self.nodes().filter(|node| contains(dropped, node)).collect(),
        };
        self.candidates.retain(|node| !contains(dropped, node));
        self.seeds.retain_mut(|seed| {
            let is_unknown = seed.nodes.is_empty();
            seed.nodes.retain(|node| !contains(dropped, node));
            is_unknown || !seed.nodes.is_empty()
        });
        for node in &lost {
            self.ensure_live_seed(Some(&node.data_center));
        }
        self.ensure_live_seed(None);
    }

    fn spread(&mut self, per_dc: Option<usize>) {
        // DNS may fail for a moment, so a name is never dropped for being unknown.
        self.seeds.retain(|it| it.is_unknown_name() || it.nodes.iter().any(|node| is_member(node)));
        let centers: BTreeSet<_> = self.candidates.iter().map(|node| &node.data_center).collect();
        for center in centers {
            self.ensure_live_seed(Some(center));
            while per_dc.is_some_and(|max| self.in_center(center).count() > max) {
                let worst = self.in_center(center).max_by_key(|node| self.rank(node));
                self.seeds.retain(|seed| worst.is_none_or(|node| !contains(&seed.nodes, node)));
            }
            while self.in_center(center).count() < per_dc.unwrap_or(MAX_ADDED_PER_DC)
                && let Some(node) = self.best_candidate(Some(center))
                && (per_dc.is_some() || self.seeds_in_rack(node) == 0)
            {
                self.seeds.push(self.entry(node));
            }
        }
    }

    /// Adds a seed unless the data center, or with `None` the cluster, has one that is `UN`.
    fn ensure_live_seed(&mut self, center: Option<&str>) {
        if !self.nodes().any(|node| is_normal(node) && is_in(node, center))
            && let Some(node) = self.best_candidate(center)
        {
            self.seeds.push(self.entry(node));
        }
    }

    fn best_candidate(&self, center: Option<&str>) -> Option<&'a NodeFacts> {
        let present: Vec<_> = self.nodes().collect();
        let local = self.candidates.iter().copied().filter(|node| is_in(node, center));
        local.filter(|node| !contains(&present, node)).min_by_key(|node| self.rank(node))
    }

    /// Returns a key that is lowest for the best seed: up, and in a rack with few seeds.
    fn rank(&self, node: &'a NodeFacts) -> (bool, usize, usize, &'a str) {
        (!is_normal(node), self.seeds_in_rack(node), node.address.len(), &node.address)
    }

    fn seeds_in_rack(&self, node: &NodeFacts) -> usize {
        self.in_center(&node.data_center).filter(|seed| seed.rack == node.rack).count()
    }

    fn in_center(&self, center: &str) -> impl Iterator<Item = &'a NodeFacts> {
        self.nodes().filter(move |node| node.data_center == center)
    }

    pub(super) fn nodes(&self) -> impl Iterator<Item = &'a NodeFacts> {
        self.seeds.iter().flat_map(|seed| seed.nodes.iter().copied())
    }

    fn entry(&self, node: &'a NodeFacts) -> Seed<'a> {
        let endpoint = Endpoint { port: self.port, ..Endpoint::parse(&node.address) };
        Seed { text: endpoint.to_string(), nodes: vec![node] }
    }
}

fn is_in(node: &NodeFacts, center: Option<&str>) -> bool {
    center.is_none_or(|center| node.data_center == center)
}
