//! `stress`: puts a small load on a cluster, and prints latencies and failures.
use crate::{
    args::{OutputFormat, StressArgs},
    control::signals::SignalReceiver,
    error_output::ExitStatus,
    invoked_name::with_invoked_name,
    terminal_client::home,
    ui::stdout_stderr::{eprint_line, has_reader},
    verbs::cql::{caller_and_spec, print_output},
};
use quorate_engine::{Coordinators, CqlChannel, CqlOutput, EngineError, StressRequest};
use tokio::sync::{mpsc, watch};

/// Runs the load. Returns the exit code.
pub(crate) async fn stress(args: StressArgs) -> Result<u8, EngineError> {
    let (request, (caller, spec)) =
        (read_request(&args)?, caller_and_spec(&args.connection, &args.filter));
    let nodes = Coordinators::find(&caller, spec, home).await?;
    let (stop, stopped) = watch::channel(false);
    let (channel, outputs) = CqlChannel::new(stopped);
    follow(request.run(&nodes, channel), outputs, args.output, || {
        stop.send_replace(true);
    })
    .await
}

pub(crate) fn read_request(args: &StressArgs) -> Result<StressRequest, EngineError> {
    let request = StressRequest {
        rate: args.rate,
        duration_ms: args.duration,
        interval_ms: args.interval,
        consistency: args.consistency.clone(),
        remove: args.remove,
    };
    request.check()?;
    Ok(request)
}

/// Prints the events of `run`, and returns the exit code. A signal calls `stop` once the load has
/// begun, and a second one leaves without the summary.
pub(crate) async fn follow(
    run: impl Future<Output = Result<(), EngineError>>,
    mut outputs: mpsc::Receiver<CqlOutput>,
    format: OutputFormat,
    stop: impl Fn(),
) -> Result<u8, EngineError> {
    let print = async {
        let (mut code, mut is_stopping) = (0, false);
        let mut signals = SignalReceiver::new();
        // The first signal waits for the keyspace: without its table it would be refused later.
        let mut next = tokio::select! {
            output = outputs.recv() => output,
            _ = signals.next() => tokio::select! {
                output = outputs.recv() => {
                    is_stopping = true;
                    stop();
                    output
                }
                _ = signals.next() => return Err(EngineError::lost("interrupted while preparing")),
            },
        };
        loop {
            let mut wants_stop = !has_reader();
            if let Some(CqlOutput { json, text }) = next.take() {
                if json["event"] == "stress-summary" && json["failed"] != 0 {
                    code = ExitStatus::NodeFailed as u8;
                } else if json["stopped"] == true && !is_stopping {
                    code = ExitStatus::Stopped as u8;
                }
                print_output(&CqlOutput { json, text: with_invoked_name(&text) }, format);
            }
            tokio::select! {
                output = outputs.recv() => match output {
                    Some(output) => next = Some(output),
                    None => return Ok(code),
                },
                _ = signals.next() => match is_stopping {
                    true => return Err(EngineError::lost("interrupted before the last answers")),
                    false => wants_stop = true,
                },
            }
            if wants_stop && !std::mem::replace(&mut is_stopping, true) {
                eprint_line("quorate: stopping; waiting for the last answers");
                stop();
            }
        }
    };
    tokio::try_join!(print, run).map(|(code, ())| code)
}
