//! Routes for queues and suspensions.
use super::{
    call::Call,
    clusters::check_command_names,
    tasks::{add_jobs, check_reason},
};
use crate::{
    http::reply::Reply,
    json::{suspension_json, task_json},
    problem::Problem,
};
use quorate_fleet::{Record, Refusal, Suspension, Token, parse_period};
use quorate_rest as rest;

const MAX_SUSPENSION_MS: u64 = 365 * 86_400_000;

pub(super) async fn get(call: Call) -> Result<Reply, Problem> {
    let (state, cluster) = (&call.state, call.cluster()?);
    let now = state.now();
    let mut tasks: Vec<_> = {
        let fleet = state.fleet();
        let queue = fleet.queue(&cluster.name, now, &state.limits);
        queue.iter().map(|(task, verdict)| task_json(task, Some(verdict), now)).collect()
    };
    add_jobs(state, &mut tasks).await?;
    let suspension = cluster.suspension.as_ref().map(suspension_json);
    Ok(Reply::json(&rest::Queue { cluster: cluster.name, suspension, tasks }))
}

/// A suspension affects every command, so a token for some commands may not change it.
fn check_all_commands(token: &Token) -> Result<(), Refusal> {
    if token.commands.is_empty() {
        return Ok(());
    }
    let message =
        format!("token {} is limited to some commands, and a suspension affects all", token.name);
    Err(Refusal::forbidden("command-not-allowed", message, "ask an admin for another token"))
}

pub(super) async fn suspend(call: Call) -> Result<Reply, Problem> {
    check_all_commands(&call.token)?;
    let cluster = call.cluster()?.name;
    let rest::NewSuspension { reason, duration, allow, let_finish } = call.json()?;
    check_reason(&reason)?;
    let ms = parse_period(&duration).map_err(|why| Refusal::invalid("duration", why))?;
    if !(1_000..=MAX_SUSPENSION_MS).contains(&ms) {
        return Err(Refusal::invalid("duration", "expected 1s to 365d").into());
    }
    check_command_names(&call, "allow", &allow).await?;
    call.commit(move |fleet, token, now| {
        fleet.cluster_for(token, &cluster)?;
        let by = token.name.clone();
        let suspension = Suspension { reason, by, since: now, until: now + ms, allow, let_finish };
        let reply = Reply::json(&suspension_json(&suspension));
        Ok((vec![Record::Suspended { cluster, suspension }], reply))
    })
    .await
}

pub(super) async fn end_suspension(call: Call) -> Result<Reply, Problem> {
    check_all_commands(&call.token)?;
    let cluster = call.name().to_owned();
    call.commit(move |fleet, token, _| {
        if fleet.cluster_for(token, &cluster)?.suspension.is_none() {
            let message = format!("cluster {cluster} is not suspended");
            return Err(Refusal::conflict("wrong-state", message, "see `quorate queue`").into());
        }
        Ok((vec![Record::SuspensionEnded { cluster }], Reply::no_content()))
    })
    .await
}
