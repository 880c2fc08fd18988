//! `plugin why`: lists a job's calls with their results, and who allowed them.
use super::describe;
use crate::{
    args::{DisplayArgs, OutputFormat},
    terminal_client::{Passwords, open_session},
    ui::stdout_stderr::print_line,
};
use quorate_engine::{Capability, EngineError};
use quorate_journal::{CallResult, CallStatus};
use quorate_spec::shell_quote;
use quorate_views::{CallReport, ReportedCall, ReportedCommand, counted};
use serde_json::json;

/// The maximum number of nodes that are named. More are only counted.
const MAX_NAMED_NODES: usize = 3;
/// The number of attributes up to which a read over JMX is shown whole.
const MAX_NAMED_ATTRIBUTES: usize = 10;

/// Prints the calls of a job on this machine. Returns the exit code.
pub(crate) async fn why(job: &str, output: OutputFormat) -> Result<u8, EngineError> {
    let session = open_session(DisplayArgs::default(), Passwords::default())?;
    let job = session.store.find(job).await?;
    let view = session.view(&job).await?;
    print_call_report(&session.call_report(&view).await?, output);
    Ok(0)
}

/// Prints a report as text or as JSON.
pub(crate) fn print_call_report(report: &CallReport, output: OutputFormat) {
    match output {
        OutputFormat::Json => print_line(&json!(report).to_string()),
        OutputFormat::Text => {
            // A plugin's text must not pass for a line of its own.
            for line in report_lines(report) {
                print_line(&line.replace(char::is_control, " "));
            }
        }
    }
}

fn report_lines(report: &CallReport) -> Vec<String> {
    let ReportedCommand { name, version, sha256, bundled } = &report.command;
    let mut lines = vec![format!("job {}: {name} {version}, SHA-256 {sha256}", report.job)];
    lines.push(match &report.plugin {
        Some(grant) => {
            let granted = describe::grant_text(&grant.by, &grant.capabilities, grant.at_ms);
            format!("plugin {name}, {granted}")
        }
        None if *bundled => "built-in command: needs no grant".into(),
        None => "script: needs no grant".into(),
    });
    for (scope, list) in report.plugin.iter().flat_map(|grant| grant.scopes.lists()) {
        let entries = if list.is_empty() { "none" } else { &describe::join_names(list) };
        lines.push(format!("  {scope}: {entries}"));
    }
    if report.actions.is_empty() {
        lines.push("nothing ran on any node".into());
    }
    for call in &report.actions {
        lines.extend(call_lines(
            call.capability.as_deref().unwrap_or("?"),
            &action_text(call),
            call,
        ));
    }
    for (label, calls) in [("reported", &report.reports), ("refused", &report.refusals)] {
        lines.extend(calls.iter().flat_map(|call| call_lines(label, &call.argv.join(" "), call)));
    }
    if report.refused > 0 {
        lines.push(format!("quorate refused {}", counted(report.refused, "call")));
    }
    lines
}

fn action_text(call: &ReportedCall) -> String {
    let script = call.script.as_ref().map(|text| {
        let first = text.lines().find(|line| !line.trim().is_empty() && !line.starts_with("#!"));
        let length = counted(text.lines().count(), "line");
        format!("{} ({length})", shell_quote(first.unwrap_or_default()))
    });
    let is_used = |capability: &Capability| call.capability.as_deref() == Some(capability.name());
    let shown = if is_used(&Capability::Jmx) { 1 + 2 * MAX_NAMED_ATTRIBUTES } else { usize::MAX };
    let words = call.argv.iter().take(shown).map(|word| shell_quote(word));
    let mut text = Vec::from_iter(script.into_iter().chain(words)).join(" ");
    if call.argv.len() > shown {
        text += &format!(" and {} more (see --output json)", (call.argv.len() - shown) / 2);
    }
    if [Capability::Cql, Capability::CqlChange].iter().any(is_used) {
        let login = call.login.as_deref().map_or_else(|| "the job's login".into(), shell_quote);
        text += &format!("  as {login}");
    }
    // The line begins with the block's interface already.
    if let Some((_, function)) = call.block.as_ref().and_then(|block| block.split_once('.')) {
        text = format!("{function}: {text}");
    }
    if !call.secrets.is_empty() {
        text += &format!("  with {}", call.secrets.join(", "));
    }
    text
}

/// Returns one line for a call that always succeeded, and otherwise one more for each result.
fn call_lines(label: &str, text: &str, call: &ReportedCall) -> Vec<String> {
    let nodes = match call.nodes.len() {
        0..=MAX_NAMED_NODES => call.nodes.join(", "),
        many => counted(many, "node"),
    };
    let mut line = format!("{label:<9} {text}  on {nodes}");
    if call.times != call.nodes.len() {
        line += &format!(", {} times", call.times);
    }
    if call.results.iter().all(|result| result.status == CallStatus::Ok) {
        return vec![line + ": ok"];
    }
    [line].into_iter().chain(call.results.iter().map(result_line)).collect()
}

fn result_line(CallResult { status, message, times }: &CallResult) -> String {
    let status = match status {
        CallStatus::Ok => "ok",
        CallStatus::Failed => "failed",
        CallStatus::Refused => "refused",
        CallStatus::Unknown => "unknown",
    };
    let separator = if message.is_empty() { "" } else { ": " };
    format!("{:<9} {times} {status}{separator}{message}", "")
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_journal::{JobView, decode};

    #[test]
    fn report_has_results_logins_reports_and_refusals() {
        let journal =
            include_str!("../../../../../tests/golden/93571e54/journals/narrow-grants.jsonl");
        let records = Vec::from_iter(journal.lines().map(|line| decode(line).unwrap()));
        let report = CallReport::new(&JobView::fold(&records).unwrap(), &records, false).unwrap();
        let lines = report_lines(&serde_json::from_value(json!(report)).unwrap());
        let text = Vec::from_iter(lines.iter().flat_map(|line| line.split_whitespace())).join(" ");
        for expected in [
            "tables: k writable-tables: none",
            "shell keytool with KEY={quorate:secret:key}, {quorate:secret:key} as input on",
            "service stop: nodetool drain on 192.0.2.1 1 failed: not found",
            "peer-files read /srv/a on 192.0.2.2 1 refused: leads out",
            "'DROP ROLE a' as the job's login on 192.0.2.1 1 failed: unauthorized",
            "'DROP ROLE a' as cassandra with {quorate:default-password} on 192.0.2.1: ok",
            "machines stop 192.0.2.2 on 192.0.2.1 1 refused: it is up",
            "jmx read d:k=a Value d:k=b Value on 192.0.2.2 1 failed: no such bean",
            "jmx names 'd:*' on 192.0.2.1, 2 times 1 ok 1 failed: the port is closed",
            "reported full repair of ranges of k, tables t on 192.0.2.1, 2 times: ok",
            "reported complete backup on",
            "refused cql.query on 192.0.2.1, 2 times 2 refused: not listed",
            "quorate refused 5 calls",
        ] {
            assert!(text.contains(expected), "{expected}: {lines:#?}");
        }
    }
}
