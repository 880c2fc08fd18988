//! Routes that list and pause the schedules and tasks of a token.
use super::{call::Call, token_admin::revocation};
use crate::{
    http::reply::Reply,
    json::{schedule_json, task_json},
    problem::Problem,
};
use hyper::StatusCode;
use quorate_fleet::{Fleet, Record, Token, normalize_author};
use quorate_rest as rest;

/// Answers with somebody's work. `pause` has the records that are about to pause it.
fn answer(fleet: &Fleet, name: &str, pause: Option<&[Record]>, now: u64) -> Reply {
    let (work, changed) = (fleet.work_of(name), fleet.tasks_after(pause.unwrap_or_default(), now));
    let schedules = work.schedules.into_iter().cloned().map(|mut schedule| {
        schedule.spec.paused |= pause.is_some();
        schedule_json(&schedule)
    });
    let tasks = work.tasks.into_iter().map(|task| changed.get(&task.id).unwrap_or(task));
    let tasks = tasks.map(|task| task_json(task, None, now)).collect();
    Reply::json(&rest::TokenWork { schedules: schedules.collect(), tasks })
}

/// Refuses a name that no token or person has had. Only the audit log has revoked tokens.
async fn check_is_known(call: &Call) -> Result<(), Problem> {
    let (state, name) = (&call.state, normalize_author(call.name()));
    let is_in_fleet = state.fleet().knows_author(&name);
    let archived = state.fleet().archived_until;
    let head = state.head.borrow().seq;
    if is_in_fleet || state.reader.has_token_entry(&name, archived + 1..head + 1).await? {
        return Ok(());
    }
    // The text leaves out the name, because it may be a token's secret.
    let text = "the server knows no token or person of this name";
    let hint = "compare it with `quorate token list`, and the column BY of `quorate audit`";
    Err(Problem::new(StatusCode::NOT_FOUND, "unknown-token", text, hint))
}

pub(super) async fn list(call: Call) -> Result<Reply, Problem> {
    check_is_known(&call).await?;
    Ok(answer(&call.state.fleet(), call.name(), None, call.state.now()))
}

pub(super) async fn pause(call: Call) -> Result<Reply, Problem> {
    check_is_known(&call).await?;
    let name = call.name().to_owned();
    call.commit(move |fleet, caller, now| {
        let records = fleet.pause_work_of(caller, &name)?;
        let reply = answer(fleet, &name, Some(&records), now);
        Ok((records, reply))
    })
    .await
}

pub(super) async fn revoke(call: Call) -> Result<Reply, Problem> {
    let (name, pauses) = (call.name().to_owned(), call.query.switch("pause") == Some(true));
    call.commit(move |fleet, caller, now| {
        let mut records = revocation(fleet, &name, now)?;
        let name = fleet.tokens.get(&name).map_or(name, Token::author_name);
        let pause = pauses.then(|| fleet.pause_work_of(caller, &name)).transpose()?;
        let reply = answer(fleet, &name, pause.as_deref(), now);
        records.extend(pause.unwrap_or_default());
        Ok((records, reply))
    })
    .await
}
