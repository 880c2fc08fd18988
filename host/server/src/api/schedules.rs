//! Routes for schedules.
use super::{
    call::{Call, etag},
    tasks::enqueue,
};
use crate::{
    http::reply::Reply,
    json::{Event, schedule_json},
    problem::Problem,
    requests::specs,
};
use hyper::StatusCode;
use quorate_fleet::{Fleet, Record, Schedule, ScheduleSpec, check_name};
use quorate_spec::CommandRoles;

fn schedule_of(call: &Call) -> Result<Schedule, Problem> {
    Ok(call.state.fleet().schedule_for(&call.token, call.name())?.clone())
}

fn versioned(schedule: &Schedule) -> Reply {
    Reply::json(&schedule_json(schedule)).header("etag", etag(schedule.version))
}

pub(super) async fn list(call: Call) -> Result<Reply, Problem> {
    let (fleet, cluster) = (call.state.fleet(), call.query.text("cluster"));
    let matches = |schedule: &Schedule| {
        cluster.as_ref().is_none_or(|name| *name == schedule.spec.cluster)
            && fleet.cluster_for(&call.token, &schedule.spec.cluster).is_ok()
    };
    let all = (&fleet.schedules, &call.state.live.schedules);
    Ok(call.query.cached_page(all, matches, schedule_json))
}

pub(super) async fn get(call: Call) -> Result<Reply, Problem> {
    Ok(versioned(&schedule_of(&call)?))
}

pub(super) async fn put(call: Call) -> Result<Reply, Problem> {
    let (name, precondition) = (call.name().to_owned(), call.precondition());
    check_name(&name)?;
    let spec: ScheduleSpec = call.json()?;
    let dialect = call.state.fleet().cron_dialect_for(&name, &spec.cron);
    spec.validate(dialect, call.state.now())?;
    let cluster = { call.state.fleet().cluster_for(&call.token, &spec.cluster).cloned() }?;
    // A schedule from before the protection can be resumed or moved without consent.
    let mut request = spec.request.clone();
    let is_same =
        |old: Schedule| old.spec.cluster == spec.cluster && old.spec.request == spec.request;
    if schedule_of(&call).is_ok_and(is_same) {
        request.confirm.push(cluster.name.clone());
    }
    // Pausing must work while a plugin or a file is missing, and needs no right to a shell.
    let only_pauses = |old: &Schedule| spec == ScheduleSpec { paused: true, ..old.spec.clone() };
    let (needs, roles) = match schedule_of(&call).ok().filter(only_pauses) {
        Some(old) => (old.needs, old.roles),
        None => match specs::check(&call.state, &call.token, &cluster, &request).await {
            Ok(needs) => {
                let command = specs::manifest(&call.state, &spec.request).await?;
                quorate_fleet::check_keeps_cluster(&command)?;
                call.token.check_may_schedule(&spec.request.declared_risks(&command))?;
                (needs, Some(CommandRoles::of(&command)))
            }
            // Only the leader need have the cluster's plugins and files.
            Err(problem) => return call.state.prefer_leader(&cluster.pool()).and(Err(problem)),
        },
    };
    call.commit(move |fleet, token, now| {
        let old = fleet.schedules.get(&name).map(|old| old.version);
        precondition.check(&format!("schedule {name}"), old)?;
        let record = fleet.save_schedule(token, &name, (spec, needs, roles), now)?;
        // Applying the record computes the next run.
        let mut after = Fleet::default();
        after.apply(&record, now);
        let reply = after.schedules.get(&name).map(versioned).ok_or_else(Problem::internal)?;
        let notice = fleet.backup_unscheduled_record(&name, after.schedules.get(&name));
        Ok((
            [record].into_iter().chain(notice).collect(),
            reply.status(if old.is_some() { StatusCode::OK } else { StatusCode::CREATED }),
        ))
    })
    .await
}

pub(super) async fn delete(call: Call) -> Result<Reply, Problem> {
    let (name, precondition) = (call.name().to_owned(), call.precondition());
    call.commit(move |fleet, token, _| {
        let Schedule { spec, version, .. } = fleet.schedule_for(token, &name)?;
        token.check_command(&spec.request.command)?;
        precondition.check(&format!("schedule {name}"), Some(*version))?;
        let notice = fleet.backup_unscheduled_record(&name, None);
        let record = Record::ScheduleRemoved { schedule: name, cluster: spec.cluster.clone() };
        Ok(([record].into_iter().chain(notice).collect(), Reply::no_content()))
    })
    .await
}

pub(super) async fn run(call: Call) -> Result<Reply, Problem> {
    let name = call.name().to_owned();
    call.commit(move |fleet, token, now| {
        Ok(enqueue(vec![fleet.run_schedule(token, &name, now)?], now))
    })
    .await
}

/// Lists a schedule's slots. They outlive it, for tokens that see all clusters.
pub(super) async fn slots(call: Call) -> Result<Reply, Problem> {
    let (query, schedule) = (&call.query, schedule_of(&call));
    let before = query.numeric_cursor()?;
    let entries = call.state.reader.slots(call.name().into(), before, query.limit() + 1).await?;
    let scope = call.scope();
    if entries.is_empty() && before.is_none() || scope.is_some() {
        schedule?;
    }
    let mut items = Vec::new();
    for entry in entries {
        let body = entry.parse()?;
        let cluster = body.record.cluster().unwrap_or_default();
        // An earlier schedule of this name may have had another cluster.
        if scope.as_ref().is_none_or(|names| names.iter().any(|name| name == cluster)) {
            items.push((entry.seq.to_string(), Event::new(&body.record).into_json(&body)));
        }
    }
    Ok(query.page(items.into_iter()))
}
