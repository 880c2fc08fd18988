//! Routes for the clusters' settings, their health and the commands.
use super::{
    call::{Call, etag},
    provider_change,
    query::bad_query,
    released_cli::ReleasedCli,
};
use crate::{
    http::reply::Reply,
    json::{cluster_json, coverage_json, health_json},
    live::coverage_snapshot::CoverageSnapshot,
    metrics,
    problem::Problem,
    requests::{
        clients::{ServerClient, nodes_of, ring_of},
        specs::check_saved_arguments,
    },
};
use hyper::StatusCode;
use quorate_engine::{ClusterChange, ClusterDefinition, KnownRing, check_cluster};
use quorate_fleet::{Cluster, Fleet, Record, Refusal, RefusalKind, check_remote_settings, pool_of};
use quorate_rest as rest;
use quorate_spec::{ClusterSpec, PROTECT_SETTING, SettingValue, check_cluster_name};
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};

pub(super) async fn list(call: Call) -> Result<Reply, Problem> {
    let pair = |text: &String| text.split_once('=').map(|(key, value)| (key.into(), value.into()));
    let labels: Option<BTreeMap<_, _>> = call.query.texts("label").iter().map(pair).collect();
    let labels = labels.ok_or_else(|| bad_query("label", "expected KEY=VALUE"))?;
    let fleet = call.state.fleet();
    let matches = |cluster: &Cluster| call.token.may_see(cluster) && cluster.has_labels(&labels);
    Ok(call.query.cached_page((&fleet.clusters, &call.state.live.clusters), matches, cluster_json))
}

pub(super) async fn get(call: Call) -> Result<Reply, Problem> {
    let cluster = call.cluster()?;
    Ok(Reply::json(&cluster_json(&cluster)).header("etag", etag(cluster.version)))
}

pub(super) async fn health(call: Call) -> Result<Reply, Problem> {
    let cluster = call.cluster()?;
    // Only the leader knows the latencies.
    call.state.prefer_leader(&cluster.pool())?;
    let is_blind = call.state.fleet().is_blind(&cluster.pool());
    Ok(Reply::json(&health_json(&call.state, &cluster, is_blind)))
}

pub(super) async fn coverage(call: Call) -> Result<Reply, Problem> {
    let (cluster, state) = (call.cluster()?, &call.state);
    let history = match state.live.coverage(&cluster.name) {
        Some(known) => known.history.clone(),
        None => state.session.history(cluster.identity()).await?.unwrap_or_default().into(),
    };
    let coverage = CoverageSnapshot::new(&state.fleet(), &cluster, history, state.now());
    Ok(Reply::json(&coverage_json(&cluster, &coverage)))
}

/// Refuses a name in the request's `key` that is not a command of this server.
pub(super) async fn check_command_names(
    call: &Call,
    key: &str,
    names: &BTreeSet<String>,
) -> Result<(), Problem> {
    let commands = if names.is_empty() { Vec::new() } else { call.state.commands().await? };
    match names.iter().find(|name| commands.iter().all(|it| it.name != **name)) {
        None => Ok(()),
        Some(name) => {
            let why = format!("there is no command '{}' on this server", name.escape_debug());
            Err(Refusal::invalid(key, why).with_hint("list them with `quorate --help`").into())
        }
    }
}

pub(super) async fn commands(call: Call) -> Result<Reply, Problem> {
    let mut commands = json!(call.state.commands().await?);
    if let Some(client) = ReleasedCli::of(&call) {
        client.translate_manifests(&mut commands);
    }
    Ok(Reply::json(&rest::Commands { commands }))
}

pub(super) async fn metrics(call: Call) -> Result<Reply, Problem> {
    let text = tokio::task::spawn_blocking(move || metrics::render(&call.state, &call.token)).await;
    let text = text.map_err(|_| Problem::internal())?;
    Ok(Reply::bytes("text/plain; version=0.0.4; charset=utf-8", text))
}

