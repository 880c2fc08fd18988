//! Routes that list and pause the schedules and tasks of a token.
use super::{call::Call, token_admin::revocation};
use crate::{
    http::reply::Reply,
    json::{schedule_in, task_json},
    problem::Problem,
};
use hyper::StatusCode;
use quorate_fleet::{Fleet, Record, Token, TokenWork, normalize_author};
use quorate_rest as rest;

/// Answers with somebody's work. `pause` has the records that are about to pause it.
fn answer(
    fleet: &Fleet,
    (work, tokens): (TokenWork<'_>, Vec<String>),
    pause: Option<&[Record]>,
    now: u64,
) -> Reply {
    let changed = fleet.tasks_after(pause.unwrap_or_default(), now);
    let schedules = work.schedules.into_iter().cloned().map(|mut schedule| {
        schedule.spec.paused |= pause.is_some();
        schedule_in(fleet, &schedule)
    });
    let tasks = work.tasks.into_iter().map(|task| changed.get(&task.id).unwrap_or(task));
    let tasks = tasks.map(|task| task_json(task, None, now)).collect();
    Reply::json(&rest::TokenWork { schedules: schedules.collect(), tasks, tokens })
}

fn work_and_tokens<'a>(fleet: &'a Fleet, name: &str, now: u64) -> (TokenWork<'a>, Vec<String>) {
    (fleet.work_of(name), fleet.tokens_of(name, now).map(|token| token.name.clone()).collect())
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
    let (fleet, now) = (call.state.fleet(), call.state.now());
    Ok(answer(&fleet, work_and_tokens(&fleet, call.name(), now), None, now))
}

pub(super) async fn pause(call: Call) -> Result<Reply, Problem> {
    check_is_known(&call).await?;
    let name = call.name().to_owned();
    call.commit(move |fleet, caller, now| {
        let found = work_and_tokens(fleet, &name, now);
        let records = fleet.pause_work(caller, &name, found.0.clone())?;
        let reply = answer(fleet, found, Some(&records), now);
        Ok((records, reply))
    })
    .await
}

pub(super) async fn revoke(call: Call) -> Result<Reply, Problem> {
    let (name, pauses) = (call.name().to_owned(), call.query.switch("pause") == Some(true));
    call.commit(move |fleet, caller, now| {
        let mut records = revocation(fleet, &name, now)?;
        let name = fleet.tokens.get(&name).map_or(name, Token::author_name);
        // The person `admin~1` has nothing to do with the token `admin`.
        let work = fleet.work_by_author().remove(name.as_str()).unwrap_or_default();
        let pause = pauses.then(|| fleet.pause_work(caller, &name, work.clone())).transpose()?;
        let reply = answer(fleet, (work, Vec::new()), pause.as_deref(), now);
        records.extend(pause.unwrap_or_default());
        Ok((records, reply))
    })
    .await
}
