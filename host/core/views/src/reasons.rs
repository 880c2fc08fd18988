//! Why a node waits, in words and as JSON.
use crate::{
    lines::{health, out_of_time},
    progress::cut_off,
    stages::position,
    timestamp,
};
use quorate_journal::JobView;
use quorate_ring::{NodeId, Saying, Topology};
use quorate_schedule::{Holder, NoLease, OutCause, Outcome, Phase, Reason};
use serde_json::{Value, json};

/// A reason as JSON: `kind` is a word, `text` a sentence; the rest depends on the kind. Nodes are
/// named by their addresses.
pub fn reason_json(topology: &Topology, reason: &Reason) -> Value {
    let mut value = json!({ "kind": reason.kind(), "text": reason.text(topology) });
    let name = |id: &NodeId| topology.node(*id).address.to_string();
    match reason {
        Reason::ReplicaSet(set) => {
            let out =
                |(id, cause): &(NodeId, OutCause)| json!({ "node": name(id), "why": cause.text() });
            let range = set.range.as_ref();
            value["keyspace"] = json!(set.keyspace.as_str());
            value["more_keyspaces"] = json!(set.more_keyspaces);
            value["data_center"] = json!(set.data_center.as_ref().map(|dc| dc.as_str()));
            value["level"] = json!(set.level.to_string());
            value["range"] = json!(range.map(|(start, end)| [start.to_string(), end.to_string()]));
            value["need"] = json!(set.need);
            value["replicas"] = json!(set.members);
            value["pending"] = set.pending.iter().map(name).collect();
            value["bears_none"] = json!(set.bears_none);
            value["out"] = set.out.iter().map(out).collect();
        }
        Reason::MaxOut { data_center, cap, .. } => {
            value["data_center"] = json!(data_center.as_str());
            value["cap"] = json!(cap);
        }
        Reason::NeighbourRuns { other, keyspace } => {
            value["node"] = json!(name(other));
            value["keyspace"] = json!(keyspace.as_str());
        }
        Reason::DownFirst(node) | Reason::OneAtATime(node) | Reason::Pause { after: node, .. } => {
            value["node"] = json!(name(node));
        }
        Reason::ViewsDiffer { dispute, .. } => {
            let says = |saying: &Saying| {
                let observers = saying.observers.iter().map(ToString::to_string);
                json!({ "observers": observers.collect::<Vec<_>>(), "how": saying.how })
            };
            value["node"] = json!(dispute.member.to_string());
            value["says"] = dispute.says.iter().map(says).collect();
            value["cure"] = json!(dispute.cure());
        }
        Reason::NoLease(NoLease::Held(holder)) => value["holder"] = holder_json(holder),
        Reason::DataCenterFirst(dc) => value["data_center"] = json!(dc.as_str()),
        Reason::Window(opens) => value["opens"] = json!(opens.as_ref().map(|it| timestamp(it.at))),
        // The text tells all of these.
        Reason::TopologyChange(_)
        | Reason::Unsettled(_)
        | Reason::NoBaseline(_)
        | Reason::Suspected(_)
        | Reason::Alarm(_)
        | Reason::Busy { .. }
        | Reason::LaterGroup { .. }
        | Reason::GroupFull(_)
        | Reason::NotProposed
        | Reason::Proposing
        | Reason::Concurrency(_)
        | Reason::NoFreshRound
        | Reason::RoundFailed(_)
        | Reason::NewMap(_)
        | Reason::Paused(_)
        | Reason::NoLease(NoLease::Asking | NoLease::Few { .. } | NoLease::Notice(_))
        | Reason::Fenced { .. }
        | Reason::Stopping(_) => {}
    }
    value
}

/// Whose a lease is: `job`, `owner`, `host`, `command`, and `since` when.
fn holder_json(holder: &Holder) -> Value {
    json!({
        "job": holder.job.0,
        "owner": holder.owner,
        "host": holder.host,
        "command": holder.command,
        "since": timestamp(holder.since * 1000),
    })
}

/// Where a node of a job is, and why it waits if it does. `running`: a process runs the job now.
pub fn explain(
    view: &JobView,
    node: NodeId,
    reason: Option<&Reason>,
    now: u64,
    running: bool,
) -> String {
    let Some(position) = position(view, now).filter(|_| view.created.targets.contains(&node))
    else {
        return of_node(view, node, reason, now, running);
    };
    let key = view.key(node);
    let text = match view.job.nodes().contains_key(&node) {
        true => of_node(view, node, reason, now, running),
        false if view.job.is_dropped(node) => format!("{key} was skipped, and is left out"),
        false if view.job.next_stage().is_some() => {
            format!("{key} waits for a stage that selects it")
        }
        false => format!("{key} takes no part in the last stage"),
    };
    let stops = view.job.stopping().filter(|_| reason.is_none()).map(|cause| format!("; {cause}"));
    format!("{text} ({position}{})", stops.unwrap_or_default())
}

fn of_node(
    view: &JobView,
    node: NodeId,
    reason: Option<&Reason>,
    now: u64,
    running: bool,
) -> String {
    let key = view.key(node);
    let Some(run) = view.job.nodes().get(&node) else {
        return format!("{key} is no target of this job");
    };
    if let (Phase::Waiting, Some(reason)) = (run.phase, reason) {
        return format!("{key} waits: {}", reason.text(view.job.topology()));
    }
    if run.phase == Phase::Waiting {
        return format!("{key} waits for its turn: nothing else holds it now");
    }
    if run.phase == Phase::Running && !running {
        return format!("{key} was {}", cut_off(view, node));
    }
    let more = match (run.phase, &run.outcome) {
        (Phase::Running | Phase::Confirming, _)
            if run.gate.is_some() || run.healthy_at.is_some() =>
        {
            format!(": {}", health(view, run, now))
        }
        (_, Some(Outcome::Done(text) | Outcome::Skipped(text))) if !text.is_empty() => {
            format!(": {text}")
        }
        (_, Some(Outcome::Failed { message, .. })) => {
            let is_out = crate::rollback::is_still_out(view, run);
            format!(": {message}{}", if is_out { "; it is still out" } else { "" })
        }
        (Phase::Failed, None) => {
            let out = if run.out { "; it is still out" } else { "" };
            format!(": {}{out}", out_of_time(view, node, run))
        }
        (Phase::Running, _) if view.job.stage().is_some() => {
            let held = reason
                .map(|it| format!("; its next claim waits: {}", it.text(view.job.topology())));
            view.progress.get(&node).map(|it| format!(": {it}")).into_iter().chain(held).collect()
        }
        _ => String::new(),
    };
    format!("{key} is {}{more}", run.phase.word())
}

/// [`explain`] as JSON: `job`, `node`, `state`, and `reason` where it waits.
pub fn explain_json(
    view: &JobView,
    node: NodeId,
    reason: Option<&Reason>,
    now: u64,
    running: bool,
) -> Value {
    let run = view.job.nodes().get(&node);
    let outside = if view.created.targets.contains(&node) { "other stage" } else { "no target" };
    let waits = reason.filter(|_| run.is_some_and(|run| run.phase == Phase::Waiting));
    json!({
        "format": 1,
        "job": view.created.job.0,
        "node": view.key(node).0,
        "state": run.map_or(outside, |run| run.phase.word()),
        "text": explain(view, node, reason, now, running),
        "reason": waits.map(|reason| reason_json(view.job.topology(), reason)),
    })
}