/// Names the directory of secrets in the refusal of a path, if this server would read the file.
fn with_secrets_path(call: &Call, spec: &ClusterSpec, refusal: Refusal) -> Refusal {
    if refusal.kind != RefusalKind::InvalidPath || call.state.check_leads(&pool_of(spec)).is_err() {
        return refusal;
    }
    let secrets = call.state.directories.secrets.display();
    refusal.with_hint(format!("copy the file into {secrets} on the server, and give only its name"))
}

/// Checks new settings, and reads the ring with them unless `skip_check` is set.
async fn check(
    call: &Call,
    spec: &ClusterSpec,
    old: Option<&Cluster>,
    skip_check: bool,
) -> Result<Option<KnownRing>, Problem> {
    check_remote_settings(spec).map_err(|refusal| with_secrets_path(call, spec, refusal))?;
    // The leader has the pool's secrets, and reaches its nodes.
    call.state.check_leads(&pool_of(spec))?;
    call.state.session.fetch_host_keys(spec).await?;
    let commands = call.state.commands().await?;
    commands.iter().try_for_each(|command| check_saved_arguments(spec, command))?;
    let client = ServerClient::for_settings(&call.state, &call.token.name, call.name(), spec)?;
    let definition =
        ClusterDefinition { spec: client.settings().clone(), ring: old.and_then(ring_of) };
    let mut values = spec.clone();
    // While the seeds stay the same, remembered nodes may stand in for them.
    values
        .settings
        .retain(|key, value| old.is_none_or(|old| old.spec.settings.get(key) != Some(value)));
    let change = ClusterChange { values, skip_check, commands, ..ClusterChange::default() };
    let _slot = call.inspection_slot()?;
    Ok(check_cluster(&client.into_caller(), call.name(), definition, &change).await?)
}

/// Checks the settings of a template, or of a cluster that has no nodes yet.
pub(super) async fn check_without_ring(call: &Call, mut spec: ClusterSpec) -> Result<(), Problem> {
    for key in ["seed-host", "provider-tag"] {
        spec.settings.entry(key.into()).or_insert_with(|| SettingValue::Text("unknown".into()));
    }
    check(call, &spec, None, true).await.map(drop)
}

/// Refuses another tag for a half-created cluster, and seeds that are not checked.
fn check_keeps_machines(
    old: &Cluster,
    spec: &ClusterSpec,
    skip_check: bool,
) -> Result<(), Refusal> {
    let is_changed = |key: &str| old.spec.texts(key) != spec.texts(key);
    if is_changed("provider-tag") {
        Err(Refusal::invalid("provider-tag", "it cannot change until the cluster is created"))
    } else if is_changed("seed-host") && skip_check {
        Err(Refusal::invalid(
            "seed-host",
            "a half-created cluster is ready only if its ring answers",
        )
        .with_hint("remove --no-check"))
    } else {
        Ok(())
    }
}

/// Refuses another ring for a cluster whose tasks were meant for the old one.
fn check_is_idle(fleet: &Fleet, name: &str) -> Result<(), Refusal> {
    let Some(task) = fleet.tasks.values().find(|task| task.cluster == name) else { return Ok(()) };
    let message = format!("cannot accept a new ring: {name} has the unfinished task {}", task.id);
    Err(Refusal::conflict("cluster-in-use", message, "wait for its end, or cancel it"))
}

/// Refuses the provider tag of another cluster. In two networks with the same addresses, a job
/// could take that cluster's machine for its own.
fn check_tag_is_free(fleet: &Fleet, name: &str, spec: &ClusterSpec) -> Result<(), Refusal> {
    let tag = spec.texts("provider-tag");
    let has_tag = |it: &&Cluster| it.name != name && it.spec.texts("provider-tag") == tag;
    let Some(other) = fleet.clusters.values().find(has_tag).filter(|_| !tag.is_empty()) else {
        return Ok(());
    };
    Err(Refusal::invalid("provider-tag", format!("cluster {} has this tag", other.name))
        .with_hint("each cluster needs a tag of its own"))
}

/// Keeps the protection unless the new settings turn it off. The client may not know the setting.
fn with_protection(mut spec: ClusterSpec, old: Option<&Cluster>) -> ClusterSpec {
    let is_protected = match spec.settings.remove(PROTECT_SETTING) {
        Some(value) => value != SettingValue::Switch(false),
        None => old.is_some_and(|old| old.spec.is_protected()),
    };
    if is_protected {
        spec.settings.insert(PROTECT_SETTING.into(), SettingValue::Switch(true));
    }
    spec
}

