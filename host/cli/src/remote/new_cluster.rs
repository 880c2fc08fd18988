//! A command that creates a cluster from a server's template.
use super::{
    api_client::ApiClient,
    inspection::print_reports,
    received::Received,
    requests::refused_flags,
    run_tasks::send_and_follow,
    templates::{HOW_TO_ADD, NO_TEMPLATE, check_server, template_path},
};
use crate::{args::OutputFormat, command_line::CommandCall};
use quorate_engine::EngineError;
use quorate_fleet::{TaskRequest, check_plain_values};
use quorate_rest::{NewCluster, Template};
use serde_json::json;

/// Returns the only template that the token may use.
fn only_template(client: &ApiClient) -> Result<String, EngineError> {
    let all = client.list::<Template>("/templates")?;
    match &Vec::from_iter(all.iter().map(|template| template.name.clone()))[..] {
        [] => Err(EngineError::usage(NO_TEMPLATE).hint(HOW_TO_ADD)),
        [only] => Ok(only.clone()),
        names => Err(EngineError::usage("the server has several templates for a new cluster")
            .hint(format!("add --template with one of these: {}", names.join(", ")))),
    }
}

/// Plans the command, or queues it and follows its task. Returns the exit code.
pub(super) async fn run(client: &ApiClient, call: CommandCall<'_>) -> Result<u8, EngineError> {
    let CommandCall { manifest, spec, show, is_plan, is_dry_run, template, .. } = call;
    check_server(client)?;
    let request = TaskRequest::from_spec(&spec).map_err(|flags| {
        refused_flags(flags, false).hint("on a server, the template has the provider and the login")
    })?;
    check_plain_values(&request, manifest)
        .map_err(|refusal| EngineError::usage(format!("--{refusal}")).hint(refusal.hint))?;
    let path = template_path(&template.map_or_else(|| only_template(client), Ok)?);
    if is_plan {
        let path = format!("{path}/plan?verbose={}&checks={is_dry_run}", show.verbose > 0);
        let report = Received::read(client.call("POST", &path, &[], Some(&json!(request)))?.0)?;
        return Ok(print_reports(&[report], show.output == OutputFormat::Json));
    }
    let body = NewCluster { request, fail_fast: !show.detach, plan_digest: None };
    let sender = client.clone();
    send_and_follow(client, show, move || sender.post(&format!("{path}/clusters"), &body)).await
}
