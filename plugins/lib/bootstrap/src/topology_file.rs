//! Checks the files from which `PropertyFileSnitch` takes the places of the other nodes.
//!
//! Each node has its own file. One that lacks a line puts that node into the default rack, and so
//! disagrees with the others about the replicas.
use crate::{
    config_files::{PROPERTY_FILE_SNITCH, TOPOLOGY_FILE, snitch},
    donor::read_text,
    host_lookup::join_order,
    preflight::Preflight,
    scripts::{BootstrapHost, probe_peer},
};
use quorate_confedit::properties;
use quorate_lifecycle::Paths;
use quorate_membership::{endpoint::Endpoint, nodes::is_member, text::addresses};
use quorate_sdk::{Args, Failure, NodeFacts, NodeFactsExt, PeerFiles};
use std::collections::BTreeSet;

/// Each member takes two of the run's 10,000 calls.
const MAX_MEMBERS: usize = 4000;

/// Returns the line `ADDRESS=DC:RACK` of each node with an IPv4 address.
fn wanted_lines<'a>(nodes: impl IntoIterator<Item = &'a NodeFacts>) -> Vec<String> {
    let line = |node: &NodeFacts| {
        let address = Endpoint::parse(&node.address).ip().filter(|ip| ip.is_ipv4())?;
        Some(format!("{address}={}:{}", node.data_center, node.rack))
    };
    nodes.into_iter().filter_map(line).collect()
}

impl<H: BootstrapHost> Preflight<'_, H> {
    /// Returns the first of the `lines` that a node's file lacks. With the path of a `yaml`, a node
    /// with another snitch lacks none.
    fn missing_line(
        &self,
        key: &str,
        [conf_dir, yaml]: [&str; 2],
        lines: &[String],
    ) -> Result<Option<String>, Failure> {
        let mut words = vec!["topology", conf_dir, yaml];
        words.extend(lines.iter().map(String::as_str));
        Ok(probe_peer(self.node, key, &words)?.last_value("missing").map(Into::into))
    }

    /// Checks that a file which the host keeps has the members and the other new hosts.
    pub(crate) fn check_own_topology_file(&mut self) {
        if snitch(&self.planned.yaml) != PROPERTY_FILE_SNITCH {
            return;
        }
        let (node, path) = (self.node, self.planned.conf_file(TOPOLOGY_FILE));
        let missing = node.host().topology().map_err(Failure::from).and_then(|topology| {
            let (own, all) = (&node.facts().key, &topology.nodes);
            let others = all.iter().filter(|other| is_member(other));
            let others = others.chain(join_order(all, &node.context().new_hosts));
            let lines = wanted_lines(others.filter(|other| other.key != *own));
            self.missing_line(own, [&self.planned.paths.conf_dir, ""], &lines)
        });
        match missing {
            Ok(None) => {}
            Ok(Some(line)) => {
                self.add_optional(
                    "config",
                    &format!("{PROPERTY_FILE_SNITCH} needs {line} in {path}"),
                );
            }
            Err(failure) => node.warn(&format!("cannot check {path}: {failure}")),
        }
    }
}

impl<H: BootstrapHost + PeerFiles> Preflight<'_, H> {
    /// Returns `true` if the donor has the snitch, or a file that shows that it had it. In the
    /// middle of a change of the snitch, other members still have it.
    fn may_use_topology_file(&self) -> Result<bool, Failure> {
        let (facts, installation) = (&self.donor.facts, &self.donor.installation);
        if snitch(&installation.yaml) == PROPERTY_FILE_SNITCH {
            return Ok(true);
        }
        if !self.donor.listing.values("file").any(|line| line.ends_with(TOPOLOGY_FILE)) {
            return Ok(false);
        }
        let text = read_text(self.node, facts, &installation.conf_file(TOPOLOGY_FILE))?;
        let place = properties::get(&text, &Endpoint::parse(&facts.address).host);
        Ok(place.is_ok_and(|place| place.is_some()))
    }

    /// Checks that each member's file has the new hosts. In the stage `check`, the first host asks
    /// for all, so that each member is asked once.
    pub(crate) fn check_topology_files(&mut self, args: &Args, nodes: &[NodeFacts]) {
        let (node, context) = (self.node, self.node.context());
        let hosts = match context.stage.as_str() {
            "check" => join_order(nodes, &context.new_hosts),
            _ => vec![node.facts()],
        };
        let is_first = hosts.first().is_some_and(|first| first.key == node.facts().key);
        let lines = wanted_lines(hosts);
        // A file that cannot be read is no proof that the snitch is unused.
        if !is_first || lines.is_empty() || !self.may_use_topology_file().unwrap_or(true) {
            return;
        }
        let (mut lacking, mut missing, mut unread) = (Vec::new(), BTreeSet::new(), Vec::new());
        for (number, member) in nodes.iter().filter(|other| is_member(other)).enumerate() {
            let answer = (member.is_up() && number < MAX_MEMBERS).then(|| {
                let paths = Paths::find_on_peer(node, &member.key, args)?;
                self.missing_line(&member.key, [&paths.conf_dir, &paths.yaml], &lines)
            });
            match answer {
                Some(Ok(None)) => {}
                Some(Ok(Some(line))) => {
                    lacking.push(member);
                    missing.insert(line);
                }
                Some(Err(_)) | None => unread.push(member),
            }
        }
        if !unread.is_empty() {
            node.warn(&format!(
                "cannot read {TOPOLOGY_FILE} on {}: make sure that it lists each new host",
                addresses(&unread)
            ));
        }
        if !lacking.is_empty() {
            let problem = format!(
                "{PROPERTY_FILE_SNITCH} needs each new host in {TOPOLOGY_FILE} on every node, but \
                 lacks {} on {}",
                Vec::from_iter(missing.into_iter().take(3)).join(" or "),
                addresses(&lacking)
            );
            self.add_optional("config", &problem);
        }
    }
}
