//! `server alarms`.
use super::{
    api_client::ApiClient,
    listing::{cell, print_as, time_cell},
    received::Received,
};
use crate::args::FormatArg;
use quorate_engine::EngineError;
use quorate_rest::Alarm;
use serde_json::json;

pub(super) fn run(format: FormatArg, client: &ApiClient) -> Result<(), EngineError> {
    let alarms = match client.list::<Alarm>("/alarms") {
        Err(failure) if failure.is_server_too_old() => {
            return Err(EngineError::unreadable("the server is too old to list its alarms")
                .hint("upgrade the server, or read its log"));
        }
        listed => listed?,
    };
    print_as(format, &alarms_text(&alarms), json!({ "alarms": alarms }));
    Ok(())
}

fn alarms_text(alarms: &[Received<Alarm>]) -> String {
    if alarms.is_empty() {
        return "the server has no alarm; `quorate cluster list` shows the clusters".into();
    }
    let entry = |alarm: &Received<Alarm>| {
        let [severity, kind, text] = [&alarm.severity, &alarm.kind, &alarm.text].map(cell);
        let on = alarm.server.as_ref().map(|name| format!(" on {}", cell(name)));
        let (on, since) = (on.unwrap_or_default(), time_cell(&alarm.since));
        format!("{severity}: {kind}{on}, since {since} UTC\n  {text}")
    };
    Vec::from_iter(alarms.iter().map(entry)).join("\n")
}
