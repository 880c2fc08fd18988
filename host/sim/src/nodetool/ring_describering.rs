//! `nodetool ring` and `nodetool describering`.
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use quorate_oracle::HeldRange;

use super::CallContext;
use crate::oracle_placement::ring;
use crate::sim_spec::{SimRelease, SimReplication};
use crate::tool_reply::ToolReply;

impl CallContext<'_> {
    pub(super) fn ring(&self) -> ToolReply {
        if let Some(refusal) = self.unknown_keyspace() {
            return refusal;
        }
        let (owned, note) = match self.ownership() {
            Ok(owned) => (Some(owned), String::new()),
            Err(why) => (None, format!("Note: {why}\n")),
        };
        let up: BTreeMap<usize, bool> = self
            .cluster
            .listed(self.node)
            .into_iter()
            .map(|seen| (seen.node, self.shows_up(seen)))
            .collect();
        let mut by_dc: BTreeMap<&str, Vec<(i64, usize)>> = BTreeMap::new();
        for (token, node) in ring(&self.cluster.members) {
            if up.contains_key(&node) {
                by_dc.entry(&self.cluster.members[node].dc).or_default().push((token, node));
            }
        }
        // The widest endpoint counts with its port, printed or not.
        let width = up
            .keys()
            .map(|node| format!("{}:7000", self.cluster.members[*node].address).len())
            .max()
            .unwrap_or_default();
        let mut out = String::from("\n");
        for (dc, tokens) in by_dc {
            let _ = writeln!(out, "Datacenter: {dc}\n==========");
            let line = |out: &mut String, cells: [&str; 7]| {
                let [address, rack, status, state, load, owns, token] = cells;
                let _ = writeln!(
                    out,
                    "{address:width$}  {rack:<12}{status:<7}{state:<8}{load:<16}{owns:<20}{token:<44}"
                );
            };
            line(&mut out, ["Address", "Rack", "Status", "State", "Load", "Owns", "Token"]);
            match &tokens[..] {
                [.., _, (last, _)] => line(&mut out, ["", "", "", "", "", "", &last.to_string()]),
                // Of one token alone it isn't repeated: the line is empty.
                _ => out.push('\n'),
            }
            for (token, node) in tokens {
                let member = &self.cluster.members[node];
                let state = self.cluster.ring_state(node);
                let owns = owned
                    .as_ref()
                    .filter(|_| state.owns_tokens())
                    .map_or_else(|| "?".to_owned(), |owned| format!("{:.2}%", owned[node] * 100.0));
                let status = if up[&node] { "Up" } else { "Down" };
                let (address, load, token) = (self.address(node), member.load(), token.to_string());
                let cells = [&*address, &member.rack, status, state.column(), &load, &owns, &token];
                line(&mut out, cells);
            }
            out.push('\n');
        }
        if self.has_vnodes() {
            out.push_str("  Warning: \"nodetool ring\" is used to output all the tokens of a node.\n  To view status related info of a node use \"nodetool status\" instead.\n\n");
        }
        let _ = write!(out, "\n  {note}");
        ToolReply::out(out)
    }

    pub(super) fn describering(&self) -> ToolReply {
        let world = self.world;
        let Some(name) = self.keyspace else {
            return ToolReply::new(
                1,
                "nodetool: Required parameters are missing: keyspace\nSee 'nodetool help' or 'nodetool help <command>'.\n",
                "",
            );
        };
        let schema = world.schema_version(self.node, self.cluster.node(self.node).schema_disagrees);
        let mut out = format!("Schema Version:{schema}\nTokenRange: \n");
        let Some(ranges) = self.described_ranges(name) else {
            return ToolReply::new(2, out, no_such_keyspace(name, self.version()));
        };
        out.extend(ranges.iter().flat_map(|range| ["\t", range, "\n"]));
        ToolReply::out(out)
    }

    /// Describes each range of a keyspace; `None` if there is no such keyspace.
    pub(crate) fn described_ranges(&self, name: &str) -> Option<Vec<String>> {
        let placed = self.world.schema().keyspace(name)?;
        let (keyspace, ranges) = &*placed;
        let local;
        let ranges = if keyspace.replication == SimReplication::Local {
            local = self.own_ranges();
            &local
        } else {
            ranges
        };
        Some(self.shuffled(ranges.iter().map(|range| self.describe_range(range)).collect()))
    }

    /// With `LocalStrategy` a node shows every range as its own.
    fn own_ranges(&self) -> Vec<HeldRange> {
        let mut ring = ring(&self.cluster.members);
        ring.retain(|(_, node)| self.cluster.ring_state(*node).owns_tokens());
        let before = ring.iter().cycle().skip(ring.len().saturating_sub(1));
        ring.iter()
            .zip(before)
            .map(|((end, _), (start, _))| HeldRange {
                start: *start,
                end: *end,
                replicas: vec![self.node],
                transient: BTreeSet::new(),
                pending: BTreeSet::new(),
            })
            .collect()
    }

    fn describe_range(&self, range: &HeldRange) -> String {
        let members = &self.cluster.members;
        let endpoints: Vec<String> =
            range.replicas.iter().map(|node| self.address(*node)).collect();
        let endpoints = endpoints.join(", ");
        let rpc =
            if self.with_ports { endpoints.replace(":7000", ":9042") } else { endpoints.clone() };
        let detail = |node: &usize| {
            format!(
                "EndpointDetails(host:{}, datacenter:{}, rack:{})",
                self.address(*node),
                members[*node].dc,
                members[*node].rack
            )
        };
        let details: Vec<String> = range.replicas.iter().map(detail).collect();
        format!(
            "TokenRange(start_token:{}, end_token:{}, endpoints:[{endpoints}], rpc_endpoints:[{rpc}], endpoint_details:[{}])",
            range.start,
            range.end,
            details.join(", ")
        )
    }
}

fn no_such_keyspace(name: &str, version: SimRelease) -> String {
    let (outer, inner) = match version {
        SimRelease::V3_11_17 => (1940, 1920),
        SimRelease::V4_0_17 => (2272, 2248),
        SimRelease::V4_1_9 => (2430, 2406),
        SimRelease::V5_0_4 => (2578, 2554),
        SimRelease::V6_0_ALPHA2 => (1967, 1943),
    };
    format!(
        "error: No such keyspace: {name}\n-- StackTrace --\njava.io.IOException: No such keyspace: {name}\n\tat org.apache.cassandra.service.StorageService.describeRingJMX(StorageService.java:{outer})\n\tat org.apache.cassandra.service.StorageService.describeRingJMX(StorageService.java:{inner})\n\tat java.base/java.lang.Thread.run(Thread.java:840)\n\n"
    )
}
