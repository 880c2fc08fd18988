//! The records of self-healing and check-in as the parts of events.
use super::{
    audience::Audience::{self, Audit, Log, Stream, Webhook},
    findings::repair_line,
};
use quorate_fleet::{
    CheckInRecord, FindingChange, FindingEnd, FindingTask, HealingRecord, MachineRole, finding_id,
};
use quorate_views::counted;
use serde_json::{Value, json};

/// An event's name, audience, sentence and keys.
type Parts = (&'static str, Audience, String, Value);

fn changed(id: &str, change: &FindingChange) -> Parts {
    let mut details = json!({ "finding": id });
    let (name, audience, text) = match change {
        FindingChange::Diagnosed(_) => ("finding-changed", Stream, "has new evidence".into()),
        FindingChange::Queued(FindingTask { id: task, accepted_by, .. }) => {
            (details["task"], details["automatic"]) = (json!(task), json!(accepted_by.is_none()));
            let how = if accepted_by.is_some() { "is accepted" } else { "is acted on" };
            ("finding-queued", Webhook, format!("{how}, with task {task}"))
        }
        FindingChange::Withdrawn(why) => {
            ("finding-withdrawn", Log, format!("is not acted on, and its task is cancelled: {why}"))
        }
        FindingChange::TaskFailed => {
            ("finding-failed", Webhook, "is not repaired: its task has failed".into())
        }
        FindingChange::Declined => ("finding-declined", Log, "is declined".into()),
        FindingChange::Ended(end) => {
            details["end"] = json!(end);
            let text = match end {
                FindingEnd::Repaired => "is repaired",
                FindingEnd::Gone => "has ended: the fault is gone",
                FindingEnd::RuleOff => "has ended: its rule is off",
            };
            ("finding-ended", Webhook, text.into())
        }
    };
    (name, audience, format!("finding {id} {text}"), details)
}

pub(super) fn healing(record: &HealingRecord) -> Parts {
    match record {
        HealingRecord::Opened(finding) => {
            let (id, line) = (finding.id(), repair_line(finding));
            let details = json!({
                "finding": id,
                "rule": finding.rule,
                "node": finding.node,
                "evidence": finding.diagnosis.evidence,
                "line": line,
            });
            let text = format!("finding {id} ({}): {}", finding.rule, finding.summary());
            ("finding", Webhook, text, details)
        }
        HealingRecord::Changed { finding, change, .. } => changed(&finding_id(*finding), change),
        HealingRecord::Demoted { rule, .. } => {
            let text = format!("{rule} has failed twice, and only proposes until it is reset");
            ("rule-demoted", Webhook, text, json!({ "rule": rule }))
        }
        HealingRecord::BreakerTripped { clusters } => {
            let count = counted(*clusters, "cluster");
            let text =
                format!("nodes have failed in {count}; no rule acts until an admin resets it");
            (
                "breaker",
                Webhook,
                format!("the breaker has tripped: {text}"),
                json!({ "tripped": true }),
            )
        }
        HealingRecord::Reset { cluster: None } => {
            ("breaker", Webhook, "the breaker is reset".into(), json!({ "tripped": false }))
        }
        HealingRecord::Reset { cluster: Some(_) } => {
            ("rules-reset", Log, "the failures of its rules are reset".into(), json!({}))
        }
    }
}

pub(super) fn check_in(record: &CheckInRecord) -> Parts {
    match record {
        CheckInRecord::TokenCreated(it) => {
            let uses = counted(it.max_uses as usize, "machine");
            let text =
                format!("join token {} is created for {uses} in {}", it.name, it.data_center);
            ("join-token-created", Audit, text, json!({}))
        }
        CheckInRecord::TokenRevoked { token, .. } => {
            ("join-token-revoked", Audit, format!("join token {token} is revoked"), json!({}))
        }
        CheckInRecord::Reported(it) => {
            let audience = match it.answer {
                MachineRole::Known => Stream,
                MachineRole::New | MachineRole::Moved | MachineRole::Replacement => Log,
                MachineRole::Stranger => Webhook,
            };
            let (id, address, answer) = (&it.id, &it.address, it.answer.as_str());
            let details = json!({ "machine": id, "address": address, "answer": answer });
            (
                "check-in",
                audience,
                format!("machine {id} at {address} checks in: {answer}"),
                details,
            )
        }
        CheckInRecord::KeysApproved { machine, .. } => {
            let text = format!("the host keys of machine {machine} replace those of the dead node");
            ("host-keys-approved", Log, text, json!({ "machine": machine }))
        }
        CheckInRecord::Forgotten { machine, .. } => {
            let text = format!("machine {machine} is forgotten");
            ("machine-forgotten", Log, text, json!({ "machine": machine }))
        }
        CheckInRecord::Placed { placement, .. } => {
            let text = format!("the racks of {} were read", counted(placement.len(), "node"));
            ("racks-read", Audit, text, json!({}))
        }
    }
}
