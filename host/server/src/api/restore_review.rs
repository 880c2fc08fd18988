//! Routes for the review of a restored server, and the limits on all routes until then.
use super::{call::Call, route::Route};
use crate::{
    http::reply::Reply,
    json::{findings::join_token_json, schedule_in, task_json, token_json},
    problem::Problem,
};
use quorate_fleet::{Fleet, Refusal, Token};
use quorate_rest::RestoreReview;
use quorate_views::Timestamp;

/// The POST routes that work before the review. Routes with other methods begin no work.
const REVIEW_POSTS: [&str; 5] = [
    "/api/v1/review/accept",
    "/api/v1/tasks/{task}/instructions",
    "/api/v1/tokens",
    "/api/v1/tokens/{token}/pause",
    "/api/v1/tokens/{token}/revoke",
];

/// Refuses a request that must wait for the review.
pub(super) fn check_request(fleet: &Fleet, route: &Route, caller: &Token) -> Result<(), Refusal> {
    match (route.method, route.path) {
        // The monitor must see the alarm.
        (_, "/metrics") => Ok(()),
        ("POST", path) if !REVIEW_POSTS.contains(&path) => fleet.check_is_reviewed(),
        _ => fleet.check_trusts(caller),
    }
}

pub(super) async fn get(call: Call) -> Result<Reply, Problem> {
    let (state, now) = (&call.state, call.state.now());
    let restore = state.fleet().unreviewed_restore().cloned();
    let Some(restore) = restore else { return Ok(Reply::json(&RestoreReview::default())) };
    let mut tasks = Vec::new();
    for id in &restore.tasks {
        tasks.extend(state.task(id).await?.map(|task| task_json(&task, None, now)));
    }
    let fleet = state.fleet();
    let join_tokens = fleet.check_ins.tokens.values().filter(|token| now < token.expires_at);
    let schedules = fleet.saved_schedules().filter(|schedule| !schedule.spec.paused);
    Ok(Reply::json(&RestoreReview {
        suspended: true,
        copied: Some(Timestamp::new(restore.copied_at)),
        restored: Some(Timestamp::new(restore.restored_at)),
        tokens: fleet.tokens.values().filter(|token| token.is_valid(now)).map(token_json).collect(),
        join_tokens: join_tokens.map(join_token_json).collect(),
        schedules: schedules.map(|schedule| schedule_in(&fleet, schedule)).collect(),
        tasks,
    }))
}

pub(super) async fn accept(call: Call) -> Result<Reply, Problem> {
    call.commit(|fleet, _, _| Ok((vec![fleet.accept_restore()?], Reply::no_content()))).await
}
