//! What a plan says of its windows.
use crate::{counted, timestamp};
use quorate_journal::Created;
use quorate_ring::NodeId;
use quorate_schedule::{Fit, Forecast, Moment, Windows};
use serde_json::{Value, json};

/// Lines of a plan's head.
pub(crate) fn forecast_text(created: &Created, forecast: &Forecast) -> String {
    let starts = match &forecast.starts {
        Some(_) if forecast.is_open => "now",
        Some(starts) => &starts.shown,
        None => "never: no window opens any more",
    };
    let closes = forecast.closes.as_ref().map(|at| format!("; that window closes {}", at.shown));
    let fit = match &forecast.fit {
        Some(fit) => fit_lines(fit).join("\n         "),
        None => "unknown: no earlier job of this command tells how long nodes take".into(),
    };
    let (windows, closes) = (&created.policy.windows, closes.unwrap_or_default());
    format!("windows  {windows}\nstarts   {starts}{closes}\nfit      {fit}\n")
}

fn fit_lines(fit: &Fit) -> Vec<String> {
    let mut lines = vec![match &fit.ends {
        Some(ends) => format!("the job ends about {}, if nodes take as long as before", ends.shown),
        None => "no node starts".into(),
    }];
    for (nodes, what) in [
        (&fit.unknown, "without a past duration, counted as the slowest"),
        (&fit.run_over, "would still run when a window closes"),
        (&fit.later, "would wait for a later window"),
        (&fit.left, "wouldn't start before the last window has passed"),
    ] {
        if !nodes.is_empty() {
            lines.push(format!("{} {what}", counted(nodes.len(), "node")));
        }
    }
    lines
}

/// The member `windows` of a plan.
pub(crate) fn forecast_json(created: &Created, forecast: &Forecast) -> Value {
    let time = |moment: &Option<Moment>| json!(moment.as_ref().map(|it| timestamp(it.at)));
    let names = |nodes: &[NodeId]| -> Value {
        nodes.iter().map(|node| created.hosts[node.index()].key.0.as_str()).collect()
    };
    let fit = |fit: &Fit| {
        json!({
            "ends": time(&fit.ends),
            "unknown": names(&fit.unknown),
            "run_over": names(&fit.run_over),
            "later": names(&fit.later),
            "left": names(&fit.left),
        })
    };
    let mut value = windows_json(&created.policy.windows);
    value["starts"] = time(&forecast.starts);
    value["closes"] = time(&forecast.closes);
    value["fit"] = json!(forecast.fit.as_ref().map(fit));
    value
}

/// Windows as they were typed.
pub(crate) fn windows_json(windows: &Windows) -> Value {
    json!({ "between": windows.between, "not_between": windows.not_between })
}
