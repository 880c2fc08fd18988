//! Commands that only read.
use crate::{
    place::{Place, Reached},
    remote::{self, Script},
    shell::{Input, Shell},
};
use quorate_ports::{Answer, Exit, FaultKind, Query};
use quorate_ssh::{Fault, Output, Stay, one_line};
use std::time::Duration;
use tokio::time::timeout;

/// How long output may still arrive after the program's end. What it left running may hold the
/// streams open for ever.
const AFTER_EXIT: Duration = Duration::from_secs(1);

/// Runs a query; again, once, where a connection turns out to be dead before the query has begun.
pub(crate) async fn query(place: Place<'_>, query: &Query) -> Result<Answer, Fault> {
    let script = remote::query(query, place.root())?;
    let mut again = true;
    loop {
        let reached = place.reach().await?;
        let mut began = false;
        let run = run(place, &reached, query, script.clone(), &mut began);
        let result = match timeout(query.timeout, run).await {
            Ok(result) => result,
            Err(_) => {
                return Err(Fault::new(
                    FaultKind::TimedOut,
                    format!(
                        "{} did not answer within {} ms",
                        query.argv[0],
                        query.timeout.as_millis()
                    ),
                ));
            }
        };
        match result {
            Err(fault) if fault.kind == FaultKind::Disconnected && !began && again => again = false,
            result => return result,
        }
    }
}

async fn run(
    place: Place<'_>,
    reached: &Reached<'_>,
    query: &Query,
    script: Script,
    began: &mut bool,
) -> Result<Answer, Fault> {
    let mut shell = reached.open(Stay::Brief).await?;
    let mark = script.mark.clone();
    shell.start(script, Input::Open);
    let mut answer = Answer { exit: Exit::Code(0), stdout: Vec::new(), stderr: Vec::new() };
    let mut exit = None;
    loop {
        let output = next(&mut shell, exit).await;
        *began |= shell.began();
        match output? {
            Output::Stdout(bytes) => append(&mut answer.stdout, &bytes, query, "output")?,
            Output::Stderr(bytes) => append(&mut answer.stderr, &bytes, query, "errors")?,
            Output::Exit(how) => exit = Some(how),
            Output::Closed => break,
        }
    }
    if !query.private.is_empty()
        && let Some(why) = answer.stderr.strip_prefix(format!("{mark} ").as_bytes())
    {
        let (why, hint) = place.cured(&one_line(&String::from_utf8_lossy(why)));
        let message = format!("a private file can't be laid down on {}: {why}", place.name());
        return Err(Fault::new(FaultKind::Node, message).hint(hint));
    }
    match exit {
        Some(_) if !shell.began() => Err(shell.silent(exit)),
        Some(exit) => Ok(Answer { exit, ..answer }),
        None if !shell.began() => Err(shell.silent(None)),
        None => Err(shell.broken()),
    }
}

async fn next(shell: &mut Shell, exit: Option<Exit>) -> Result<Output, Fault> {
    match exit {
        None => shell.next().await,
        Some(_) => timeout(AFTER_EXIT, shell.next()).await.unwrap_or(Ok(Output::Closed)),
    }
}

fn append(stream: &mut Vec<u8>, bytes: &[u8], query: &Query, name: &str) -> Result<(), Fault> {
    if stream.len() + bytes.len() > query.max_output {
        return Err(Fault::new(
            FaultKind::TooMuchOutput,
            format!("{} printed more than {} bytes of {name}", query.argv[0], query.max_output),
        ));
    }
    stream.extend_from_slice(bytes);
    Ok(())
}
