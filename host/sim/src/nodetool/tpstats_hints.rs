//! `nodetool tpstats`, `listpendinghints`, and the streams of `netstats`.
use std::fmt::Write as _;

use super::CallContext;
use crate::background_work::STREAM_ID;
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
            let member = &self.world.members[*target];
            let status = if self.cluster.sees_up(self.node, *target) { "UP" } else { "DOWN" };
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

    /// A stream comes from the next node of the spec.
    pub(super) fn streams(&self) -> String {
        let Some(operation) = &self.cluster.node(self.node).background.streaming else {
            return "Not sending any streams.".to_owned();
        };
        let peer = self.address((self.node + 1) % self.world.members.len());
        let part = if self.version() < SimRelease::V4_0_17 { "" } else { " (25.00%)" };
        format!(
            "{operation} {STREAM_ID}\n    /{peer}\n        Receiving 12 files, 52428800 bytes total. Already received 3 files{part}, 13107200 bytes total{part}"
        )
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
