//! Runs the request of a person in several groups with the rights of one group at a time.
//!
//! No handler ever sees rights that no single group gives. A handler that answers 403 or 404 has
//! changed nothing, so the next group may try.
use super::{
    call::Call,
    idempotency::KeysInUse,
    route::{Access, Action, Route, RouteHandler},
};
use crate::{http::reply::Reply, problem::Problem};
use hyper::StatusCode;
use quorate_fleet::Refusal;

pub(super) async fn run(
    call: Call,
    route: &Route,
    handler: RouteHandler,
    keys: &KeysInUse,
) -> Result<Reply, Problem> {
    let Action::Call(access, _) = route.action else { return Err(Problem::internal()) };
    if call.token.owner.groups.is_empty() || access == Access::Viewer && route.method == "GET" {
        return keys.run_once(call, handler).await;
    }
    let (mut tokens, mut refusals) = (call.token.by_group(), Vec::new());
    tokens.retain(|token| access.check(token).is_ok());
    for token in tokens {
        match keys.run_once(Call { token, ..call.clone() }, handler).await {
            Err(problem) if matches!(problem.status.as_u16(), 403 | 404) => refusals.push(problem),
            result => return result,
        }
    }
    // A group that has the cluster gives the best reason.
    let rank = |problem: &Problem| {
        (visible_cluster(&call, problem).is_some(), problem.status != StatusCode::FORBIDDEN)
    };
    let problem = refusals.into_iter().min_by_key(rank).ok_or_else(Problem::internal)?;
    let Some(cluster) = visible_cluster(&call, &problem) else { return Err(problem) };
    let text = format!("none of your groups allows this request, which concerns cluster {cluster}");
    let hint = "ask an admin for the right; if you have it, name one cluster at a time";
    Err(Refusal::forbidden("role-needed", text, hint).into())
}

/// Returns the cluster of an object that one group did not find, but that the person can see.
fn visible_cluster(call: &Call, problem: &Problem) -> Option<String> {
    let (fleet, caller) = (call.state.fleet(), &call.all_groups);
    Some(match problem.code {
        "unknown-cluster" => fleet.cluster_for(caller, &problem.error.at).ok()?.name.clone(),
        "unknown-schedule" => fleet.schedule_for(caller, call.name()).ok()?.spec.cluster.clone(),
        "unknown-finding" => fleet.finding_for(caller, call.name()).ok()?.cluster.clone(),
        _ => return None,
    })
}
