//! The stage `leave`. It starts from any state, and never judges by nodetool's exit status.
use crate::transfers::{TableAccess, TransferTable};
use quorate_lifecycle::{Line, Release};
use quorate_membership::{
    MembershipHost, gossip, probe, repair, text,
    wait::{Backoff, holds_within},
};
use quorate_sdk::{Condition, Failure, NODETOOL_CALL, Node, NodeFacts, Outcome, ResultNote};

pub(crate) const DECOMMISSIONED: &str = "DECOMMISSIONED";
pub(crate) const FOLLOW: &str = include_str!("follow.sh");
/// The code of a failure because the decommission in progress loses data.
pub(crate) const SKIPS_RANGES: &str = "skips-ranges";
const OBSERVERS: usize = 3;
/// The observers that are tried, since some may not answer.
const MAX_OBSERVERS_ASKED: usize = 10;
/// Rounds in which gossip may spread, with about two minutes of pauses between them.
const CONFIRM_ROUNDS: u32 = 16;
/// Calls in a row that may end without a clear answer.
const MAX_UNCLEAR_CALLS: u32 = 3;

/// Refuses to begin during a repair. The stage `check` may have run hours ago.
pub(crate) fn check_start(node: &Node<impl MembershipHost>) -> Result<(), Failure> {
    match repair::require_none(node) {
        Err(failure) if own_mode(node)?.as_deref() == Some("NORMAL") => Err(failure),
        Ok(()) | Err(_) => Ok(()),
    }
}

/// The first call that a run may make.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FirstCall {
    /// Cassandra will skip no range, so a new decommission is safe.
    Begin,
    /// The run may only continue a decommission that the running Cassandra has begun.
    Follow,
}

/// Makes Cassandra forget the streams of a decommission that a restart has aborted.
pub(crate) fn forget_aborted_streams(
    node: &Node<impl MembershipHost>,
    access: TableAccess,
) -> Result<FirstCall, Failure> {
    let mode = own_mode(node)?;
    let is_leaving = match mode.as_deref() {
        Some("NORMAL") => false,
        Some("LEAVING") => true,
        // 5.0 also has this mode after it has refused to begin.
        Some("DECOMMISSION_FAILED") => gossip::state_of(node, node.facts(), &node.facts().address)?
            .is_some_and(|state| state.status == "LEAVING"),
        _ => return Ok(FirstCall::Follow),
    };
    let table = TransferTable::find_used(node)?;
    if !is_leaving {
        return table.map_or(Ok(()), |table| table.clear(access)).map(|()| FirstCall::Begin);
    }
    match table.map_or(Ok(false), |table| table.clear_outdated(access)) {
        Ok(true) if mode.as_deref() == Some("LEAVING") => {
            let message = format!(
                "the decommission in progress skips the ranges of an earlier, aborted one, and \
                 loses data if it finishes. Restart Cassandra on this node now; then {}",
                retry_hint(node)
            );
            return Err(Failure::new(SKIPS_RANGES, message));
        }
        Ok(true) => node.warn("the ranges of an earlier, aborted decommission are streamed again"),
        // A later attempt resumes a decommission that this job has checked or warned of.
        Err(failure) if node.context().attempt == 1 => {
            node.note(ResultNote::next_step(
                "run `quorate repair`, because a decommission from before the job was not checked",
            ));
            node.warn(&format!(
                "this decommission began before the job. If it was started by hand after an \
                 aborted one, it skips data: then restart Cassandra on this node now. This job \
                 cannot check that: {failure}"
            ));
        }
        Ok(false) | Err(_) => {}
    }
    Ok(FirstCall::Follow)
}

/// Decommissions the run's node, and confirms that with nodes that stay.
pub(crate) fn run(
    node: &Node<impl MembershipHost>,
    observers: &[&NodeFacts],
    first_call: FirstCall,
) -> Result<Outcome, Failure> {
    if decommission(node, first_call)? {
        return confirm(node, observers, CONFIRM_ROUNDS);
    }
    // A node announces LEFT only after it has streamed all data.
    let outcome = confirm(node, observers, 1).map_err(|failure| {
        let message = format!(
            "Cassandra stopped before the decommission finished ({failure}). Keep its data and \
             start it; then {}",
            retry_hint(node)
        );
        Failure::new("incomplete", message)
    })?;
    node.warn("Cassandra was stopped after it had left the ring; a start could make it join again");
    Ok(outcome)
}

