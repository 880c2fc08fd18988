//! Asks the questions that a server cannot ask itself.
use super::{
    api_client::{ApiClient, ApiError, encoded},
    inspection::fetch_plan,
    requests::ClusterTarget,
};
use crate::{
    command_line::CommandCall,
    consent::{ask_instead_of, count_down},
};
use quorate_engine::EngineError;
use quorate_fleet::TaskRequest;
use quorate_rest::Cluster;
use quorate_schedule::Impact;
use quorate_spec::PROTECT_SETTING;
use quorate_views::OutageRefusal;

/// Sends a task's request, with each consent that the server wants.
pub(super) fn send_with_consent<T>(
    request: &TaskRequest,
    mut send: impl FnMut(TaskRequest) -> Result<T, ApiError>,
) -> Result<T, ApiError> {
    let mut request = request.clone();
    ask_and_resend(&[], |typed| {
        request.confirm.extend(typed);
        send(request.clone())
    })
}

/// Calls `send`, and again with each cluster's name that the operator types after `details`. A
/// refusal for lack of consent has begun nothing, on any cluster.
pub(super) fn ask_and_resend<T>(
    details: &[String],
    mut send: impl FnMut(Option<String>) -> Result<T, ApiError>,
) -> Result<T, ApiError> {
    let mut typed = None;
    loop {
        let failure = match send(typed) {
            Err(failure) if failure.code.as_deref() == Some("consent-needed") => failure,
            answer => return answer,
        };
        let cluster = failure.error.at.clone();
        if let Err(error) = ask_instead_of((*failure.error).clone(), &cluster, details) {
            return Err(ApiError { error: Box::new(error), ..failure });
        }
        typed = Some(cluster);
    }
}

/// Refuses an outage of a protected cluster before any question. If the dry run fails, the server
/// still refuses the task when it begins.
fn check_outage(client: &ApiClient, name: &str, request: &TaskRequest) -> Result<(), EngineError> {
    let Ok(report) = fetch_plan(client, name, request, true, false) else { return Ok(()) };
    match serde_json::from_value(report.result["checks"]["outage_refusal"].clone()) {
        Ok(OutageRefusal { text, hints }) => Err(EngineError::not_started(text).hints(hints)),
        Err(_) => Ok(()),
    }
}

/// Gives time to cancel a command that may stop nodes without the quorum check. The server reads
/// the ring only when the task begins, which is too late for that.
pub(super) async fn warn_of_outage(
    client: &ApiClient,
    target: &ClusterTarget,
    request: &TaskRequest,
    call: &CommandCall<'_>,
) -> Result<(), EngineError> {
    let (spec, is_declared) = (&call.spec, call.manifest.impact == quorate_contract::Impact::Down);
    let stops_nodes = spec.impact.map_or(is_declared, |impact| impact == Impact::Down);
    let is_risky = stops_nodes && spec.order.strategy.as_deref() == Some("all") && !spec.force;
    if call.is_plan || !is_risky {
        return Ok(());
    }
    for name in target.names(client)? {
        let cluster = client.get::<Cluster>(&format!("/clusters/{}", encoded(&name)))?;
        if cluster.settings[PROTECT_SETTING] == true {
            check_outage(client, &name, request)?;
        }
    }
    let warning = "--strategy all runs on all targets at once, so the whole cluster may be down";
    match count_down(call.show.output, &[warning.into()]).await {
        true => Ok(()),
        false => Err(EngineError::not_started("cancelled; nothing was changed")),
    }
}
