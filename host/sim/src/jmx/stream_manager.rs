//! The streams of a node, as the bean `StreamManager` shows them.
use super::java_value::Java;
use crate::background_work::{EMPTY_PLAN_ID, SESSION_FILES, STREAM_ID};
use crate::nodetool::CallContext;
use crate::ring::node_membership::StreamSession;
use crate::sim_spec::SimRelease;

pub(super) fn current_streams(call: &CallContext<'_>) -> Java {
    let sessions = call.cluster.stream_sessions(call.now, call.node);
    let empty =
        call.state().ring.has_empty_plan.then(|| plan(call, "Bootstrap", EMPTY_PLAN_ID, &[]));
    let plans = sessions.chunk_by(|left, right| left.operation == right.operation);
    let plans = plans.map(|sessions| plan(call, sessions[0].operation, STREAM_ID, sessions));
    Java::Set(empty.into_iter().chain(plans).collect())
}

/// The bytes of some sessions in one direction.
#[derive(Default)]
struct Progress {
    done: u64,
    total: u64,
}

impl Progress {
    /// Returns the received and the sent bytes.
    fn of(sessions: &[StreamSession<'_>]) -> [Self; 2] {
        let mut sums = <[Self; 2]>::default();
        for session in sessions {
            let sum = &mut sums[usize::from(!session.receives)];
            sum.done += (session.bytes as f64 * session.progress) as u64;
            sum.total += session.bytes;
        }
        sums
    }

    fn percentage(&self) -> Java {
        Java::Double((self.done * 100).checked_div(self.total).unwrap_or(100) as f64)
    }

    fn summaries(&self) -> Java {
        let summary =
            vec![("files", Java::Int(SESSION_FILES as i32)), ("totalSize", Java::Long(self.total))];
        Java::CompositeArray(Vec::from_iter((self.total > 0).then_some(Java::Composite(summary))))
    }

    /// Lists the files that have begun.
    fn files(&self, direction: &str) -> Java {
        let offset = |file: u64| self.total * file / SESSION_FILES;
        let describe = |file: u64| {
            Java::Composite(vec![
                ("currentBytes", Java::Long(offset(file + 1).min(self.done) - offset(file))),
                ("direction", Java::text(direction)),
                ("fileName", Java::Text(format!("nb-{}-big-Data.db", file + 1))),
                ("totalBytes", Java::Long(offset(file + 1) - offset(file))),
            ])
        };
        let begun = (0..SESSION_FILES).filter(|file| offset(*file) < self.done);
        Java::CompositeArray(begun.map(describe).collect())
    }
}

fn plan(call: &CallContext<'_>, operation: &str, id: &str, sessions: &[StreamSession<'_>]) -> Java {
    let [received, sent] = Progress::of(sessions);
    let by_peer = sessions.chunk_by(|left, right| left.peer == right.peer);
    Java::Composite(vec![
        ("currentRxBytes", Java::Long(received.done)),
        ("currentTxBytes", Java::Long(sent.done)),
        ("description", Java::text(operation)),
        ("planId", Java::text(id)),
        ("rxPercentage", received.percentage()),
        ("sessions", Java::CompositeArray(by_peer.map(|both| session(call, both)).collect())),
        ("totalRxBytes", Java::Long(received.total)),
        ("totalTxBytes", Java::Long(sent.total)),
        ("txPercentage", sent.percentage()),
    ])
}

fn session(call: &CallContext<'_>, directions: &[StreamSession<'_>]) -> Java {
    let [received, sent] = Progress::of(directions);
    let peer = call.address(directions[0].peer);
    let mut entries = vec![
        ("connecting", Java::text(&peer)),
        ("connecting_port", Java::Int(7000)),
        ("peer", Java::Text(peer)),
        ("peer_port", Java::Int(7000)),
        ("planId", Java::text(STREAM_ID)),
        ("receivingFiles", received.files("IN")),
        ("receivingSummaries", received.summaries()),
        ("sendingFiles", sent.files("OUT")),
        ("sendingSummaries", sent.summaries()),
        ("sessionIndex", Java::Int(0)),
        ("state", Java::text("PREPARING")),
    ];
    if call.version() < SimRelease::V4_0_17 {
        entries.retain(|(key, _)| !key.ends_with("_port"));
    }
    Java::Composite(entries)
}
