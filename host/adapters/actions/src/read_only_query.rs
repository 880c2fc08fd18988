//! Runs a query, a read-only command, and returns its output and exit status.
use crate::{
    query_shells::{self, OnSilence},
    remote::{self, Script},
    script_shell::{ScriptInput, Shell},
    script_site::{ConnectedSite, ScriptSite},
};
use quorate_ports::{Exit, Query, QueryOutput, TransportErrorKind};
use quorate_ssh::{ChannelLifetime, ChannelOutput, TransportFault, one_line};
use std::time::Duration;
use tokio::time::timeout;

/// How long output may still arrive after the program's end. A process that it left running may
/// hold the streams open for ever.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(1);

/// Runs a query. Retries once if the connection turns out to be dead before the query has started.
pub(crate) async fn query(
    site: ScriptSite<'_>,
    query: &Query,
) -> Result<QueryOutput, TransportFault> {
    let script = remote::query(query, site.state_dir())?;
    let mut may_retry = true;
    loop {
        let connected = site.connect().await?;
        let mut started = false;
        let run = run_once(site, &connected, query, script.clone(), &mut started);
        let result = match timeout(query.timeout, run).await {
            Ok(result) => result,
            Err(_) => {
                return Err(TransportFault::new(
                    TransportErrorKind::TimedOut,
                    format!(
                        "{} did not answer within {} ms",
                        query.argv[0],
                        query.timeout.as_millis()
                    ),
                ));
            }
        };
        match result {
            Err(fault)
                if fault.kind == TransportErrorKind::Disconnected && !started && may_retry =>
            {
                may_retry = false
            }
            result => return result,
        }
    }
}

async fn run_once(
    site: ScriptSite<'_>,
    connected: &ConnectedSite<'_>,
    query: &Query,
    script: Script,
    started: &mut bool,
) -> Result<QueryOutput, TransportFault> {
    let mark = script.mark.clone();
    let mut shell = if query.private_files.is_empty() {
        query_shells::start(site, connected, script, OnSilence::Repeat).await?
    } else {
        // The end of the shell removes the private files.
        let mut shell = connected.open_shell(ChannelLifetime::Brief).await?;
        shell.start(script, ScriptInput::Open);
        shell
    };
    let mut answer = QueryOutput { exit: Exit::Code(0), stdout: Vec::new(), stderr: Vec::new() };
    let mut exit = None;
    loop {
        let output = next_output(&mut shell, exit).await;
        *started |= shell.has_started();
        match output? {
            ChannelOutput::Stdout(bytes) => {
                append_bounded(&mut answer.stdout, &bytes, query, "output")?
            }
            ChannelOutput::Stderr(bytes) => {
                append_bounded(&mut answer.stderr, &bytes, query, "errors")?
            }
            ChannelOutput::Exit(how) => exit = Some(how),
            ChannelOutput::Closed => break,
        }
    }
    if !query.private_files.is_empty()
        && let Some(reason) = answer.stderr.strip_prefix(format!("{mark} ").as_bytes())
    {
        let (reason, hint) = site.with_hint(&one_line(&String::from_utf8_lossy(reason)));
        let message =
            format!("cannot write a temporary file for secrets on {}: {reason}", site.label());
        return Err(TransportFault::new(TransportErrorKind::Node, message).hint(hint));
    }
    match exit {
        Some(_) if !shell.has_started() => Err(shell.not_started_fault(exit)),
        Some(exit) => {
            query_shells::keep(site, connected, shell);
            Ok(QueryOutput { exit, ..answer })
        }
        None if !shell.has_started() => Err(shell.not_started_fault(None)),
        None => Err(shell.disconnect_fault()),
    }
}

async fn next_output(
    shell: &mut Shell,
    exit: Option<Exit>,
) -> Result<ChannelOutput, TransportFault> {
    match exit {
        None => shell.next().await,
        Some(_) => timeout(DRAIN_TIMEOUT, shell.next()).await.unwrap_or(Ok(ChannelOutput::Closed)),
    }
}

fn append_bounded(
    stream: &mut Vec<u8>,
    bytes: &[u8],
    query: &Query,
    name: &str,
) -> Result<(), TransportFault> {
    if stream.len() + bytes.len() > query.max_output_bytes {
        return Err(TransportFault::new(
            TransportErrorKind::TooMuchOutput,
            format!(
                "{} printed more than {} bytes of {name}",
                query.argv[0], query.max_output_bytes
            ),
        ));
    }
    stream.extend_from_slice(bytes);
    Ok(())
}
