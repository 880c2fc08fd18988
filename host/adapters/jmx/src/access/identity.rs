//! Decides whether a session shows the Cassandra that is meant. A machine may run several, and
//! nodetool may find its port in a file or enter a container, so a port proves nothing.
use quorate_ports::OwnState;
use quorate_ring::{ExpectedNode, NodeMatch};

/// The facts about the node at one host.
#[derive(Default)]
pub(crate) struct KnownIdentity {
    /// The node that the job or a topology puts there.
    pub(crate) expected: Option<ExpectedNode>,
    /// The latest answer of `nodetool info`. It overrules `expected`, because actions go where
    /// nodetool goes.
    reported: Option<OwnState>,
    /// The latest answer of a session that was accepted.
    accepted: Option<OwnState>,
    /// The latest state that nodetool read in JMX's place, before any session was accepted.
    fallback: Option<OwnState>,
    /// An answer of `nodetool info` that counts only once a session shows the same process.
    pub(super) pending_report: Option<OwnState>,
    /// nodetool connects to the same address and port as that session.
    pub(super) shares_endpoint: bool,
}

impl KnownIdentity {
    pub(super) fn matches(&self, shown: &OwnState) -> bool {
        let is_named = match (&self.reported, &self.expected) {
            (Some(reported), _) => is_same_process(reported, shown),
            (None, Some(expected)) => shown.compare_with(expected) == NodeMatch::Same,
            (None, None) => false,
        };
        is_named || self.accepted.as_ref().is_some_and(|accepted| is_same_node(accepted, shown))
    }

    pub(crate) fn accept(&mut self, shown: OwnState) {
        self.accepted = Some(with_one_token(shown));
    }

    /// Records nodetool's answer, and forgets the session that was accepted before.
    pub(super) fn report(&mut self, reported: OwnState) {
        (self.reported, self.accepted) = (Some(with_one_token(reported)), None);
    }

    /// Records nodetool's answer, or sets it aside if it must first be compared with a session.
    pub(super) fn report_if_undisputed(&mut self, reported: &OwnState) {
        let is_expected =
            self.expected.as_ref().is_none_or(|expected| expected.host_id == reported.host_id);
        if is_expected && !reported.host_id.is_counter() && !self.has_session() {
            self.report(reported.clone());
        } else {
            self.pending_report = Some(with_one_token(reported.clone()));
        }
    }

    /// Returns `true` if the last accepted session showed another node than nodetool's answer.
    pub(super) fn contradicts(&self, reported: &OwnState) -> bool {
        self.accepted.as_ref().is_some_and(|accepted| {
            accepted.host_id != reported.host_id
                || accepted.host_id.is_counter() && accepted.generation != reported.generation
        })
    }

    /// Records the result of a read. Without a session, it came from nodetool.
    pub(crate) fn note_read(&mut self, own: &OwnState) {
        if !self.has_session() {
            self.fallback = Some(with_one_token(own.clone()));
        }
    }

    /// Returns the node that nodetool is known to reach. A session says more about it.
    pub(super) fn nodetool_node(&self) -> Option<&OwnState> {
        let is_known = self.shares_endpoint || self.has_report();
        match &self.accepted {
            Some(accepted) => is_known.then_some(accepted),
            None => self.reported.as_ref().or(self.fallback.as_ref()),
        }
    }

    /// Returns `true` if a session was accepted, even if it has ended.
    pub(super) fn has_session(&self) -> bool {
        self.accepted.is_some()
    }

    pub(super) fn has_report(&self) -> bool {
        self.reported.is_some()
    }
}

/// Drops all tokens but one, which is enough to recognise the node. 3,000 nodes may have 256 each.
fn with_one_token(state: OwnState) -> OwnState {
    OwnState { tokens: Vec::from_iter(state.tokens.first().cloned()), ..state }
}

/// Compares nodetool's answer, which has no cluster name, with a session's. Host ids that are
/// counters repeat in other clusters, and so may tokens, so the start time must agree too.
pub(super) fn is_same_process(reported: &OwnState, shown: &OwnState) -> bool {
    is_same_node(reported, shown)
        && (!shown.host_id.is_counter() || reported.generation == shown.generation)
}

fn is_same_node(known: &OwnState, shown: &OwnState) -> bool {
    let is_same_member = match known.tokens.first() {
        Some(token) if !shown.tokens.is_empty() => shown.tokens.contains(token),
        // A node that joins, moves or leaves shows no tokens.
        _ => known.generation == shown.generation && known.generation != 0,
    };
    let is_same_cluster = known.cluster.is_none() || known.cluster == shown.cluster;
    known.host_id == shown.host_id
        && (!shown.host_id.is_counter() || is_same_cluster && is_same_member)
}
