//! `nodetool netstats`.
//!
//! ```text
//! Mode: NORMAL
//! Bootstrap 5ad3c2f0-…
//!     /10.0.0.4:7000
//!         Receiving 12 files, 52428800 bytes total. …
//! Read Repair Statistics:
//! …
//! Pool Name                    Active   Pending      Completed   Dropped
//! …
//! Gossip messages                 n/a         0            360         0
//! ```
use super::{ParseError, address, line_reader::LineReader};
use crate::Address;
use alloc::{string::String, vec::Vec};

/// A node's operation mode and streams.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NetStats {
    /// `STARTING`, `NORMAL`, `JOINING`, `LEAVING`, `DECOMMISSIONED`, `MOVING`, `DRAINING`,
    /// `DRAINED`, …
    pub mode: String,
    /// The streams that run.
    pub streams: Vec<StreamPlan>,
}

impl NetStats {
    /// Combines a node's mode with the plans that it lists.
    pub fn new(mode: &str, mut streams: Vec<StreamPlan>) -> Self {
        // A plan that had nothing to stream never ends, and is listed until the node restarts.
        streams.retain(|plan| mode != "NORMAL" || !plan.sessions.is_empty());
        Self { mode: mode.into(), streams }
    }

    /// The streams that change who owns what: while one runs the node isn't done.
    pub fn topology_streams(&self) -> impl Iterator<Item = &StreamPlan> {
        self.streams.iter().filter(|stream| stream.operation.is_topology())
    }
}

/// A stream plan that runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StreamPlan {
    /// What it is for.
    pub operation: StreamOperation,
    /// The plan's UUID.
    pub plan: String,
    /// The sessions, one for each connection to a peer.
    pub sessions: Vec<StreamSession>,
}

/// The part of a [`StreamPlan`] that concerns one peer.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StreamSession {
    /// The peer; `None` if its address is valid on one machine only.
    pub peer: Option<Address>,
    /// The bytes that the node receives.
    pub received: StreamBytes,
    /// The bytes that the node sends.
    pub sent: StreamBytes,
}

/// The progress of a [`StreamSession`] in one direction.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct StreamBytes {
    /// Bytes transferred.
    pub done: u64,
    /// Bytes in all.
    pub total: u64,
}

impl StreamPlan {
    /// Reads a session's first line or its summary. Returns `None` for any other line.
    fn add_line(&mut self, line: &str) -> Option<()> {
        let word = line.split_whitespace().next()?;
        if !line.starts_with("     ") {
            let peer = word.rsplit('/').next().and_then(|peer| address::address(peer).ok());
            self.sessions.push(StreamSession { peer, ..StreamSession::default() });
            return Some(());
        }
        let session = self.sessions.last_mut()?;
        let bytes = match word {
            "Receiving" => &mut session.received,
            "Sending" => &mut session.sent,
            _ => return None,
        };
        let mut numbers =
            line.split(" bytes total").map(|part| part.rsplit(' ').next()?.parse().ok());
        let (total, done): (u64, u64) = (numbers.next()??, numbers.next()??);
        *bytes = StreamBytes { done, total };
        Some(())
    }
}

/// What a stream is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StreamOperation {
    /// A node joins.
    Bootstrap,
    /// A node fetches its data anew.
    Rebuild,
    /// A node gives its data away: decommission.
    Unbootstrap,
    /// A token moves.
    Relocation,
    /// Replicas are restored after a node was removed.
    RestoreReplicaCount,
    /// `sstableloader` sends data.
    BulkLoad,
    /// Repair.
    Repair,
    /// Cassandra's own `Other`.
    Other,
}

impl StreamOperation {
    /// Whether it changes who owns what.
    pub fn is_topology(self) -> bool {
        matches!(
            self,
            Self::Bootstrap
                | Self::Rebuild
                | Self::Unbootstrap
                | Self::Relocation
                | Self::RestoreReplicaCount
        )
    }

    const ALL: [Self; 8] = [
        Self::Bootstrap,
        Self::Rebuild,
        Self::Unbootstrap,
        Self::Relocation,
        Self::RestoreReplicaCount,
        Self::BulkLoad,
        Self::Repair,
        Self::Other,
    ];

    /// The description that Cassandra's `StreamOperation` prints.
    pub fn description(self) -> &'static str {
        match self {
            Self::Bootstrap => "Bootstrap",
            Self::Rebuild => "Rebuild",
            Self::Unbootstrap => "Unbootstrap",
            Self::Relocation => "Relocation",
            Self::RestoreReplicaCount => "Restore replica count",
            Self::BulkLoad => "Bulk Load",
            Self::Repair => "Repair",
            Self::Other => "Other",
        }
    }

    /// Returns the operation with this [`description`](Self::description).
    pub fn from_description(text: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|operation| operation.description() == text)
    }
}

const IDLE: &str = "Not sending any streams.";
const STREAM: &str = "`Not sending any streams.` or a stream's name and UUID";

