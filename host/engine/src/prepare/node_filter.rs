//! Narrows the chosen nodes by `--dc`, `--rack` and `--except`.
use crate::{
    EngineError,
    hosts::{
        destination::parse_destination,
        host_map::{HostMap, NodeIdentifiers},
    },
};
use quorate_ports::LoginTransport;
use quorate_ring::{Node, NodeId, Topology};
use quorate_spec::Targets;
use std::collections::BTreeSet;

/// The most names that a hint lists.
const MAX_LISTED: usize = 12;

/// The conditions that a node must all meet. An empty list is no condition.
pub(crate) struct NodeFilter {
    data_centers: Vec<String>,
    racks: Vec<String>,
    excepted: Vec<NodeIdentifiers>,
}

impl NodeFilter {
    /// Reads the filter of a spec, and resolves the host names in `--except`.
    pub(crate) async fn resolve(
        targets: &Targets,
        logins: &dyn LoginTransport,
        map: &HostMap,
    ) -> Result<Self, EngineError> {
        let mut excepted = Vec::new();
        for name in &targets.except {
            let name = parse_destination(name)
                .map_err(|what| EngineError::usage(format!("--except: {what}")))?;
            excepted.push(map.identify(logins, &name).await?);
        }
        let (data_centers, racks) = (targets.data_centers.clone(), targets.racks.clone());
        Ok(Self { data_centers, racks, excepted })
    }

    /// Checks that each name exists in some cluster, so that no mistyped one goes unnoticed.
    pub(crate) fn check_names(&self, rings: &[&Topology]) -> Result<(), EngineError> {
        let centers = BTreeSet::from_iter(members(rings).map(|node| node.data_center.as_str()));
        if let Some(name) = self.data_centers.iter().find(|name| !centers.contains(name.as_str())) {
            return Err(EngineError::not_started(format!("there is no data center {name}"))
                .hint(listing("data centers", centers)));
        }
        let chosen = members(rings).filter(|node| self.allows_data_center(node));
        let racks = BTreeSet::from_iter(chosen.map(|node| node.rack.as_str()));
        if let Some(name) = self.racks.iter().find(|name| !racks.contains(name.as_str())) {
            let place = match &self.data_centers[..] {
                [] => String::new(),
                names => format!(" in {}", names.join(" or ")),
            };
            return Err(EngineError::not_started(format!("there is no rack {name}{place}"))
                .hint(listing(&format!("racks{place}"), racks)));
        }
        for name in &self.excepted {
            let what = if rings.iter().all(|ring| name.find_node(ring).is_none()) {
                format!("--except: there is no node {name}")
            } else if rings.iter().any(|ring| name.is_ambiguous(ring)) {
                format!("--except: {name} resolves to several nodes")
            } else {
                continue;
            };
            return Err(EngineError::not_started(what).hint(known_nodes(rings)));
        }
        Ok(())
    }

    /// Returns `true` if there is no condition.
    pub(crate) fn is_empty(&self) -> bool {
        self.data_centers.is_empty() && self.racks.is_empty() && self.excepted.is_empty()
    }

    fn allows_data_center(&self, node: &Node) -> bool {
        allows(&self.data_centers, node.data_center.as_str())
    }

    /// Removes the nodes that do not meet the conditions.
    pub(crate) fn apply(&self, topology: &Topology, nodes: &mut BTreeSet<NodeId>) {
        nodes.retain(|id| {
            let node = topology.node(*id);
            self.allows_data_center(node) && allows(&self.racks, node.rack.as_str())
        });
        for id in self.excepted.iter().filter_map(|name| name.find_node(topology)) {
            nodes.remove(&id);
        }
    }

    /// Returns a warning for each rack that has targets in several data centers, unless the
    /// operator has named those.
    pub(crate) fn warnings(&self, topology: &Topology, targets: &BTreeSet<NodeId>) -> Vec<String> {
        let warning = |rack: &String| {
            let nodes = targets.iter().map(|id| topology.node(*id));
            let nodes = nodes.filter(|node| node.rack.as_str() == rack);
            let centers = BTreeSet::from_iter(nodes.map(|node| node.data_center.as_str()));
            (centers.len() > 1 && self.data_centers.is_empty()).then(|| {
                let centers = Vec::from_iter(centers).join(" and ");
                format!("rack {rack} has nodes in {centers}; add --dc to choose one data center")
            })
        };
        self.racks.iter().filter_map(warning).collect()
    }
}

fn allows(names: &[String], name: &str) -> bool {
    names.is_empty() || names.iter().any(|allowed| allowed == name)
}

fn members<'a>(rings: &'a [&'a Topology]) -> impl Iterator<Item = &'a Node> {
    rings.iter().flat_map(|ring| &ring.nodes)
}

fn listing(title: &str, names: impl IntoIterator<Item = impl Into<String>>) -> String {
    let names: Vec<String> = names.into_iter().map(Into::into).collect();
    match names.len() {
        0 => format!("{title}: none"),
        1..=MAX_LISTED => format!("{title}: {}", names.join(", ")),
        count => {
            let first = names[..MAX_LISTED].join(", ");
            format!("{title}: {first}, …; `quorate topology` shows all {count}")
        }
    }
}

/// Returns a hint that lists the nodes, with their data centers and racks.
pub(crate) fn known_nodes(rings: &[&Topology]) -> String {
    let describe = |node: &Node| format!("{} ({} {})", node.address, node.data_center, node.rack);
    listing("nodes", members(rings).map(describe))
}

/// Returns the error for flags that leave no node.
pub(crate) fn empty_selection_error(rings: &[&Topology]) -> EngineError {
    EngineError::not_started("no node matches the selection")
        .hint("a node must match each of --node, --dc and --rack, and must not be in --except")
        .hint(known_nodes(rings))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hint_stays_short_in_a_large_cluster() {
        let hint = listing("nodes", (1..=3_000).map(|number| format!("n{number}")));
        assert!(hint.ends_with("n12, …; `quorate topology` shows all 3000"), "{hint}");
        assert_eq!(listing("racks", ["a", "b"]), "racks: a, b");
    }
}
