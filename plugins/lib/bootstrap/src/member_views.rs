//! Finds out from logs whether all members sent their writes to the new replicas of a range.
//!
//! A member drops a joining node that is silent for 30 seconds to 5 minutes, depending on the
//! release (CASSANDRA-15439). It then acknowledges writes without that node, and keeps no hints.
//! The streams survive this, so the same process can finish the join.
use crate::{
    join_history::JoinHistory,
    scripts::{BootstrapHost, probe_peer},
};
use quorate_lifecycle::Paths;
use quorate_membership::{endpoint::Endpoint, nodes};
use quorate_sdk::{Args, Failure, Host, Node, NodeFacts, PeerScript};

/// Each member takes two of the run's 10,000 calls.
const MAX_MEMBERS: usize = 1000;

/// Logs from this long before the job are read too, for a slow clock or an earlier job's attempt.
const LOG_MARGIN_S: u64 = 24 * 3600;

/// The times of a join, in seconds since 1970.
#[derive(Clone, Copy)]
pub(crate) struct JoinTimes {
    pub(crate) started_s: u64,
    /// The streams bring all earlier writes.
    pub(crate) streams_s: u64,
}

/// Returns the worst that a member's log shows. A log without an answer counts as `if_unknown`.
pub(crate) fn read(
    node: &Node<impl BootstrapHost>,
    args: &Args,
    all: &[NodeFacts],
    times: JoinTimes,
    if_unknown: JoinHistory,
) -> JoinHistory {
    let own = node.facts();
    let mut members =
        Vec::from_iter(all.iter().filter(|other| nodes::is_member(other) && other.key != own.key));
    members.sort_by_key(|member| member.data_center != own.data_center);
    let mut worst = JoinHistory::Uninterrupted;
    if members.len() > MAX_MEMBERS {
        node.warn(&format!(
            "only {MAX_MEMBERS} members are checked for writes that the node missed"
        ));
        worst = JoinHistory::KnownLate;
    }
    for member in members.into_iter().take(MAX_MEMBERS) {
        let address = &member.address;
        let view = read_member(node, args, member, times).unwrap_or_else(|failure| {
            node.warn(&format!("cannot check that {address} knew of the whole join: {failure}"));
            if_unknown
        });
        if view == JoinHistory::Dropped {
            node.warn(&format!("{address} dropped the node from its gossip during the join"));
            return view;
        }
        worst = worst.max(view);
    }
    worst
}

fn read_member(
    node: &Node<impl BootstrapHost>,
    args: &Args,
    member: &NodeFacts,
    times: JoinTimes,
) -> Result<JoinHistory, Failure> {
    let log = Paths::find_on_peer(node, &member.key, args)?.log.unwrap_or_default();
    let host = Endpoint::parse(&node.facts().address).java_host();
    let (started, streams) = (times.started_s.to_string(), times.streams_s.to_string());
    let report = probe_peer(node, &member.key, &["gossip", &log, &host, &started, &streams])?;
    match report.last_value("view") {
        Some("whole") => Ok(JoinHistory::Uninterrupted),
        Some("late") => Ok(JoinHistory::KnownLate),
        Some("dropped") => Ok(JoinHistory::Dropped),
        _ => Err(Failure::new("log", "its system.log is unreadable, or does not name the node")),
    }
}

/// Returns whether `member` joined in a job that has not confirmed its data. The former replicas
/// may then have the only copy of some writes.
///
/// # Errors
/// The member cannot be reached.
pub fn has_unchecked_join(
    node: &Node<impl Host + PeerScript>,
    member: &NodeFacts,
) -> Result<bool, Failure> {
    let report = probe_peer(node, &member.key, &["join", &member.address])?;
    Ok(report.last_value("checked") == Some("no"))
}

/// Creates the refusal of a cleanup after [`has_unchecked_join`]. `advice` is a clause with the
/// operator's next step, which depends on the command.
pub fn unchecked_join_refusal(member: &NodeFacts, advice: &str) -> Failure {
    let message = format!(
        "the job that added {} did not finish, so a cleanup could delete the only copy of some \
         writes: {advice}",
        member.address
    );
    Failure::new("refused", message)
}

/// Returns whether the run's node, which has left, was in touch with all members from its
/// announcement until its streams began. The members themselves do not log `LEAVING`.
///
/// # Errors
/// The node's log does not show the decommission.
pub fn was_leave_announced(
    node: &Node<impl Host + PeerScript>,
    args: &Args,
) -> Result<bool, Failure> {
    let key = &node.facts().key;
    let log = Paths::find_on_peer(node, key, args)?.log.unwrap_or_default();
    let since_s = (node.context().created_ms / 1000).saturating_sub(LOG_MARGIN_S);
    let report = probe_peer(node, key, &["departure", &log, &since_s.to_string()])?;
    let unknown = || Failure::new("log", "system.log is unreadable, or lacks the decommission");
    report.last_value("view").map(|view| view == "whole").ok_or_else(unknown)
}
