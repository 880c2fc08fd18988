//! Builds the API's objects from the server's state.
mod alarms;
mod audience;
mod duty_events;
mod events;
pub(crate) mod findings;
mod healing_events;
mod lifecycle_events;
mod member_events;
mod person_events;
mod runbooks;
mod servers;
mod tasks;

pub(crate) use alarms::alarms_json;
pub(crate) use audience::Audience;
pub(crate) use events::Event;
pub(crate) use runbooks::{read_runbook, read_runbooks, runbook_json};
pub(crate) use servers::servers_json;
pub(crate) use tasks::{task_json, task_with_reason};

use crate::{live::coverage_snapshot::CoverageSnapshot, state::State};
use quorate_fleet::{
    CheckAlarm, Cluster, ClusterNode, Duty, Fleet, Schedule, Suspension, Token, Waiver,
};
use quorate_rest as rest;
use quorate_views::Timestamp;
use serde_json::json;

pub(crate) fn suspension_json(suspension: &Suspension) -> rest::Suspension {
    let Suspension { reason, by, since, until, allow, let_finish } = suspension;
    rest::Suspension {
        reason: reason.clone(),
        by: by.clone(),
        since: Timestamp::new(*since),
        until: Timestamp::new(*until),
        allow: allow.clone(),
        let_finish: *let_finish,
    }
}

/// Returns the worst state of a cluster's nodes; `None` before the first probes.
fn worst_state(cluster: &Cluster) -> Option<&'static str> {
    cluster.health.values().map(|health| health.state).min().map(|state| state.as_str())
}

fn check_alarm_json(alarm: &CheckAlarm) -> rest::CheckAlarm {
    rest::CheckAlarm {
        check: alarm.check.command_line(),
        task: alarm.task.clone(),
        reported: Timestamp::new(alarm.reported_at),
        findings: alarm.findings.count,
        texts: alarm.findings.texts.clone(),
    }
}

pub(crate) fn cluster_json(cluster: &Cluster) -> rest::Cluster {
    let node = |node: &ClusterNode| rest::Node {
        host_id: node.host_id.clone(),
        address: node.address.clone(),
    };
    let warning = |duty: Duty| rest::ClusterWarning {
        kind: duty.to_string(),
        text: cluster.duty_warning(duty),
    };
    let waiver = |(duty, Waiver { reason, by }): (&Duty, &Waiver)| rest::Waiver {
        kind: duty.to_string(),
        reason: reason.clone(),
        by: by.clone(),
    };
    rest::Cluster {
        name: cluster.name.clone(),
        settings: json!(cluster.spec.settings),
        arguments: json!(cluster.spec.arguments),
        labels: Some(cluster.spec.labels.clone()),
        state: cluster.life.state().into(),
        state_task: cluster.life.task().map(String::from),
        template: cluster.life.template.clone(),
        cluster_name: cluster.cassandra_name.clone(),
        nodes: cluster.nodes.iter().map(node).collect(),
        health: worst_state(cluster).map(String::from),
        check_alarms: Vec::from_iter(cluster.check_alarms.iter().map(check_alarm_json)),
        suspension: cluster.suspension.as_ref().map(suspension_json),
        warnings: cluster.forgotten_duties().map(warning).collect(),
        waivers: cluster.duties.waivers.iter().map(waiver).collect(),
        ended_schedules: Vec::new(),
    }
}

pub(crate) fn health_json(state: &State, cluster: &Cluster, is_blind: bool) -> rest::Health {
    let probes = state.live.probes.lock().get(&cluster.name).cloned().unwrap_or_default();
    let node = |node: &ClusterNode| {
        let (health, probe) = (cluster.health.get(&node.address), probes.get(&node.address));
        rest::NodeHealth {
            address: node.address.clone(),
            host_id: node.host_id.clone(),
            data_center: probe.and_then(|probe| probe.data_center.clone()),
            rack: probe.and_then(|probe| probe.rack.clone()),
            state: health.map(|health| health.state.as_str().into()),
            since: health.map(|health| health.since).map(Timestamp::new),
            problem: health.and_then(|health| health.problem.clone()),
            expected: health.is_some_and(|health| health.is_expected),
            alarm: cluster.alarm.contains(&node.address),
            probed: probe.map(|probe| probe.at).map(Timestamp::new),
            latency_ms: probe
                .and_then(|probe| probe.latency)
                .map(|time| time.as_micros() as f64 / 1000.0),
        }
    };
    let ring = state.live.ring(&cluster.name);
    let keyspaces = ring.iter().flat_map(|ring| &ring.overview.keyspaces).map(|it| &it.name);
    rest::Health {
        cluster: cluster.name.clone(),
        keyspaces: keyspaces.cloned().collect(),
        state: worst_state(cluster).map(String::from),
        blind: is_blind,
        problem: state.live.ring_errors.lock().get(&cluster.name).cloned(),
        nodes: cluster.nodes.iter().map(node).collect(),
    }
}

