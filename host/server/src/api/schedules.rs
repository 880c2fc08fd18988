//! Routes for schedules.
use super::{
    call::{Call, etag},
    tasks::enqueue,
};
use crate::{
    http::reply::Reply,
    json::{Event, schedule_in, schedule_json},
    problem::Problem,
    requests::specs,
};
use hyper::StatusCode;
use quorate_fleet::{Fleet, Record, Schedule, ScheduleSpec, TaskRequest, check_name};
use quorate_spec::CommandRoles;
use serde_json::json;

fn schedule_of(call: &Call) -> Result<Schedule, Problem> {
    Ok(call.state.fleet().schedule_for(&call.token, call.name())?.clone())
}

fn versioned(fleet: &Fleet, schedule: &Schedule) -> Reply {
    Reply::json(&schedule_in(fleet, schedule)).header("etag", etag(schedule.version))
}

/// Returns the roles of a command, if the caller may schedule this request of it.
async fn check_command(call: &Call, request: &TaskRequest) -> Result<CommandRoles, Problem> {
    let command = specs::manifest(&call.state, request).await?;
    quorate_fleet::check_keeps_cluster(&command)?;
    call.token.check_may_schedule(&request.declared_risks(&command))?;
    Ok(CommandRoles::of(&command))
}

/// Completes the records that save a schedule, and returns them with the answer. `after` needs to
/// have only those objects of `fleet` on which the schedule's state depends.
fn saved(
    (fleet, mut after): (&Fleet, Fleet),
    name: &str,
    mut records: Vec<Record>,
    now: u64,
) -> Result<(Vec<Record>, Reply), Problem> {
    // Applying the records computes the next run.
    records.iter().for_each(|record| after.apply(record, now));
    let reply = versioned(&after, after.schedule(name).ok_or_else(Problem::internal)?);
    records.extend(fleet.backup_unscheduled_records(&fleet.parts_of(name), &after.parts_of(name)));
    let status = if fleet.schedule(name).is_some() { StatusCode::OK } else { StatusCode::CREATED };
    Ok((records, reply.status(status)))
}

pub(super) async fn list(call: Call) -> Result<Reply, Problem> {
    let (fleet, cluster) = (call.state.fleet(), call.query.text("cluster"));
    let listed = fleet.listed_schedules(&call.token, cluster.as_deref());
    let cache = &call.state.live.schedules;
    cache.lock().prune(&fleet.schedules);
    let text = |schedule: &Schedule| match schedule.is_by_label() {
        // It changes with its members, which the cache does not see.
        true => json!(schedule_in(&fleet, schedule)).to_string().into(),
        false => cache.lock().get(&schedule.name, schedule, || json!(schedule_json(schedule))),
    };
    let listed = call.query.after_name(listed.into_iter().map(|own| (&own.name, own)));
    Ok(call.query.page_of_texts(listed.map(|(name, own)| (name.clone(), text(own)))))
}

pub(super) async fn get(call: Call) -> Result<Reply, Problem> {
    let fleet = call.state.fleet();
    Ok(versioned(&fleet, fleet.schedule_for(&call.token, call.name())?))
}

pub(super) async fn put(call: Call) -> Result<Reply, Problem> {
    let (name, precondition) = (call.name().to_owned(), call.precondition());
    schedule_of(&call).map_or(Ok(()), |old| old.check_is_no_member())?;
    check_name(&name)?;
    let spec: ScheduleSpec = call.json()?;
    if spec.is_by_label() {
        return put_by_label(call, spec).await;
    }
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
            Ok(needs) => (needs, Some(check_command(&call, &spec.request).await?)),
            // Only the leader need have the cluster's plugins and files.
            Err(problem) => return call.state.prefer_leader(&cluster.pool()).and(Err(problem)),
        },
    };
    call.commit(move |fleet, token, now| {
        let old = fleet.schedule(&name).map(|old| old.version);
        precondition.check(&format!("schedule {name}"), old)?;
        let record = fleet.save_schedule(token, &name, (spec, needs, roles), now)?;
        saved((fleet, Fleet::default()), &name, vec![record], now)
    })
    .await
}

async fn put_by_label(call: Call, spec: ScheduleSpec) -> Result<Reply, Problem> {
    let (state, name, precondition) = (&call.state, call.name().to_owned(), call.precondition());
    let draft = { state.fleet().draft_label_schedule(&call.token, &name, spec, state.now()) }?;
    let request = TaskRequest { confirm: draft.confirmed.clone(), ..draft.spec.request.clone() };
    let roles = if draft.only_pauses { None } else { Some(check_command(&call, &request).await?) };
    let mut needs = Vec::new();
    for cluster in &draft.clusters {
        let checked = specs::check(state, &call.token, cluster, &request).await;
        needs.push(checked.map_err(|mut problem| {
            problem.error.hints.push(format!("this concerns the cluster {}", cluster.name));
            problem
        })?);
    }
    call.commit(move |fleet, token, now| {
        let old = fleet.schedule(&name).map(|old| old.version);
        precondition.check(&format!("schedule {name}"), old)?;
        let records = fleet.save_label_schedule(token, &name, (draft, needs, roles), now)?;
        saved((fleet, fleet.clone()), &name, records, now)
    })
    .await
}

pub(super) async fn consent(call: Call) -> Result<Reply, Problem> {
    let name = call.name().to_owned();
    call.commit(move |fleet, token, _| {
        Ok((vec![fleet.consent_to_member(token, &name)?], Reply::no_content()))
    })
    .await
}

pub(super) async fn delete(call: Call) -> Result<Reply, Problem> {
    let (name, precondition) = (call.name().to_owned(), call.precondition());
    call.commit(move |fleet, token, _| {
        let schedule @ Schedule { spec, version, .. } = fleet.schedule_for(token, &name)?;
        schedule.check_is_no_member()?;
        token.check_command(&spec.request.command)?;
        precondition.check(&format!("schedule {name}"), Some(*version))?;
        let notice = fleet.backup_unscheduled_records(&fleet.parts_of(&name), &[]);
        let record = Record::ScheduleRemoved { schedule: name, cluster: spec.cluster.clone() };
        Ok(([record].into_iter().chain(notice).collect(), Reply::no_content()))
    })
    .await
}

pub(super) async fn run(call: Call) -> Result<Reply, Problem> {
    let name = call.name().to_owned();
    call.commit(move |fleet, token, now| Ok(enqueue(fleet.run_everywhere(token, &name, now)?, now)))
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
