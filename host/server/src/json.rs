//! The JSON of the API's objects. `api/schemas.json` describes each.
mod audience;
mod events;
pub(crate) mod findings;
mod healing_events;
mod servers;
mod tasks;

pub(crate) use audience::Audience;
pub(crate) use events::Event;
pub(crate) use servers::servers_json;
pub(crate) use tasks::{task_json, task_with_reason};

use crate::{
    live::{coverage_snapshot::CoverageSnapshot, lock},
    state::State,
};
use quorate_fleet::{Cluster, ClusterNode, Schedule, Suspension, Token};
use quorate_views::timestamp;
use serde_json::{Value, json};

pub(crate) fn suspension_json(suspension: &Suspension) -> Value {
    let Suspension { reason, by, since, until, allow, let_finish } = suspension;
    json!({
        "reason": reason,
        "by": by,
        "since": timestamp(*since),
        "until": timestamp(*until),
        "allow": allow,
        "let_finish": let_finish,
    })
}

/// Returns the worst state of a cluster's nodes; `None` before the first probes.
fn worst_state(cluster: &Cluster) -> Option<&'static str> {
    cluster.health.values().map(|health| health.state).min().map(|state| state.as_str())
}

pub(crate) fn cluster_json(cluster: &Cluster) -> Value {
    let node = |node: &ClusterNode| json!({"host_id": node.host_id, "address": node.address});
    json!({
        "name": cluster.name,
        "settings": cluster.spec.settings,
        "arguments": cluster.spec.arguments,
        "labels": cluster.spec.labels,
        "cluster_name": cluster.cassandra_name,
        "nodes": cluster.nodes.iter().map(node).collect::<Vec<_>>(),
        "health": worst_state(cluster),
        "suspension": cluster.suspension.as_ref().map(suspension_json),
    })
}

pub(crate) fn health_json(state: &State, cluster: &Cluster, is_blind: bool) -> Value {
    let probes = lock(&state.live.probes).get(&cluster.name).cloned().unwrap_or_default();
    let node = |node: &ClusterNode| {
        let (health, probe) = (cluster.health.get(&node.address), probes.get(&node.address));
        json!({
            "address": node.address,
            "host_id": node.host_id,
            "data_center": probe.and_then(|it| it.data_center.as_ref()),
            "rack": probe.and_then(|it| it.rack.as_ref()),
            "state": health.map(|it| it.state.as_str()),
            "since": health.map(|it| it.since).map(timestamp),
            "problem": health.and_then(|it| it.problem.as_ref()),
            "expected": health.is_some_and(|it| it.is_expected),
            "alarm": cluster.alarm.contains(&node.address),
            "probed": probe.map(|it| it.at).map(timestamp),
            "latency_ms": probe.and_then(|it| it.latency).map(|it| it.as_micros() as f64 / 1000.0),
        })
    };
    let ring = state.live.ring(&cluster.name);
    let keyspaces = ring.iter().flat_map(|ring| &ring.overview.keyspaces).map(|it| &it.name);
    json!({
        "cluster": cluster.name,
        "keyspaces": keyspaces.collect::<Vec<_>>(),
        "state": worst_state(cluster),
        "blind": is_blind,
        "problem": lock(&state.live.ring_errors).get(&cluster.name),
        "nodes": cluster.nodes.iter().map(node).collect::<Vec<_>>(),
    })
}

pub(crate) fn coverage_json(cluster: &Cluster, coverage: &CoverageSnapshot) -> Value {
    let mut json = coverage.status.json(&cluster.name);
    json["backup_deadline"] = json!(coverage.backup_deadline.map(timestamp));
    json["backup_overdue"] = json!(coverage.is_backup_overdue());
    json
}

pub(crate) fn schedule_json(schedule: &Schedule) -> Value {
    const NEXT_RUNS: usize = 5;
    let timing = schedule.timing();
    let local_time = |at: u64| timing.as_ref()?.local_time(at);
    let next_runs = Vec::from_iter(schedule.next_runs().take(NEXT_RUNS).filter_map(local_time));
    let next = schedule.next_run().filter(|_| !schedule.spec.paused);
    let last = schedule.last_task.as_ref();
    json!({
        "name": schedule.name,
        "definition": schedule.spec,
        "line": schedule.spec.request.command_line(),
        "by": schedule.by,
        "created": timestamp(schedule.created_at),
        "next_run": next.map(timestamp),
        "next_run_local": next_runs.first(),
        "next_runs_local": next_runs,
        "cron_warning": schedule.cron_warning(),
        "last_task": last.map(|(task, _)| task),
        "last_result": last.map(|(_, result)| result.as_str()),
        "last_is_partial": schedule.is_last_partial,
        "last_success": schedule.last_success.map(timestamp),
        "overdue_from": schedule.deadline_at().map(timestamp),
        "overdue": schedule.is_overdue,
    })
}

pub(crate) fn token_json(token: &Token) -> Value {
    json!({
        "name": token.name,
        "role": token.role,
        "labels": token.labels,
        "commands": token.commands,
        "allow_shell": token.allow_shell || token.is_full_admin(),
        "allow_cql": token.check_cql(false).is_ok(),
        "allow_stress": token.check_stress().is_ok(),
        "certificate": token.certificate,
        "created": timestamp(token.created_at),
        "expires": token.expires_at.map(timestamp),
    })
}