pub(super) async fn put(call: Call) -> Result<Reply, Problem> {
    let (name, precondition) = (call.name().to_owned(), call.precondition());
    check_cluster_name(&name).map_err(|why| Refusal::invalid("name", why))?;
    let (mut spec, what): (ClusterSpec, _) = (call.json()?, format!("cluster {name}"));
    let old = call.cluster().ok();
    precondition.check(&what, old.as_ref().map(|old| old.version))?;
    let is_new_ring = call.query.switch("accept_new_ring") == Some(true);
    let skip_check = call.query.switch("check") == Some(false);
    let ring = match &old {
        Some(old) if old.life.creation.is_some() => {
            check_keeps_machines(old, &spec, skip_check)?;
            if spec.texts("seed-host").is_empty() {
                check_without_ring(&call, spec.clone()).await?;
                None
            } else {
                spec = Cluster { spec, ..old.clone() }.spec_when_ready();
                check(&call, &spec, Some(old), false).await?
            }
        }
        old => check(&call, &spec, old.as_ref().filter(|_| !is_new_ring), skip_check).await?,
    };
    if let Some(old) = &old {
        provider_change::check_finds_machines(&call, old, &spec).await?;
    }
    call.commit(move |fleet, _, _| {
        let old = fleet.clusters.get(&name);
        precondition.check(&what, old.map(|old| old.version))?;
        let spec = with_protection(spec, old);
        old.map_or(Ok(()), |old| provider_change::check_nothing_runs(fleet, old, &spec))?;
        check_tag_is_free(fleet, &name, &spec)?;
        fleet.check_move(&name, &spec)?;
        let version = fleet.next_version();
        let mut saved =
            Cluster { name: name.clone(), spec: spec.clone(), ..old.cloned().unwrap_or_default() };
        let mut records = vec![Record::ClusterSaved { cluster: name.clone(), spec, version }];
        let ended = fleet.members_ended_by(&saved);
        let ended_schedules = Vec::from_iter(ended.iter().map(|member| member.name.clone()));
        for schedule in ended_schedules.clone() {
            records.push(Record::ScheduleRemoved { schedule, cluster: name.clone() });
        }
        if !ended.is_empty() {
            records.extend(fleet.backup_unscheduled_records(&ended, &[]));
        }
        if is_new_ring {
            check_is_idle(fleet, &name)?;
        }
        if ring.is_some() && saved.life.creation.is_some() {
            check_is_idle(fleet, &name)?;
            records.push(saved.accept_as_created());
            (saved.life.creation, saved.life.deletion) = (None, None);
        } else if let Some(undone) = fleet.undo_deletion(&name).filter(|_| ring.is_some()) {
            saved.life.deletion = None;
            records.push(undone);
        }
        if ring.is_some() || is_new_ring {
            saved.nodes = ring.as_ref().map(nodes_of).unwrap_or_default();
            saved.cassandra_name = ring.map(|ring| ring.cluster_name);
            fleet.check_ring_is_new(&name, saved.cassandra_name.as_deref(), &saved.nodes)?;
            let (cassandra_name, nodes) = (saved.cassandra_name.clone(), saved.nodes.clone());
            records.push(Record::RingSeen { cluster: name, cassandra_name, nodes });
        }
        let status = if old.is_some() { StatusCode::OK } else { StatusCode::CREATED };
        let answer = rest::Cluster { ended_schedules, ..cluster_json(&saved) };
        Ok((records, Reply::json(&answer).status(status).header("etag", etag(version))))
    })
    .await
}

pub(super) async fn delete(call: Call) -> Result<Reply, Problem> {
    let (name, precondition) = (call.name().to_owned(), call.precondition());
    call.commit(move |fleet, token, _| {
        let version = fleet.cluster_for(token, &name)?.version;
        precondition.check(&format!("cluster {name}"), Some(version))?;
        Ok((vec![fleet.remove_cluster(&name)?], Reply::no_content()))
    })
    .await
}