pub(crate) fn coverage_json(cluster: &Cluster, coverage: &CoverageSnapshot) -> rest::Coverage {
    rest::Coverage {
        repairs: coverage.status.report(&cluster.name),
        backup_deadline: coverage.backup_deadline.map(Timestamp::new),
        backup_overdue: coverage.is_backup_overdue(),
        drill_deadline: coverage.drill_deadline.map(Timestamp::new),
        drill_overdue: coverage.is_drill_overdue(),
    }
}

/// Like [`schedule_json`], and adds the members to a schedule by label.
pub(crate) fn schedule_in(fleet: &Fleet, schedule: &Schedule) -> rest::Schedule {
    let member = |own: &Schedule| rest::ScheduleMember {
        name: own.name.clone(),
        cluster: own.spec.cluster.clone(),
        overdue: own.is_overdue,
        last_result: own.last_task.as_ref().map(|(_, result)| result.as_str().into()),
        alarm: own.alarm(),
    };
    let members = fleet.members_of(&schedule.name).map(member);
    let members = schedule.is_by_label().then(|| members.collect());
    rest::Schedule { members, ..schedule_json(&fleet.with_state_of_members(schedule)) }
}

pub(crate) fn schedule_json(schedule: &Schedule) -> rest::Schedule {
    const NEXT_RUNS: usize = 5;
    let timing = schedule.timing();
    let local_time = |at: u64| timing.as_ref()?.local_time(at);
    let next_runs = Vec::from_iter(schedule.next_runs().take(NEXT_RUNS).filter_map(local_time));
    let next = schedule.next_run().filter(|_| !schedule.spec.paused && !schedule.is_held());
    let last = schedule.last_task.as_ref();
    rest::Schedule {
        name: schedule.name.clone(),
        definition: schedule.spec.clone().into(),
        line: schedule.command_line(),
        by: schedule.by.clone(),
        created: Timestamp::new(schedule.created_at),
        next_run: next.map(Timestamp::new),
        next_run_local: next_runs.first().cloned(),
        next_runs_local: next_runs,
        cron_warning: schedule.cron_warning(),
        last_task: last.map(|(task, _)| task.clone()),
        last_result: last.map(|(_, result)| result.as_str().into()),
        last_is_partial: schedule.is_last_partial,
        last_has_findings: schedule.last_has_findings,
        last_success: schedule.last_success.map(Timestamp::new),
        overdue_from: schedule.deadline_at().map(Timestamp::new),
        overdue: schedule.is_overdue,
        members: None,
        member_of: schedule.member.as_ref().map(|member| member.of.clone()),
        alarm: schedule.alarm(),
    }
}

pub(crate) fn token_json(token: &Token) -> rest::Token {
    rest::Token {
        name: token.name.clone(),
        role: token.role.as_str().into(),
        labels: token.labels.clone(),
        commands: token.commands.clone(),
        allow_shell: token.allow_shell || token.is_full_admin(),
        allow_cql: token.check_cql(false).is_ok(),
        allow_stress: token.check_stress().is_ok(),
        certificate: token.certificate.clone(),
        created: Timestamp::new(token.created_at),
        expires: token.expires_at.map(Timestamp::new),
        person: token.owner.person.clone(),
        makers: token.owner.makers.clone(),
        suspended: None,
        groups: std::iter::zip(&token.owner.groups, token.by_group())
            .map(|(group, rights)| rest::Token { name: group.name.clone(), ..token_json(&rights) })
            .collect(),
        secret: None,
        server_version: None,
    }
}
