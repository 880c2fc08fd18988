//! `cql`: runs statements on one node of a cluster, and prints their results.
use crate::{
    args::{ConnectionArgs, NodeFilterArgs, OutputFormat, StatementArgs},
    consent::ask_instead_of,
    flags_to_spec,
    terminal_client::{SurveyClient, home, home_path},
    ui::stdout_stderr::{eprint_line, print_line},
};
use quorate_engine::{Caller, Coordinators, CqlChannel, CqlOutput, CqlRequest, EngineError};
use quorate_spec::{Spec, cql_has_secret};
use tokio::sync::watch;

/// Runs the statements. Returns the exit code.
pub(crate) async fn cql(args: StatementArgs) -> Result<u8, EngineError> {
    let (caller, spec) = caller_and_spec(&args.connection, &args.filter);
    let request = read_request(&args, &caller)?;
    let nodes = Coordinators::find(&caller, spec, home).await?;
    // A user without a home directory has no saved clusters.
    if let Ok(home) = home_path()
        && let Some(refusal) = request.find_missing_consent(&nodes, &home)?
    {
        let cluster = refusal.at.clone();
        ask_instead_of(refusal, &cluster, &request.consent_details()?)?;
    }
    // A signal ends the process. Each result is printed as it arrives, which shows what has run.
    let (_never, stop) = watch::channel(false);
    let (channel, mut outputs) = CqlChannel::new(stop);
    let print = async {
        while let Some(output) = outputs.recv().await {
            print_output(&output, args.output);
        }
    };
    tokio::join!(request.run(&nodes, channel), print).0.map(|()| 0)
}

pub(crate) fn caller_and_spec(args: &ConnectionArgs, filter: &NodeFilterArgs) -> (Caller, Spec) {
    let (mut spec, passwords) = flags_to_spec::for_survey(&args.clone().into());
    filter.apply(&mut spec.targets);
    (Caller::new(SurveyClient::new(passwords)), spec)
}

/// Reads the statements, and checks the request.
pub(crate) fn read_request(
    args: &StatementArgs,
    caller: &Caller,
) -> Result<CqlRequest, EngineError> {
    let statements = match (&args.file, args.statement.clone().unwrap_or_default()) {
        (Some(path), _) => caller.read_file("--file", path)?.to_string(),
        (None, text) if cql_has_secret(&text) => {
            let what = "the statement may hold a password, which other users can see in `ps`";
            return Err(EngineError::usage(what)
                .hint("pass it in a file with -f FILE, or on standard input with -f -"));
        }
        (None, text) => text,
    };
    let request = CqlRequest {
        statements,
        consistency: args.consistency.clone(),
        keyspace: args.default_keyspace.clone(),
        limit: args.limit,
        page_size: args.page_size,
        timeout_ms: args.statement_timeout,
        confirm: args.confirm.clone(),
    };
    request.check()?;
    Ok(request)
}

/// Prints an event on standard output, and its warnings on standard error.
pub(crate) fn print_output(output: &CqlOutput, format: OutputFormat) {
    let warnings = output.json["warnings"].as_array().into_iter().flatten();
    for warning in warnings.filter_map(|warning| warning.as_str()) {
        eprint_line(&format!("warning: {warning}"));
    }
    match format {
        OutputFormat::Text => print_line(&output.text),
        OutputFormat::Json => print_line(&output.json.to_string()),
    }
}
