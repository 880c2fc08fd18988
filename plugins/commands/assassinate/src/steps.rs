//! Assassinates an endpoint and checks the result. Cassandra does not delete the gossip entry: it
//! replaces it with a `LEFT` entry that expires 72 hours later.
use crate::check::{pending_expiry, require_dead};
use quorate_membership::{
    MembershipHost,
    endpoint::Endpoint,
    gossip::{self, GossipState},
    text,
};
use quorate_sdk::{Args, Failure, Node, NodeFacts, Outcome};

/// Calls on one node for a member. A ghost has a stage for retries from other nodes.
const MEMBER_TRIES: u32 = 3;
/// The time that the new entry may need to reach all nodes.
const GOSSIP_DELAY_MS: u64 = 3000;

/// Returns the node's entry of the endpoint, unless there is none or it will expire by itself.
fn old_entry(
    node: &Node<impl MembershipHost>,
    address: &str,
) -> Result<Option<GossipState>, Failure> {
    let state = gossip::state_of(node, node.facts(), address)?;
    Ok(state.filter(|state| pending_expiry(node, state).is_none()))
}

fn keeps_old_entry(node: &Node<impl MembershipHost>, address: &str) -> Result<bool, Failure> {
    if old_entry(node, address)?.is_none() {
        return Ok(false);
    }
    node.sleep_ms(GOSSIP_DELAY_MS);
    Ok(old_entry(node, address)?.is_some())
}

/// Runs the stages `assassinate` and `retry`.
pub(crate) fn assassinate(
    node: &Node<impl MembershipHost>,
    args: &Args,
    address: &str,
    member: Option<&NodeFacts>,
) -> Result<Outcome, Failure> {
    let state = old_entry(node, address)?;
    if state.is_none() && member.is_none() {
        return Ok(Outcome::skipped(format!("the old entry of {address} is already gone")));
    }
    // The job may have waited for the operator's consent since the first check.
    require_dead(node, args, address, member, &state.unwrap_or_default())?;
    node.progress(&format!("assassinating {address}"));
    let mut report = String::new();
    for _ in 0..member.map_or(1, |_| MEMBER_TRIES) {
        report = text::nodetool_report(node.nodetool(["assassinate", address]).finish())?;
        if report.contains("Endpoint still alive") {
            let message = format!("{address} is alive, so stop its Cassandra first: {report}");
            return Err(Failure::new("refused", message));
        }
        if old_entry(node, address)?.is_none() {
            node.info(&peers_advice(node.facts(), address));
            let todo = member.map_or("", |_| "; now run `quorate repair`, then `quorate seeds`");
            return Ok(Outcome::done(format!("assassinated {address}{todo}")));
        }
    }
    let message = format!("{address} is still in gossip after nodetool assassinate ({report})");
    match member {
        Some(_) => Err(Failure::new("gossip", message)),
        None => Ok(Outcome::done(message)),
    }
}

/// Runs the stage `survey`. Only the nodes that are done, not skipped, take part in later stages.
pub(crate) fn survey(node: &Node<impl MembershipHost>, address: &str) -> Result<Outcome, Failure> {
    Ok(match keeps_old_entry(node, address)? {
        true => Outcome::done(format!("still has the old entry of {address}")),
        false => Outcome::skipped(format!("the old entry of {address} is gone")),
    })
}

/// Runs the stage `verify`.
pub(crate) fn verify(node: &Node<impl MembershipHost>, address: &str) -> Result<Outcome, Failure> {
    if keeps_old_entry(node, address)? {
        let advice = peers_advice(node.facts(), address);
        let message = format!("still has the old gossip entry of {address}; {advice}");
        return Err(Failure::new("gossip", message));
    }
    Ok(Outcome::done(format!("the old entry of {address} is gone")))
}

/// Returns the statements that delete leftover rows, from which a restart would restore the entry.
fn peers_advice(facts: &NodeFacts, address: &str) -> String {
    let ip = Endpoint::parse(address).host;
    let mut advice = format!(
        "if system.peers of a node still lists {ip}, run on that node: DELETE FROM system.peers \
         WHERE peer = '{ip}';"
    );
    if !facts.version.as_ref().is_some_and(|version| version.starts_with("3.")) {
        advice += &format!(" DELETE FROM system.peers_v2 WHERE peer = '{ip}';");
    }
    advice
}
