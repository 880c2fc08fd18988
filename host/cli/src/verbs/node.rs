//! `node show` and `node log`: questions about nodes, which need not be up. Starts nothing.
use crate::{
    args::{NodeLogArgs, NodeVerb, OutputFormat},
    clock::now,
    control::signals::SignalReceiver,
    error_output::ExitStatus,
    flags_to_spec,
    invoked_name::with_invoked_name,
    terminal_client::{SurveyClient, home},
    ui::stdout_stderr::{eprint_line, has_reader, print_line},
    verbs::topology::reject_job_only_flags,
};
use quorate_engine::{Caller, ClusterSurvey, EngineError, LogRequest};
use quorate_views::{NodeLog, NodeReport, node_logs_text};
use serde_json::json;
use std::time::Duration;

/// The pause between two reads of `--follow`.
const FOLLOW_INTERVAL: Duration = Duration::from_secs(3);

/// Prints the answer. Returns the exit code.
pub(crate) async fn node(verb: NodeVerb) -> Result<u8, EngineError> {
    let look = verb.survey_args();
    reject_job_only_flags(&look, "answer")?;
    let (mut spec, passwords) = flags_to_spec::for_survey(&look);
    match &verb {
        NodeVerb::Show(args) => args.filter.apply(&mut spec.targets),
        NodeVerb::Log(args) => args.filter.apply(&mut spec.targets),
    }
    let caller = Caller::new(SurveyClient::new(passwords));
    let survey = ClusterSurvey::read_even_if_down(&caller, spec, home).await?;
    match verb {
        NodeVerb::Log(args) if args.target.is_none() => {
            Ok(print_logs(&args, &survey.node_logs(&args.request()).await?))
        }
        NodeVerb::Log(args) => print_log(&args, async |part| survey.node_log(&part).await).await,
        NodeVerb::Show(args) => {
            let reports = survey.node_reports(now()).await?;
            for report in &reports {
                print_line(&match args.output {
                    OutputFormat::Text => with_invoked_name(&report.text()),
                    OutputFormat::Json => report.json().to_string(),
                });
            }
            let is_fine = reports.iter().all(NodeReport::is_fine);
            Ok(if is_fine { 0 } else { ExitStatus::NodeFailed as u8 })
        }
    }
}

/// Prints the ends of several logs. Returns the exit code.
pub(crate) fn print_logs(args: &NodeLogArgs, logs: &[NodeLog]) -> u8 {
    match args.output {
        OutputFormat::Text => print_line(&node_logs_text(logs, args.request().since_s.is_some())),
        OutputFormat::Json => logs.iter().for_each(|log| print_line(&json!(log).to_string())),
    }
    if logs.iter().all(|log| log.problem.is_none()) { 0 } else { ExitStatus::NodeFailed as u8 }
}

/// Prints the end of a log, and with `--follow` its new lines. Returns the exit code.
pub(crate) async fn print_log(
    args: &NodeLogArgs,
    read: impl AsyncFn(LogRequest) -> Result<NodeLog, EngineError>,
) -> Result<u8, EngineError> {
    let has_time = args.request().since_s.is_some();
    let print = |log: &NodeLog| match args.output {
        OutputFormat::Text => log.lines.iter().for_each(|line| print_line(line)),
        OutputFormat::Json => print_line(&json!(log).to_string()),
    };
    let first = read(args.request()).await?;
    print(&first);
    if let Some(why) = &first.problem {
        eprint_line(&format!("error: {}: {why}", first.node));
        return Ok(ExitStatus::NodeFailed as u8);
    }
    if let Some(file) = first.file.as_ref().filter(|_| first.lines.is_empty()) {
        let what = if args.warnings { "has no warnings or errors" } else { "is empty" };
        let what = if has_time { "has no such lines in that time" } else { what };
        eprint_line(&format!("quorate: {file} {what}"));
    }
    first.gaps(has_time).iter().for_each(|gap| eprint_line(&format!("note: {gap}")));
    let (mut position, mut has_failed, mut signals) =
        (first.position, false, SignalReceiver::new());
    while args.follow && has_reader() {
        let next = LogRequest {
            lines: LogRequest::MAX_LINES,
            since_s: None,
            after: position.clone(),
            ..args.request()
        };
        let again = async {
            tokio::time::sleep(FOLLOW_INTERVAL).await;
            read(next).await
        };
        let log = tokio::select! {
            log = again => log,
            _ = signals.next() => break,
        };
        // The machine may be back at the next read.
        let log = log
            .unwrap_or_else(|error| NodeLog { problem: Some(error.message), ..NodeLog::default() });
        if let Some(why) = log.problem.as_ref().filter(|_| !has_failed) {
            eprint_line(&format!("warning: {why}; quorate keeps trying"));
        }
        if log.earlier > 0 {
            eprint_line(&format!("warning: the log grows fast; lines left out: {}", log.earlier));
        }
        if !log.lines.is_empty() {
            print(&log);
        }
        (has_failed, position) = (log.problem.is_some(), log.position.or(position));
    }
    Ok(0)
}
