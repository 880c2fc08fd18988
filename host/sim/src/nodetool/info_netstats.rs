//! `nodetool info`, `netstats` and `compactionstats`: a node's own state.
use std::fmt::Write as _;

use super::CallContext;
use crate::background_work::EMPTY_PLAN_ID;
use crate::ring::node_membership::RingState;
use crate::sim_spec::SimRelease;

/// Lays out rows as Cassandra's `TableBuilder` does: every row is padded to all columns.
fn padded_table(rows: &[Vec<&str>]) -> String {
    let columns = rows.iter().map(Vec::len).max().unwrap_or_default();
    let pad = |row: &[&str], column: usize| {
        let cells = rows.iter().filter_map(|other| other.get(column));
        let width = cells.map(|cell| cell.len()).max().unwrap_or_default();
        format!("{:width$}", row.get(column).unwrap_or(&""))
    };
    let mut out = String::new();
    for row in rows {
        let cells = Vec::from_iter((0..columns).map(|column| pad(row, column)));
        let _ = writeln!(out, "{}", cells.join(" "));
    }
    out
}

impl CallContext<'_> {
    pub(crate) fn has_joined(&self) -> bool {
        let state = self.state().ring.state;
        state.owns_tokens() || state == RingState::Outside
    }

    pub(crate) fn max_heap_bytes(&self) -> u64 {
        self.state().ring.config.as_ref().and_then(|it| it.max_heap_bytes).unwrap_or(4 << 30)
    }

    pub(super) fn info(&self) -> String {
        let member = self.member();
        let state = self.cluster.node(self.node);
        let version = self.version();
        let five = version >= SimRelease::V5_0_4;
        let mut out = String::new();
        let mut line = |name: &str, value: &str| {
            let _ = writeln!(out, "{name:<23}: {value}");
        };
        line("ID", &self.cluster.host_id(self.node));
        line("Gossip active", &self.cluster.gossips(self.node).to_string());
        if version < SimRelease::V4_0_17 {
            line("Thrift active", "false");
        }
        line("Native Transport active", if state.serves_clients() { "true" } else { "false" });
        line("Load", &member.load());
        if five {
            line("Uncompressed load", "146.42 KiB");
        }
        let generation = if self.cluster.gossips(self.node) { state.generation } else { 0 };
        line("Generation No", &generation.to_string());
        line("Uptime (seconds)", &state.uptime_s(self.now).to_string());
        line("Heap Memory (MB)", &format!("130.85 / {}.00", self.max_heap_bytes() >> 20));
        line("Off Heap Memory (MB)", "0.00");
        line("Data Center", &member.dc);
        line("Rack", &member.rack);
        line("Exceptions", "0");
        line(
            "Key Cache",
            "entries 70, size 5.67 KiB, capacity 4 MiB, 96 hits, 134 requests, 0.716 recent hit rate, 14400 save period in seconds",
        );
        line(
            "Row Cache",
            "entries 0, size 0 bytes, capacity 0 bytes, 0 hits, 0 requests, NaN recent hit rate, 0 save period in seconds",
        );
        line(
            "Counter Cache",
            "entries 0, size 0 bytes, capacity 0 bytes, 0 hits, 0 requests, NaN recent hit rate, 7200 save period in seconds",
        );
        if version < SimRelease::V4_0_17 {
            line(
                "Chunk Cache",
                "entries 24, size 1.5 MiB, capacity 29 MiB, 58 misses, 207 requests, 0.720 recent hit rate, 133.526 microseconds miss latency",
            );
        } else {
            line("Network Cache", "size 8 MiB, overflow size: 0 bytes, capacity 15 MiB");
        }
        line("Percent Repaired", "100.0%");
        match member.tokens.as_slice() {
            _ if !self.has_joined() => {
                line("Token", "(node is not joined to the cluster)");
            }
            tokens if self.tokens || tokens.len() == 1 => {
                tokens.iter().for_each(|token| line("Token", &token.to_string()))
            }
            tokens => line(
                "Token",
                &format!("(invoke with -T/--tokens to see all {} tokens)", tokens.len()),
            ),
        }
        if five {
            let mode = self.cluster.mode(self.node, version);
            line("Bootstrap state", self.cluster.bootstrap_state(self.node).name());
            line("Bootstrap failed", &(mode == "JOINING_FAILED").to_string());
            line("Decommissioning", &state.ring.is_decommissioning().to_string());
            line("Decommission failed", &(mode == "DECOMMISSION_FAILED").to_string());
        }
        out
    }

    pub(super) fn netstats(&self) -> String {
        let state = self.cluster.node(self.node);
        let mode = self.cluster.mode(self.node, self.version());
        let mut streams = self.streams();
        if state.ring.has_empty_plan {
            let is_idle = self.cluster.stream_sessions(self.now, self.node).is_empty();
            let plan = format!("Bootstrap {EMPTY_PLAN_ID}");
            streams = if is_idle { plan } else { format!("{plan}\n{streams}") };
        }
        let uptime = state.uptime_s(self.now);
        let mut out = format!(
            "Mode: {mode}\n{streams}\nRead Repair Statistics:\nAttempted: 0\nMismatch (Blocking): 0\nMismatch (Background): 0\nPool Name                    Active   Pending      Completed   Dropped\n"
        );
        for (pool, completed) in [
            ("Large messages", 1),
            ("Small messages", uptime * 40),
            ("Gossip messages", uptime * 3),
        ] {
            let _ = writeln!(out, "{pool:<25}{:>10}{:>10}{completed:>15}{:>10}", "n/a", 0, 0);
        }
        out
    }

    /// Returns the row of the one pending compaction that runs; `None` on an idle node.
    pub(crate) fn running_compaction(&self) -> Option<[&'static str; 8]> {
        let id = "5f0c1e40-c1a2-11f0-8d3b-7b1e6a4c9d20";
        let row = [id, "Compaction", "shop", "orders", "262144", "1048576", "bytes", "25.00%"];
        (self.state().pending_compactions > 0).then_some(row)
    }

    pub(super) fn compactionstats(&self) -> String {
        let pending = self.state().pending_compactions.to_string();
        let head = [
            "id",
            "compaction type",
            "keyspace",
            "table",
            "completed",
            "total",
            "unit",
            "progress",
        ];
        let running = self.running_compaction().map(|row| [head, row].map(Vec::from));
        let remaining = if self.compaction_throughput() == 0 { "n/a" } else { "0h00m00s" };
        if self.version() < SimRelease::V5_0_4 {
            let Some(running) = running else { return "pending tasks: 0\n\n".into() };
            return format!(
                "pending tasks: {pending}\n- shop.orders: {pending}\n\n{}\
                 Active compaction remaining time : {remaining:>10}\n",
                padded_table(&running)
            );
        }
        let throughput = match self.compaction_throughput() {
            0 => "throttling disabled (0)".to_owned(),
            mb => format!("{mb}.0"),
        };
        let mut rows =
            vec![vec!["concurrent compactors", "1"], vec!["pending tasks", pending.as_str()]];
        if running.is_some() {
            rows.push(vec!["shop", "orders", pending.as_str()]);
        }
        let rest = [
            ("compactions completed", "12"),
            ("data compacted", "116774"),
            ("compactions aborted", "0"),
            ("compactions reduced", "0"),
            ("sstables dropped from compaction", "0"),
            ("15 minute rate", "11.05/minute"),
            ("mean rate", "311.64/hour"),
            ("compaction throughput (MiB/s)", throughput.as_str()),
        ];
        rows.extend(rest.map(|(name, value)| vec![name, value]));
        if let Some(running) = running {
            rows.extend(running);
            rows.push(vec!["active compaction remaining time", remaining]);
        }
        padded_table(&rows)
    }
}
