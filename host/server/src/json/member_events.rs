//! The records about one cluster of a schedule by label, as the parts of events.
use super::audience::Audience::{self, Audit, Webhook};
use quorate_fleet::{MemberChange, MemberRecord};
use serde_json::{Value, json};

/// Returns an event's name, audience, sentence and keys.
pub(super) fn parts(record: &MemberRecord) -> (&'static str, Audience, String, Value) {
    let (name, alarm) = (&record.schedule, record.member.alarm(&record.schedule));
    let keys = json!({ "schedule": name, "raised": alarm.is_some() });
    let (event, audience, what) = match record.change {
        MemberChange::Checked => ("schedule-checked", Audit, "is checked"),
        MemberChange::Saved => ("schedule-checked", Audit, "has the consent of its author"),
        MemberChange::Consented => ("schedule-alarm", Webhook, "has consent now"),
        MemberChange::Alarm => ("schedule-alarm", Webhook, "runs as it was saved again"),
    };
    (event, audience, alarm.unwrap_or_else(|| format!("schedule {name} {what}")), keys)
}
