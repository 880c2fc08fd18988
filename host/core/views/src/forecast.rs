//! Renders a plan's forecast: how the job fits its time windows.
use crate::{counted, timestamp};
use quorate_journal::JobDefinition;
use quorate_ring::NodeId;
use quorate_schedule::{WindowFit, WindowForecast, Windows, ZonedTime};
use serde_json::{Value, json};

/// Renders the forecast lines of a plan's header.
pub(crate) fn forecast_text(created: &JobDefinition, forecast: &WindowForecast) -> String {
    let starts = match &forecast.starts_at {
        Some(_) if forecast.is_open => "now",
        Some(starts) => &starts.text,
        None => "never: the last window has passed",
    };
    let closes = forecast.closes_at.as_ref().map(|at| format!("; that window closes {}", at.text));
    let fit = match &forecast.wave_fit {
        Some(fit) => fit_lines(fit).join("\n         "),
        None => "unknown: no earlier job of this command to estimate from".into(),
    };
    let (windows, closes) = (&created.policy.windows, closes.unwrap_or_default());
    format!("windows  {windows}\nbegins   {starts}{closes}\nestimate {fit}\n")
}

fn fit_lines(fit: &WindowFit) -> Vec<String> {
    let mut lines = vec![match &fit.ends_at {
        Some(ends) => format!("the job ends about {}, if nodes take as long as before", ends.text),
        None => "no node would run".into(),
    }];
    for (nodes, what) in [
        (&fit.unknown_duration, "without a past duration, counted as the slowest"),
        (&fit.overrunning, "would still run when a window closes"),
        (&fit.in_later_window, "would wait for a later window"),
        (&fit.without_window, "would not fit into any window"),
    ] {
        if !nodes.is_empty() {
            lines.push(format!("{} {what}", counted(nodes.len(), "node")));
        }
    }
    lines
}

/// Renders the member `windows` of a plan.
pub(crate) fn forecast_json(created: &JobDefinition, forecast: &WindowForecast) -> Value {
    let time = |moment: &Option<ZonedTime>| json!(moment.as_ref().map(|it| timestamp(it.at)));
    let names = |nodes: &[NodeId]| -> Value {
        nodes.iter().map(|node| created.hosts[node.index()].key.0.as_str()).collect()
    };
    let fit = |fit: &WindowFit| {
        json!({
            "ends": time(&fit.ends_at),
            "unknown": names(&fit.unknown_duration),
            "run_over": names(&fit.overrunning),
            "later": names(&fit.in_later_window),
            "left": names(&fit.without_window),
        })
    };
    let mut value = windows_json(&created.policy.windows);
    value["starts"] = time(&forecast.starts_at);
    value["closes"] = time(&forecast.closes_at);
    value["fit"] = json!(forecast.wave_fit.as_ref().map(fit));
    value
}

/// Renders windows as they were typed.
pub(crate) fn windows_json(windows: &Windows) -> Value {
    json!({ "between": windows.between, "not_between": windows.not_between })
}
