//! Routes for findings and the breaker.
use super::call::Call;
use crate::{
    http::reply::Reply,
    json::findings::{finding_json, healing_json},
    problem::Problem,
};
use quorate_fleet::{Finding, FindingTask, Record, Refusal};
use quorate_rest::{Choice, Decision, Reset};
use quorate_views::timestamp;

pub(super) async fn list(call: Call) -> Result<Reply, Problem> {
    let (query, fleet, now) = (&call.query, call.state.fleet(), call.state.now());
    let (cluster, states, before) =
        (query.text("cluster"), query.texts("state"), query.numeric_cursor()?);
    let matches = |it: &&Finding| {
        fleet.cluster_for(&call.token, &it.cluster).is_ok()
            && cluster.as_ref().is_none_or(|name| *name == it.cluster)
            && (states.is_empty() || states.iter().any(|state| state == it.state()))
            && before.is_none_or(|number| it.number < number)
    };
    let all = fleet.healing.findings().chain(fleet.healing.ended_findings());
    let mut found = Vec::from_iter(all.filter(matches));
    found.sort_by_key(|finding| std::cmp::Reverse(finding.number));
    Ok(query.page(found.iter().map(|it| (it.number.to_string(), finding_json(&fleet, it, now)))))
}

pub(super) async fn get(call: Call) -> Result<Reply, Problem> {
    let fleet = call.state.fleet();
    let finding = fleet.finding_for(&call.token, call.name())?;
    Ok(Reply::json(&finding_json(&fleet, finding, call.state.now())))
}

pub(super) async fn decide(call: Call) -> Result<Reply, Problem> {
    let (Decision { decision, diagnosed }, id) = (call.json()?, call.name().to_owned());
    call.commit(move |fleet, token, now| {
        let mut finding = fleet.finding_for(token, &id)?.clone();
        if diagnosed.is_some_and(|seen| seen != timestamp(finding.diagnosed_at)) {
            let message = format!("finding {id} has changed since it was shown");
            let hint = format!("read it again with `quorate findings show {id}`");
            return Err(Refusal::conflict("wrong-state", message, &hint).into());
        }
        let records = match decision {
            Choice::Accept => fleet.accept(token, &id, now)?,
            Choice::Decline => vec![fleet.decline(token, &id)?],
        };
        finding.is_declined |= matches!(decision, Choice::Decline);
        if let Some(Record::TaskQueued(task)) = records.first() {
            let accepted_by = Some(token.name.clone());
            finding.task = Some(FindingTask { id: task.id.clone(), accepted_by, result: None });
        }
        Ok((records, Reply::json(&finding_json(fleet, &finding, now))))
    })
    .await
}

pub(super) async fn dismiss(call: Call) -> Result<Reply, Problem> {
    let task = call.task().await?;
    call.commit(move |fleet, token, _| {
        Ok((vec![fleet.dismiss_check_alarm(token, &task)?], Reply::no_content()))
    })
    .await
}

pub(super) async fn status(call: Call) -> Result<Reply, Problem> {
    Ok(Reply::json(&healing_json(&call.state.fleet(), &call.token)))
}

pub(super) async fn reset(call: Call) -> Result<Reply, Problem> {
    let Reset { cluster } = call.json()?;
    call.commit(move |fleet, token, _| {
        Ok((vec![fleet.reset_healing(token, cluster.as_deref())?], Reply::no_content()))
    })
    .await
}
