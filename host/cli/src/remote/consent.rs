//! Asks the questions that a server cannot ask itself.
use super::api_client::ApiError;
use crate::{
    command_line::CommandCall,
    consent::{ask_instead_of, count_down},
};
use quorate_engine::EngineError;
use quorate_fleet::TaskRequest;
use quorate_schedule::Impact;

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

/// Gives time to cancel a command that may stop nodes without the quorum check. The server reads
/// the ring only when the task begins, which is too late for that.
pub(super) async fn warn_of_outage(call: &CommandCall<'_>) -> Result<(), EngineError> {
    let (spec, is_declared) = (&call.spec, call.manifest.impact == quorate_contract::Impact::Down);
    let stops_nodes = spec.impact.map_or(is_declared, |impact| impact == Impact::Down);
    let is_risky = stops_nodes && spec.order.strategy.as_deref() == Some("all") && !spec.force;
    let warning = "--strategy all runs on all targets at once, so the whole cluster may be down";
    match call.is_plan || !is_risky || count_down(call.show.output, &[warning.into()]).await {
        true => Ok(()),
        false => Err(EngineError::not_started("cancelled; nothing was changed")),
    }
}
