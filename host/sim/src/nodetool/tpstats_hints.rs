//! `nodetool tpstats`, `listpendinghints`, and the streams of `netstats`.
use std::fmt::Write as _;

use super::CallContext;
use crate::background_work::{SESSION_FILES, STREAM_ID};
use crate::cluster_state::PeerView;
use crate::ring::node_membership::StreamSession;
use crate::sim_spec::SimRelease;

/// When every hint was written.
const WRITTEN: &str = "2026-12-25 03:50:20,588";

impl CallContext<'_> {
    pub(super) fn tpstats(&self) -> String {
        let header = ["Pool Name", "Active", "Pending", "Completed", "Blocked", "All time blocked"];
        let mut rows = vec![header.map(str::to_owned)];
        for pool in self.cluster.pools(self.node).iter().map(String::as_str) {
            let active = self.cluster.node(self.node).active_tasks(pool).to_string();
            rows.push([pool, active.as_str(), "0", "54", "0", "0"].map(str::to_owned));
        }
        let dropped = match self.version() {
            SimRelease::V3_11_17 => {
                "Message type           Dropped\nREAD                         0\n"
            }
            _ => concat!(
                "Latencies waiting in queue (micros) per dropped message types\n",
                "Message type                      Dropped     50%      95%      99%      Max     \n",
                "READ_RSP                          0           0.0      0.0      0.0      0.0     \n",
            ),
        };
        format!("{}\n{dropped}", table(&rows))
    }

    pub(super) fn listpendinghints(&self) -> String {
        let hints = &self.cluster.node(self.node).background.hints;
        if hints.is_empty() {
            return "This node does not have any pending hints\n".to_owned();
        }
        let header =
            ["Host ID", "Address", "Rack", "DC", "Status", "Total files", "Newest", "Oldest"];
        let mut rows = vec![header.map(str::to_owned)];
        for (target, files) in hints {
            let member = &self.cluster.members[*target];
            let seen = PeerView { node: *target, up: self.cluster.sees_up(self.node, *target) };
            let status = if self.shows_up(seen) { "UP" } else { "DOWN" };
            rows.push([
                self.cluster.host_id(*target),
                format!("{}:7000", member.address),
                member.rack.clone(),
                member.dc.clone(),
                status.to_owned(),
                files.to_string(),
                WRITTEN.to_owned(),
                WRITTEN.to_owned(),
            ]);
        }
        table(&rows)
    }

    pub(super) fn streams(&self) -> String {
        let sessions = self.cluster.stream_sessions(self.now, self.node);
        if sessions.is_empty() {
            return "Not sending any streams.".to_owned();
        }
        let mut lines = Vec::new();
        for plan in sessions.chunk_by(|a, b| a.operation == b.operation) {
            lines.push(format!("{} {STREAM_ID}", plan[0].operation));
            for with_peer in plan.chunk_by(|a, b| a.peer == b.peer) {
                lines.push(format!("    /{}", self.address(with_peer[0].peer)));
                lines.extend(with_peer.iter().rev().map(|session| self.session_line(session)));
            }
        }
        lines.join("\n")
    }

    fn session_line(&self, session: &StreamSession<'_>) -> String {
        let done = |total: u64, unit: &str| {
            let count = (total as f64 * session.progress) as u64;
            match self.version() {
                SimRelease::V3_11_17 => format!("{count} {unit}"),
                _ => format!("{count} {unit} ({:.2}%)", count as f64 * 100.0 / total as f64),
            }
        };
        let (verb, past) =
            if session.receives { ("Receiving", "received") } else { ("Sending", "sent") };
        let total = format!("{SESSION_FILES} files, {} bytes total", session.bytes);
        let (files, bytes) = (done(SESSION_FILES, "files"), done(session.bytes, "bytes total"));
        format!("        {verb} {total}. Already {past} {files}, {bytes}")
    }
}

pub(super) fn table<const N: usize>(rows: &[[String; N]]) -> String {
    let widths: [usize; N] =
        std::array::from_fn(|at| rows.iter().map(|row| row[at].len()).max().unwrap_or_default());
    let mut out = String::new();
    for row in rows {
        let cells: Vec<String> =
            row.iter().zip(widths).map(|(cell, width)| format!("{cell:width$}")).collect();
        let _ = writeln!(out, "{}", cells.join(" "));
    }
    out
}
