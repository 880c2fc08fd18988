//! The records about a cluster's duties, as the parts of events.
use super::audience::Audience::{self, Audit, Log};
use quorate_fleet::DutyChange;
use serde_json::{Value, json};

/// Returns an event's name, audience, sentence and keys.
pub(super) fn parts(change: &DutyChange) -> (&'static str, Audience, String, Value) {
    match change {
        DutyChange::OnRecord(duties) => {
            let found = Vec::from_iter(duties.iter().map(|duty| format!("a {duty}"))).join(" and ");
            let found = if found.is_empty() { "no backup and no repair" } else { &found };
            let text = format!("the cluster has {found} on record");
            ("on-record", Audit, text, json!({ "kinds": duties }))
        }
        DutyChange::Waived(duty, waiver) => {
            let text = format!("the warning of a missing {duty} is waived: {}", waiver.reason);
            ("waived", Log, text, json!({ "kind": duty, "reason": waiver.reason }))
        }
        DutyChange::WaiverEnded(duty) => {
            let text = format!("the warning of a missing {duty} is no longer waived");
            ("waiver-ended", Log, text, json!({ "kind": duty }))
        }
    }
}
