//! Asks the questions that a server cannot ask itself.
use super::api_client::ApiError;
use crate::{
    command_line::CommandCall,
    consent::{ask_instead_of, count_down},
};
use quorate_engine::EngineError;
use quorate_fleet::TaskRequest;
use quorate_schedule::Impact;

/// Sends a request, and again after each consent that the server wants. Such a refusal has queued
/// nothing, on any cluster.
pub(super) fn send_with_consent<T>(
    request: &TaskRequest,
    mut send: impl FnMut(TaskRequest) -> Result<T, ApiError>,
) -> Result<T, ApiError> {
    let mut request = request.clone();
    loop {
        let failure = match send(request.clone()) {
            Err(failure) if failure.code.as_deref() == Some("consent-needed") => failure,
            answer => return answer,
        };
        let cluster = failure.error.at.clone();
        if let Err(error) = ask_instead_of((*failure.error).clone(), &cluster, &[]) {
            return Err(ApiError { error: Box::new(error), ..failure });
        }
        request.confirm.push(cluster);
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