/// Reads the output of `nodetool netstats`.
///
/// # Errors
/// On anything else, an unknown kind of stream, and an output without its last line.
pub fn netstats(text: &str) -> Result<NetStats, ParseError> {
    let mut lines = LineReader::new("nodetool netstats", text);
    let (line, mode) = lines.field("Mode: ")?;
    if mode.is_empty() || mode.contains(char::is_whitespace) {
        return Err(lines.unexpected(line, "a mode of one word"));
    }
    let mut streams: Vec<StreamPlan> = Vec::new();
    let mut idle = false;
    let statistics = loop {
        let Some(line) = lines.next()? else { break false };
        match line.text {
            "Read Repair Statistics:" => break true,
            IDLE if streams.is_empty() && !idle => idle = true,
            // A session or a file of the stream above.
            text if text.starts_with("    ") && !streams.is_empty() => {
                streams.last_mut().and_then(|plan| plan.add_line(text));
            }
            text => {
                let stream = (!idle).then(|| stream(text)).flatten();
                streams.push(stream.ok_or_else(|| lines.unexpected(line, STREAM))?);
            }
        }
    };
    if !idle && streams.is_empty() {
        return Err(lines.at_end(STREAM));
    }
    // A node that starts prints no statistics; any other has a last line to wait for.
    if statistics || mode != "STARTING" {
        read_statistics(&mut lines)?;
    }
    lines.finish()?;
    Ok(NetStats::new(mode, streams))
}

fn stream(text: &str) -> Option<StreamPlan> {
    let (description, plan) = text.rsplit_once(' ')?;
    let operation = StreamOperation::from_description(description)?;
    address::is_uuid(plan).then(|| StreamPlan {
        operation,
        plan: plan.into(),
        sessions: Vec::new(),
    })
}

fn read_statistics(lines: &mut LineReader<'_>) -> Result<(), ParseError> {
    for prefix in [
        "Attempted: ",
        "Mismatch (Blocking): ",
        "Mismatch (Background): ",
        "Pool Name",
        "Large messages",
        "Small messages",
        "Gossip messages",
    ] {
        lines.field(prefix)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_peer_and_bytes_of_each_session() {
        let text = "Mode: STARTING
Bootstrap 5ad3c2f0-1111-2222-3333-444455556666
    /10.0.0.1
        Receiving 2 files, 900 bytes total. Already received 1 files, 300 bytes total
            shop/orders-0 300/450 bytes(66%) received from idx:0/10.0.0.1
    db2/10.0.0.2:7000 (using /10.1.0.2:7000)
        Receiving 1 files, 100 bytes total. Already received 0 files (0,00%), 5 bytes total (5,00%)
        Sending 1 files, 70 bytes total. Already sent 0 files (0.00%), 7 bytes total (10.00%)
";
        let plan = netstats(text).unwrap().streams.remove(0);
        let [first, second] = &plan.sessions[..] else { panic!("{plan:?}") };
        assert_eq!(first.peer, Some(Address([10, 0, 0, 1].into())));
        assert_eq!(first.received, StreamBytes { done: 300, total: 900 });
        assert_eq!(second.peer, Some(Address([10, 0, 0, 2].into())));
        assert_eq!(second.received, StreamBytes { done: 5, total: 100 });
        assert_eq!(second.sent, StreamBytes { done: 7, total: 70 });
    }
    use alloc::{format, string::ToString};

    const END: &str = "Read Repair Statistics:
Attempted: 0
Mismatch (Blocking): 0
Mismatch (Background): 0
Pool Name                    Active   Pending      Completed   Dropped
Large messages                  n/a         0              5         0
Small messages                  n/a         0             24         0
Gossip messages                 n/a         0            360         0
";
    const PLAN: &str = "5ad3c2f0-1d2e-11ee-8c99-0242ac120002";

    #[test]
    fn classifies_streams_by_operation() {
        let text = format!(
            "Mode: JOINING\nBootstrap {PLAN}\n    /10.0.0.4:7000 (using /10.1.0.4:7000)\n        Receiving 12 files, 5 bytes total. Already received 1 files (8.33%), 1 bytes total (20.00%)\n            f 1/5 bytes (20%) received from idx:0/10.0.0.4\nRestore replica count {PLAN}\nRepair {PLAN}\n{END}"
        );
        let stats = netstats(&text).unwrap();
        assert_eq!(stats.mode, "JOINING");
        assert_eq!(stats.streams.len(), 3);
        assert_eq!(stats.topology_streams().count(), 2);
        let idle = netstats(&format!("Mode: NORMAL\nNot sending any streams.\n{END}")).unwrap();
        assert_eq!(idle.streams, []);
        assert!(netstats("Mode: STARTING\nNot sending any streams.\n").is_ok());
    }

    /// Cassandra 5.0.4 prints this after a node has joined a data center without replicas.
    #[test]
    fn plan_without_sessions_is_no_stream() {
        for (session, count) in [("", 0), ("    /10.0.0.4:7000\n", 1)] {
            let text = format!("Mode: NORMAL\nBootstrap {PLAN}\n{session}{END}");
            assert_eq!(netstats(&text).unwrap().streams.len(), count);
        }
    }

    #[test]
    fn rejects_unknown_streams_and_truncated_output() {
        let error = netstats(&format!("Mode: NORMAL\nTeleport {PLAN}\n{END}")).unwrap_err();
        assert!(error.to_string().contains("found `Teleport"), "{error}");
        assert!(netstats(&format!("Mode: NORMAL\nRepair x\n{END}")).is_err());
        assert!(netstats(&format!("Mode: NORMAL\n{IDLE}\nRepair {PLAN}\n{END}")).is_err());
        assert!(netstats(&format!("Mode: NORMAL\n    /10.0.0.4\n{END}")).is_err());
        let whole = format!("Mode: NORMAL\nRepair {PLAN}\n    /10.0.0.4:7000\n{END}");
        for end in 0..whole.len() {
            assert!(netstats(&whole[..end]).is_err(), "cut at {end}");
        }
        assert!(netstats(&whole).is_ok());
    }
}
