//! `nodetool status`.
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use super::CallContext;
use crate::cluster_state::PeerView;
use crate::sim_spec::SimRelease;
use crate::tool_reply::ToolReply;

impl CallContext<'_> {
    /// What `status` and `ring` say of a keyspace that isn't there.
    pub(super) fn unknown_keyspace(&self) -> Option<ToolReply> {
        let name = self.keyspace?;
        let known = self.world.schema().keyspace(name).is_some();
        let text = format!("\nError: The keyspace {name}, does not exist\n");
        (!known).then(|| ToolReply::new(1, text, ""))
    }

    pub(super) fn status(&self) -> ToolReply {
        if let Some(refusal) = self.unknown_keyspace() {
            return refusal;
        }
        let (owned, note) = match self.ownership() {
            Ok(owned) => (Some(owned), String::new()),
            Err(why) => (None, format!("Note: {why}\n")),
        };
        let single = self.prints_single_tokens();
        let owns = if owned.is_some() { "Owns (effective)" } else { "Owns" };
        let header: Vec<String> = if single {
            ["--", "Address", "Load", owns, "Host ID", "Token", "Rack"].map(str::to_owned).to_vec()
        } else {
            ["--", "Address", "Load", "Tokens", owns, "Host ID", "Rack"].map(str::to_owned).to_vec()
        };
        let mut by_dc: BTreeMap<&str, Vec<Vec<String>>> = BTreeMap::new();
        for seen in self.shuffled(self.cluster.listed(self.node)) {
            let row = self.status_row(seen, owned.as_deref(), single);
            by_dc.entry(&self.cluster.members[seen.node].dc).or_default().push(row);
        }
        // One set of widths for all data centers.
        let mut widths: Vec<usize> = header.iter().map(String::len).collect();
        for row in by_dc.values().flatten() {
            for (width, cell) in widths.iter_mut().zip(row) {
                *width = (*width).max(cell.chars().count());
            }
        }
        let mut out = String::new();
        for (dc, rows) in by_dc {
            let title = format!("Datacenter: {dc}");
            let _ = writeln!(
                out,
                "{title}\n{}\nStatus=Up/Down\n|/ State=Normal/Leaving/Joining/Moving",
                "=".repeat(title.len())
            );
            for row in std::iter::once(&header).chain(&rows) {
                let cells: Vec<String> =
                    row.iter().zip(&widths).map(|(cell, width)| format!("{cell:width$}")).collect();
                let _ = writeln!(out, "{}", cells.join("  "));
            }
            out.push('\n');
        }
        out.push_str(&note);
        ToolReply::out(out)
    }

    /// Returns `true` if the rows have a token instead of a count. Before 6.0, nodetool compares
    /// the number of tokens with that of the data centers, and not with that of the nodes.
    fn prints_single_tokens(&self) -> bool {
        let mut data_centers = BTreeSet::new();
        let is_first_of_dc =
            |seen: PeerView| data_centers.insert(&self.cluster.members[seen.node].dc);
        !self.has_vnodes()
            && (self.version() >= SimRelease::V6_0_ALPHA2
                || self.cluster.listed(self.node).into_iter().all(is_first_of_dc))
    }

    /// Returns `true` if this node reports a peer as up, rightly or not.
    pub(crate) fn shows_up(&self, seen: PeerView) -> bool {
        self.state().misreported.get(&seen.node).copied().unwrap_or(seen.up)
    }

    fn status_row(&self, seen: PeerView, owned: Option<&[f64]>, single: bool) -> Vec<String> {
        let member = &self.cluster.members[seen.node];
        let ring = self.cluster.ring_state(seen.node);
        let status = if self.shows_up(seen) { "U" } else { "D" };
        let state = format!("{status}{}", &ring.column()[..1]);
        let owns = owned
            .filter(|_| ring.owns_tokens())
            .map_or_else(|| "?".to_owned(), |owned| format!("{:.1}%", owned[seen.node] * 100.0));
        let (address, load) = (self.address(seen.node), member.load());
        let (host_id, rack) = (self.cluster.host_id(seen.node), member.rack.clone());
        if single {
            let token = member.tokens.first().map(i64::to_string).unwrap_or_default();
            vec![state, address, load, owns, host_id, token, rack]
        } else {
            vec![state, address, load, member.tokens.len().to_string(), owns, host_id, rack]
        }
    }
}