/// Returns `true` when the mode is `DECOMMISSIONED`, or `false` if Cassandra has stopped.
///
/// Before 5.0, a running and a failed decommission both have the mode `LEAVING`. Only another call
/// tells them apart: Cassandra refuses it in the first case, and resumes in the second.
fn decommission(node: &Node<impl MembershipHost>, first_call: FirstCall) -> Result<bool, Failure> {
    // Without --force, 4.0 refuses to go below the factor 3 of system_distributed. The host has
    // checked the keyspaces that matter.
    let release = Release::of(node.facts()).or_else(|_| Release::of(&node.refresh()?))?;
    let force = (release.line() >= Line(4, 0)).then_some("--force");
    let decommissioned = Condition::Mode { is: DECOMMISSIONED.into() };
    let (mut backoff, mut unclear_calls) = (Backoff::new(), 0);
    node.progress("decommissioning");
    let follow = || node.script(FOLLOW, [force.unwrap_or_default(), NODETOOL_CALL]);
    let mut call = match first_call {
        FirstCall::Begin => node.nodetool(["decommission"].into_iter().chain(force)),
        FirstCall::Follow => follow(),
    };
    loop {
        let report = text::nodetool_report(call.finish())?;
        let is_running =
            report.contains("still decommissioning") || report.contains("in LEAVING state");
        if is_running && holds_within(node, &decommissioned, backoff.next_ms())? {
            return Ok(true);
        }
        unclear_calls = if is_running { 0 } else { unclear_calls + 1 };
        let has_failed =
            report.contains("while decommissioning") || unclear_calls == MAX_UNCLEAR_CALLS;
        match own_mode(node)?.as_deref() {
            None => return Ok(false),
            Some(DECOMMISSIONED) => return Ok(true),
            Some("LEAVING") if !has_failed => call = follow(),
            // This includes NORMAL: an operator who restarted the node wants it to stay.
            Some(mode) => {
                let cause = if is_running { "see the node's system.log" } else { &report };
                let message = format!(
                    "the decommission did not finish (mode {mode}): {cause}. The node has all its \
                     data; {}",
                    retry_hint(node)
                );
                return Err(Failure::new("incomplete", message));
            }
        }
    }
}

/// Reads the mode. A node that streams may miss one call, in a long GC pause for example.
fn own_mode(node: &Node<impl MembershipHost>) -> Result<Option<String>, Failure> {
    probe::mode(node, node.facts()).or_else(|failure| {
        node.warn(&failure.message);
        node.sleep_ms(5000);
        let mode = probe::mode(node, node.facts());
        mode.map_err(|failure| failure.because("the decommission may still be running"))
    })
}

fn retry_hint(node: &Node<impl MembershipHost>) -> String {
    format!("`quorate continue {} --retry-failed` resumes the decommission", node.context().job)
}

/// Waits until three observers, or all if there are fewer, show the node as `LEFT`.
fn confirm(
    node: &Node<impl MembershipHost>,
    observers: &[&NodeFacts],
    rounds: u32,
) -> Result<Outcome, Failure> {
    node.progress("waiting until other nodes show LEFT");
    let needed = observers.len().min(OBSERVERS);
    let (mut confirmed, mut expires_ms) = (Vec::new(), None);
    let (mut backoff, mut obstacle) = (Backoff::starting_at(1000), "no other node is up".into());
    for round in 0..rounds {
        if round > 0 {
            node.sleep_ms(backoff.next_ms());
        }
        for observer in observers.iter().take(MAX_OBSERVERS_ASKED) {
            if confirmed.contains(observer) {
                continue;
            }
            match gossip::state_of(node, observer, &node.facts().address) {
                Err(failure) => obstacle = failure.message,
                Ok(Some(state)) if !state.has_left() => {
                    let address = &observer.address;
                    obstacle = format!("{address} shows the status {:?}, not LEFT", state.status);
                    break;
                }
                // Gossip drops the entry after 72 hours, and a job may be continued later.
                Ok(state) => {
                    expires_ms = state.and_then(|state| state.expires_ms).or(expires_ms);
                    confirmed.push(*observer);
                }
            }
            if confirmed.len() == needed {
                let until = expires_ms.map(|ms| format!("; in gossip until {}", text::utc(ms)));
                let (who, until) = (text::addresses(&confirmed), until.unwrap_or_default());
                return Ok(Outcome::done(format!("left the ring, confirmed by {who}{until}")));
            }
        }
    }
    Err(Failure::new("gossip", format!("cannot confirm that the node has left: {obstacle}")))
}
