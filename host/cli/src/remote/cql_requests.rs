//! `cql` and `stress` through a server. A request runs at most once, and no stream is resumed.
use super::{
    api_client::{ApiClient, ApiError, encoded, error_with_exit_code, with_query},
    consent::ask_and_resend,
    requests::{from_spec, refused_flags},
    server_jobs::on_thread,
    task_stream::{Frame, MAX_SILENCE, read_frame},
};
use crate::{
    args::{NodeFilterArgs, StatementArgs, StressArgs},
    error_output,
    ui::stdout_stderr::eprint_line,
    verbs::{self, cql::caller_and_spec},
};
use quorate_engine::{CqlOutput, EngineError};
use quorate_rest::{Message, Problem, StatementOutput, Token};
use quorate_spec::{Spec, is_read_only_cql};
use serde::Deserialize;
use serde_json::{Value, json};
use std::{io::BufReader, thread};
use tokio::{sync::mpsc, time::timeout};

pub(super) async fn cql(client: &ApiClient, args: &StatementArgs) -> Result<u8, EngineError> {
    let (caller, spec) = caller_and_spec(&args.connection, &args.filter);
    let request = verbs::cql::read_request(args, &caller)?;
    let (_, path) = paths(client, &spec, &args.filter, "cql")?;
    let broken = |why: String| match is_read_only_cql(&request.statements) {
        true => EngineError::unreadable(format!("cannot read the result: {why}")).hint("try again"),
        false => EngineError::lost(format!("the result is unknown: {why}"))
            .hint("statements without a result above may have been applied; check that first"),
    };
    let (sender, mut outputs) = mpsc::channel(1);
    let print = async {
        while let Some(output) = outputs.recv().await {
            verbs::cql::print_output(&output, args.output);
        }
    };
    let run = receive(client, path, json!(request), request.consent_details()?, sender, broken);
    tokio::join!(run, print).0.map(|()| 0)
}

pub(super) async fn stress(client: &ApiClient, args: &StressArgs) -> Result<u8, EngineError> {
    let request = verbs::stress::read_request(args)?;
    let (_, spec) = caller_and_spec(&args.connection, &args.filter);
    let (resource, path) = paths(client, &spec, &args.filter, "stress")?;
    let broken = |why| EngineError::lost(format!("the result of the stress is unknown: {why}"));
    let stop = || {
        let (client, resource) = (client.clone(), resource.clone());
        let stopped = on_thread(move || Ok(client.call("DELETE", &resource, &[], None)?));
        tokio::spawn(async {
            if let Err(error) = stopped.await {
                eprint_line(&error_output::text(&error.hint("press Ctrl-C again to leave")));
            }
        });
    };
    let (sender, outputs) = mpsc::channel(1);
    let run = receive(client, path, json!(request), Vec::new(), sender, broken);
    verbs::stress::follow(run, outputs, args.output, stop).await
}

/// Returns the verb's path on the one selected cluster, without and with its query.
fn paths(
    client: &ApiClient,
    spec: &Spec,
    filter: &NodeFilterArgs,
    verb: &str,
) -> Result<(String, String), EngineError> {
    let (target, request) = from_spec(spec)?;
    if !request.without.is_empty() {
        return Err(refused_flags("--without on this verb", false));
    }
    let [name] = &target.names(client)?[..] else {
        let what = format!("`{verb}` needs one cluster, but several have these labels");
        return Err(EngineError::usage(what).hint("use -c NAME"));
    };
    // A server that is down must not look like a request with an unknown result.
    client.get::<Token>("/me")?;
    let resource = format!("/clusters/{}/{verb}", encoded(name));
    let nodes = request.host.into_iter().map(|host| ("host", host));
    let path = with_query(&resource, nodes.chain(filter.query()));
    Ok((resource, path))
}

/// Posts a request, and passes its events to `outputs`. `broken` words the error for a connection
/// that ends before the request does.
async fn receive(
    client: &ApiClient,
    path: String,
    mut body: Value,
    consent_details: Vec<String>,
    outputs: mpsc::Sender<CqlOutput>,
    broken: impl Fn(String) -> EngineError,
) -> Result<(), EngineError> {
    let client = client.clone();
    let post = move || {
        let headers = [("content-type", "application/json")];
        Ok(ask_and_resend(&consent_details, |typed| {
            if let Some(cluster) = typed {
                body["confirm"] = json!([cluster]);
            }
            client.send("POST", &path, &headers, body.to_string().as_str())
        }))
    };
    let response = match on_thread(post).await? {
        Ok(response) => response,
        Err(ApiError { code: None, error, .. }) => return Err(broken(error.message)),
        Err(refusal) => return Err(refusal.into()),
    };
    // The HTTP client blocks, and has no time limit for a single read.
    let (sender, mut frames) = mpsc::channel(1);
    let read = move || {
        let mut reader = BufReader::new(response.into_body().into_reader());
        while sender.blocking_send(read_frame(&mut reader)).is_ok() {}
    };
    thread::Builder::new().name("events".into()).spawn(read).map_err(EngineError::lost)?;
    loop {
        let frame = timeout(MAX_SILENCE, frames.recv()).await.ok().flatten();
        let frame = frame.ok_or_else(|| broken("the server is not responding".into()))?;
        let Frame { name, data, .. } = frame.map_err(|error| broken(error.to_string()))?;
        if name.is_empty() {
            continue;
        }
        let unreadable = |error: serde_json::Error| broken(error.to_string());
        let event: Value = serde_json::from_str(&data).map_err(unreadable)?;
        match name.as_str() {
            "end" => return Ok(()),
            "error" => return Err(to_error(Problem::deserialize(&event).map_err(unreadable)?)),
            "message" => {
                let Message { text } = Message::deserialize(&event).map_err(unreadable)?;
                eprint_line(&format!("quorate: {text}"));
            }
            "output" => {
                let event = StatementOutput::deserialize(&event).map_err(unreadable)?;
                let output = CqlOutput { text: event.text, json: event.result };
                outputs.send(output).await.map_err(EngineError::lost)?;
            }
            _ => {}
        }
    }
}

fn to_error(Problem { detail, at, hint, exit_code: code, .. }: Problem) -> EngineError {
    let mut lines = detail.lines();
    let error = error_with_exit_code(code, lines.next().unwrap_or_default());
    let error = if code == 1 { error.others_started() } else { error };
    error
        .causes(lines.map(|line| line.trim().into()))
        .at(at.unwrap_or_default())
        .hints(hint.lines())
}
