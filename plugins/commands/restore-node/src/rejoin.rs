//! Brings a node with the files of a backup back into service.
//!
//! The first repair runs before the node joins, so that no other node reads old data from it. It
//! gets no writes in that time, which a second repair makes up for. Clients come last.
use crate::{counters, host::RestoreHost};
use quorate_bootstrap::{Installation, restored};
use quorate_lifecycle::{StartLimit, StartLimits, beans::BeanReader, nodetool::RingStates};
use quorate_membership::{counters::find_missing_replica, nodes, repair};
use quorate_repair::embedded::NodeRepair;
use quorate_sdk::{Args, Condition, Failure, Node, NodeFacts, NodeFactsExt, ResultNote};
use quorate_service::Service;

/// Each pause is a second longer than the last, so these polls take half an hour.
const GOSSIP_POLLS: u64 = 60;
/// The polls in which a node that gossips already may miss some members: three minutes or more.
const INCOMPLETE_POLLS: u64 = 19;
/// After this many of those polls, the missing members are asked whether they are still up.
const ASKING_POLL: u64 = 3;

/// Returns a member's present facts, if it answers and is in the ring.
fn ask_if_up(node: &Node<impl RestoreHost>, member: &NodeFacts) -> Option<NodeFacts> {
    let is_normal = |facts: &NodeFacts| {
        facts.live.as_ref().is_some_and(|live| live.mode.as_deref() == Some("NORMAL"))
    };
    node.host().refresh(&member.key).ok().filter(is_normal)
}

/// Returns the members. Those that the job knows as down are asked, because a retry may come after
/// their return.
pub(crate) fn members(node: &Node<impl RestoreHost>) -> Result<Vec<NodeFacts>, Failure> {
    let update = |member: NodeFacts| {
        if node.context().attempt == 1 || member.is_up() || member.key == node.facts().key {
            return member;
        }
        ask_if_up(node, &member).unwrap_or(member)
    };
    Ok(node.host().topology()?.nodes.into_iter().filter(nodes::is_member).map(update).collect())
}

/// Starts, repairs and opens the node, from any state that an earlier attempt has left. Returns the
/// words for the run's summary.
pub(crate) fn with_repair(
    node: &Node<impl RestoreHost>,
    args: &Args,
    own: &Installation,
) -> Result<String, Failure> {
    let (limits, mut members) = (StartLimits::new(node, &own.paths), members(node)?);
    // A configuration manager may have removed the line since the start.
    let is_unjoined = || node.wait(Condition::Mode { is: "STARTING".into() }, Some(0)).is_ok();
    if limits.has(StartLimit::NoJoin)? || is_unjoined() {
        restored::start(node, args, own, &Condition::SchemaAgreed {})?;
        let known = members.clone();
        if await_gossip(node, &mut members)? {
            repair_all(node, "unjoined", &members)?;
        } else {
            node.warn(
                "the node cannot see all members from outside the ring, so it joins before its \
                 repair: until that ends, reads may miss newer writes, even at QUORUM",
            );
        }
        // `nodetool join` refuses a node that has tokens, so only a restart makes it join.
        let service = Service::read(args)?;
        service.halt(node)?;
        limits.remove(&[StartLimit::NoJoin])?;
        service.bring_up(node)?;
        node.progress("joining the ring");
        node.wait(Condition::Healthy {}, None)?;
        // The first repair may have taken hours, in which a lost member can return.
        for (member, known) in members.iter_mut().zip(known) {
            if member.state != known.state && ask_if_up(node, member).is_some() {
                *member = known;
            }
        }
    } else {
        restored::start(node, args, own, &Condition::Healthy {})?;
    }
    let repaired = repair_all(node, "joined", &members)?;
    let keyspaces = || counters::keyspaces_after_start(node, &own.paths, &members);
    if let Some(missing) = find_missing_replica(node, &members, keyspaces)? {
        let why = format!(
            "{missing}, so CQL stays closed on this node until that one is started, restored, \
             replaced or removed"
        );
        return Err(Failure::new("not-ready", why));
    }
    limits.open_to_clients(None)?;
    Ok(repaired)
}

/// Starts the node, and opens it only if it is known that it has no counters to destroy.
pub(crate) fn without_repair(
    node: &Node<impl RestoreHost>,
    args: &Args,
    own: &Installation,
) -> Result<String, Failure> {
    let limits = StartLimits::new(node, &own.paths);
    restored::start(node, args, own, &Condition::Healthy {})?;
    node.note(ResultNote::partial("the node lacks the writes since the backup"));
    let why = match counters::keyspaces_after_start(node, &own.paths, &members(node)?).as_deref() {
        Ok([]) => {
            limits.open_to_clients(None)?;
            node.note(repair::next_step(node.facts()));
            return Ok("not repaired".into());
        }
        Ok([keyspace, ..]) => format!("{keyspace} has counters"),
        Err(failure) => {
            node.warn(&format!("cannot check for counter tables: {failure}"));
            "it may have counters".into()
        }
    };
    node.note(ResultNote::partial(format!("it accepts no clients, because {why}")));
    node.note(ResultNote::next_step(limits.manual_opening()));
    Ok("not repaired, and closed to clients".into())
}

/// With the backup's schema, the repair would leave out the tables that were created since.
fn repair_all(
    node: &Node<impl RestoreHost>,
    pass: &str,
    members: &[NodeFacts],
) -> Result<String, Failure> {
    node.progress("waiting for schema agreement");
    node.wait(Condition::SchemaAgreed {}, None)?;
    NodeRepair::new(node, pass).among_live(members).all_keyspaces_sized_by_peers()
}

/// Waits until the node sees the live members. No health check can pass before it has joined.
///
/// Returns `false` if it sees only some. Members need not gossip to a node outside the ring, so it
/// may never learn of an address that is newer than the backup.
fn await_gossip(node: &Node<impl RestoreHost>, members: &mut [NodeFacts]) -> Result<bool, Failure> {
    node.progress("waiting until it sees the other nodes");
    let key = &node.facts().key;
    let mut expected = members.iter().filter(|member| member.is_up() || member.key == *key).count();
    let mut incomplete_polls = 0;
    for poll in 1..=GOSSIP_POLLS {
        let up = if let Some(ring) = BeanReader::own(node).stable_ring() {
            ring.up
        } else {
            match RingStates::ask_peer(node, key) {
                Err(failure) if failure.code == "exit" => 0,
                states => states?.count(|state| state.starts_with('U')),
            }
        };
        incomplete_polls += u64::from(up > 0);
        if up > 0 && incomplete_polls == ASKING_POLL {
            expected -= mark_lost_members(node, members, expected.saturating_sub(up));
        }
        if up >= expected || incomplete_polls > INCOMPLETE_POLLS {
            return Ok(up >= expected);
        }
        node.sleep_ms(poll * 1000);
        // This wait fails if Cassandra has died.
        node.wait(Condition::SchemaAgreed {}, None)?;
    }
    Err(Failure::new("timed-out", "`nodetool status` on this node shows no node as up"))
}

/// Marks at most `missing` members as down, and returns their number. Each has died since the job
/// read the ring, or is outside the ring itself, where it still calls itself up.
fn mark_lost_members(
    node: &Node<impl RestoreHost>,
    members: &mut [NodeFacts],
    missing: usize,
) -> usize {
    let others = members.iter_mut().filter(|it| it.is_up() && it.key != node.facts().key);
    let lost = Vec::from_iter(others.filter(|it| ask_if_up(node, it).is_none()).take(missing));
    let count = lost.len();
    for member in lost {
        member.state.0 = "DN".into();
    }
    count
}
