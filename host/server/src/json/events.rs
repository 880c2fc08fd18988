//! The journal's records as events: a name, a sentence and a few keys.
use super::{audience::Audience, healing_events};
use crate::store::EntryBody;
use quorate_fleet::{
    CheckAlarm, CheckAlarmChange, DEFAULT_POOL, LeaderEnd, Record, RepairAlarm, SlotOutcome,
    StepEnd, Task, TaskChange, TaskResult,
};
use quorate_rest as rest;
use quorate_views::{Timestamp, counted, date_time, duration, listed_state, timestamp};
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;

/// A record as the API shows it.
#[derive(Clone, Debug)]
pub(crate) struct Event {
    pub(crate) name: &'static str,
    pub(crate) audience: Audience,
    pub(crate) text: String,
    details: Value,
}

fn event(name: &'static str, audience: Audience, text: String, details: Value) -> Event {
    Event { name, audience, text, details }
}

fn check_alarm(alarm: &CheckAlarm, change: CheckAlarmChange) -> Event {
    let (check, CheckAlarm { task, findings, .. }) = (alarm.check.command_line(), alarm);
    let text = match change {
        CheckAlarmChange::Raised | CheckAlarmChange::Repeated => {
            let (count, texts) = (counted(findings.count, "finding"), findings.texts.join("; "));
            format!("`{check}` has {count}: {texts}; see `quorate logs {task}`")
        }
        CheckAlarmChange::Cleared => format!("`{check}` has no findings any more"),
        CheckAlarmChange::Dismissed => {
            format!("the alarm of `{check}` is dismissed, although the check has not passed")
        }
    };
    let details = json!({
        "change": change,
        "check": check,
        "task": task,
        "findings": findings.count,
        "texts": findings.texts,
    });
    let is_repeated = change == CheckAlarmChange::Repeated;
    event("check-alarm", if is_repeated { Audience::Log } else { Audience::Webhook }, text, details)
}

fn queued(task: &Task) -> Event {
    let (id, mut line) = (&task.id, task.command_line());
    let mut details = json!(rest::TaskEvent {
        task: id.clone(),
        schedule: task.schedule.clone(),
        command: Some(task.request.command.clone()),
        only_reads: task.needs.declares_roles.then_some(task.needs.only_reads),
        result: None,
    });
    if let Some(step) = &task.step {
        details["runbook"] = json!(step.runbook);
        line += &format!(" (step {} of runbook {})", step.index, step.runbook);
    }
    if let Some(reason) = &task.reason {
        details["request_reason"] = json!(reason);
        line += &format!("; reason: {reason}");
    }
    match (task.approvals.missing(), task.result) {
        (_, Some(_)) => {
            event("task-changed", Audience::Audit, format!("task {id} is changed"), details)
        }
        (Some(approval), None) => {
            let flags = task.flag_list(&approval.flags);
            let approve = task.approve_command();
            let text = format!(
                "task {id} needs an approval for {flags}: {line}; if you agree, run `{approve}`"
            );
            details["revision"] = json!(task.approvals.revision());
            event("approval-needed", Audience::Webhook, text, details)
        }
        (None, None) => {
            event("task-queued", Audience::Log, format!("task {id} is queued: {line}"), details)
        }
    }
}

fn changed(id: &str, change: &TaskChange) -> Event {
    use Audience::{Audit, Log, Stream, Webhook};
    let mut details = json!({ "task": id });
    let (name, audience, text) = match change {
        TaskChange::Approved => ("task-approved", Log, "is approved".into()),
        TaskChange::ApprovalLasts(until) => {
            let end = until.map_or("its turn".into(), |until| format!("{} UTC", date_time(until)));
            ("task-changed", Audit, format!("is approved until {end}"))
        }
        TaskChange::ApprovalExpired => {
            let text = format!("has not used its approval in time; see `quorate show {id}`");
            ("approval-expired", Webhook, text)
        }
        TaskChange::StepClosed(end) => {
            details["end"] = json!(end);
            let text = match end {
                StepEnd::Passed => "has passed",
                StepEnd::Skipped => "is skipped in its runbook",
                StepEnd::ClusterSkipped => "is skipped in its runbook, with its cluster",
                StepEnd::Cancelled => "has left its runbook, which is cancelled",
            };
            ("step-closed", Stream, text.into())
        }
        TaskChange::MovedToFront(_) => ("task-moved", Log, "is moved to the front".into()),
        TaskChange::Started => ("task-started", Log, "begins".into()),
        TaskChange::Parking(why) => ("task-parking", Stream, format!("is being parked ({why})")),
        TaskChange::Held(reason) => {
            details["held"] = json!(reason.is_some());
            let text = reason.as_ref().map(|why| format!("is held: {why}"));
            ("task-held", Webhook, text.unwrap_or_else(|| "is no longer held".into()))
        }
        TaskChange::StillDone(error) => {
            details["result"] = json!(TaskResult::Done);
            let why = error.as_ref().map(|error| format!(": {}", error.text)).unwrap_or_default();
            ("task-ended", Log, format!("stays done, and was not continued{why}"))
        }
        TaskChange::Parked(_) => ("task-parked", Log, "is parked".into()),
        TaskChange::Instructed { text, .. } => {
            ("task-instructed", Log, format!("is asked to {text}"))
        }
        TaskChange::Interrupted => {
            ("task-interrupted", Log, "was interrupted, and continues".into())
        }
        TaskChange::Deferred { deferral, is_interrupted: true } => {
            ("task-not-recovered", Webhook, format!("cannot continue yet: {}", deferral.error.text))
        }
        TaskChange::Deferred { deferral, .. } => {
            ("task-deferred", Log, format!("cannot begin yet: {}", deferral.error.text))
        }
        TaskChange::RunEnded { holds_queue: true, .. } => {
            ("run-ended", Stream, "is half done, or has left a node unavailable".into())
        }
        TaskChange::RunEnded { .. } => ("run-ended", Audit, "has ended a run".into()),
        TaskChange::JobWindows(windows) if windows.is_empty() => {
            ("task-changed", Audit, "may work at any time".into())
        }
        TaskChange::JobWindows(windows) => {
            ("task-changed", Audit, format!("has windows: {windows}"))
        }
        TaskChange::Parkable(true) => ("task-changed", Audit, "can be parked".into()),
        TaskChange::Parkable(false) => ("task-changed", Audit, "cannot be parked now".into()),
        TaskChange::Ended { result, error, is_partial, has_skipped_nodes, has_findings } => {
            details["result"] = json!(result);
            details["is_partial"] = json!(is_partial);
            details["has_skipped_nodes"] = json!(has_skipped_nodes);
            details["has_findings"] = json!(has_findings);
            let verb = if *result == TaskResult::Failed { "has" } else { "is" };
            let why = error.as_ref().map(|it| format!(": {}", it.text)).unwrap_or_default();
            let state = listed_state(result.as_str(), *is_partial, *has_findings);
            ("task-ended", Webhook, format!("{verb} {state}{why}"))
        }
    };
    event(name, audience, format!("task {id} {text}"), details)
}

fn slots(schedule: &str, (first, last): (u64, u64), count: u32, outcome: &SlotOutcome) -> Event {
    let (name, task) = outcome.parts();
    let details = json!(rest::Slot {
        schedule: schedule.into(),
        first: Timestamp::new(first),
        last: Timestamp::new(last),
        count,
        outcome: name.into(),
        task: task.map(String::from)
    });
    let which = match count {
        1 => format!("the run of {} UTC", date_time(last)),
        _ => format!("{} up to {} UTC", counted(count as usize, "run"), date_time(last)),
    };
    let (audience, what) = match outcome {
        SlotOutcome::Queued(task) => (Audience::Stream, format!("queued {which} as task {task}")),
        SlotOutcome::Coalesced(task) => {
            (Audience::Log, format!("merged {which} into task {task}, which is still waiting"))
        }
        SlotOutcome::Overlapped(task) => {
            (Audience::Log, format!("skipped {which}: task {task} has not ended"))
        }
        SlotOutcome::Missed => (Audience::Webhook, format!("missed {which}")),
        SlotOutcome::Suspended => {
            (Audience::Log, format!("skipped {which}: the cluster is suspended"))
        }
        SlotOutcome::Paused => (Audience::Stream, format!("skipped {which}: it is paused")),
        SlotOutcome::Held => (Audience::Log, format!("skipped {which}: it has an alarm")),
    };
    event("slot", audience, format!("schedule {schedule} {what}"), details)
}

fn repair_alarm(RepairAlarm { overdue, due }: &RepairAlarm) -> Event {
    let list = |names: &BTreeSet<String>| Vec::from_iter(names.iter().cloned()).join(", ");
    let text = match (overdue.is_empty(), due.is_empty()) {
        (true, true) => "no repair is due any more".into(),
        (true, false) => format!("repair is due in {}", list(due)),
        (false, true) => format!("repair is overdue in {}", list(overdue)),
        (false, false) => {
            format!("repair is overdue in {}, and due in {}", list(overdue), list(due))
        }
    };
    event("repair-alarm", Audience::Webhook, text, json!({ "overdue": overdue, "due": due }))
}

fn leader_ended(pool: &str, server: &str, reason: LeaderEnd) -> Event {
    let why = match reason {
        LeaderEnd::Lost => "its heartbeat has stopped",
        LeaderEnd::Drained => "it is drained",
        LeaderEnd::Shutdown => "it is shutting down",
        LeaderEnd::Blind => "most clusters do not answer it",
    };
    let text = format!("server {server} no longer leads pool {pool}: {why}");
    let details = json!({ "pool": pool, "server": server, "reason": reason });
    event("leader-ended", Audience::Webhook, text, details)
}

/// Returns the beginning of some statements, on one line.
fn one_line(statements: &[String]) -> String {
    const MAX_CHARS: usize = 200;
    let line = Vec::from_iter(statements.join("; ").split_whitespace()).join(" ");
    match line.char_indices().nth(MAX_CHARS) {
        Some((end, _)) => format!("{}…", &line[..end]),
        None => line,
    }
}

impl Event {
    pub(crate) fn new(record: &Record) -> Self {
        use Audience::{Audit, Log, Stream, Webhook};
        let plain = |name, audience, text: &str| event(name, audience, text.into(), json!({}));
        let from_parts = |(name, audience, text, details)| event(name, audience, text, details);
        match record {
            Record::Healing(record) => from_parts(healing_events::healing(record)),
            Record::Lifecycle(record) => from_parts(super::lifecycle_events::parts(record)),
            Record::CheckIn(record) => from_parts(healing_events::check_in(record)),
            Record::TaskQueued(task) => queued(task),
            Record::TaskChanged { task, change, .. } => changed(task, change),
            Record::Slots { schedule, first, last, count, outcome, .. } => {
                slots(schedule, (*first, *last), *count, outcome)
            }
            Record::ServerStarted { version, server, .. } => {
                let on = server.as_ref().map(|name| format!(" as {name}")).unwrap_or_default();
                let text = format!("quorate {version} has started{on}");
                event("server-started", Webhook, text, json!({ "server": server }))
            }
            Record::ServerDrained { server, is_drained } => {
                let what = if *is_drained { "is drained" } else { "may lead again" };
                let details = json!({ "server": server, "drained": is_drained });
                event("server-drained", Log, format!("server {server} {what}"), details)
            }
            Record::LeaderElected { pool, leader, term } => {
                let text = format!("server {} leads pool {pool} (term {term})", leader.server);
                let details = json!({ "pool": pool, "server": leader.server, "term": term });
                event("leader-elected", Webhook, text, details)
            }
            Record::LeaderEnded { pool, server, reason } => leader_ended(pool, server, *reason),
            Record::ClockJumped(jump) => {
                let (from, to) = (date_time(jump.from), date_time(jump.to));
                let text = format!("the clock has jumped from {from} to {to} UTC");
                let details = json!({ "from": timestamp(jump.from), "to": timestamp(jump.to) });
                event("clock-jumped", Log, text, details)
            }
            Record::Restored { copied_at, .. } => {
                let text = format!(
                    "the server was restored from its backup of {} UTC, and is suspended",
                    date_time(*copied_at)
                );
                event("server-restored", Webhook, text, json!({ "copied": timestamp(*copied_at) }))
            }
            Record::RestoreReviewed { .. } => {
                plain("restore-reviewed", Webhook, "the restored server is reviewed, and works")
            }
            Record::RolledBack { lost } => {
                let what = match lost {
                    0 => "job records".into(),
                    _ => format!("records up to number {lost}"),
                };
                let text = format!(
                    "the database was rolled back and has lost {what}; all unfinished tasks are \
                     stopped"
                );
                event("rolled-back", Webhook, text, json!({ "lost": lost }))
            }
            Record::ClusterSaved { .. } => plain("cluster-saved", Log, "the cluster is saved"),
            Record::ClusterRemoved { .. } => {
                plain("cluster-removed", Log, "the cluster is removed")
            }
            Record::RingSeen { nodes, .. } => plain(
                "ring-read",
                Stream,
                &format!("the ring has {}", counted(nodes.len(), "node")),
            ),
            Record::Suspended { suspension: it, .. } => {
                let text = format!("suspended until {} UTC: {}", date_time(it.until), it.reason);
                event("suspended", Webhook, text, json!({ "until": timestamp(it.until) }))
            }
            Record::SuspensionEnded { .. } => {
                plain("suspension-ended", Webhook, "the suspension has ended")
            }
            Record::ScheduleSaved(it) => {
                let (name, line, cron) = (&it.name, it.command_line(), &it.spec.cron);
                let paused = if it.spec.paused { " (paused)" } else { "" };
                let text = format!("schedule {name} is saved{paused}: '{cron}' {line}");
                event("schedule-saved", Log, text, json!({ "schedule": name }))
            }
            Record::Member(record) => from_parts(super::member_events::parts(record)),
            Record::ScheduleRemoved { schedule, .. } => {
                let text = format!("schedule {schedule} is removed");
                event("schedule-removed", Log, text, json!({ "schedule": schedule }))
            }
            Record::Overdue { schedule, is_overdue, .. } => {
                let what = if *is_overdue { "is overdue" } else { "is no longer overdue" };
                let details = json!({ "schedule": schedule, "overdue": is_overdue });
                event("overdue", Webhook, format!("schedule {schedule} {what}"), details)
            }
            Record::HealthChanged { node, health, .. } => {
                let state = health.state.as_str();
                let why = health.problem.as_ref().map(|it| format!(": {it}")).unwrap_or_default();
                let details =
                    json!({ "node": node, "state": state, "expected": health.is_expected });
                event("health", Stream, format!("{node} is {state}{why}"), details)
            }
            Record::Alarm { nodes, .. } => {
                let text = match Vec::from_iter(nodes.iter().map(String::as_str)).join(", ") {
                    list if list.is_empty() => "no node is unhealthy any more".into(),
                    list => format!("unhealthy: {list}"),
                };
                event("alarm", Webhook, text, json!({ "nodes": nodes }))
            }
            Record::RepairAlarm { alarm, .. } => repair_alarm(alarm),
            Record::CheckAlarm { alarm, change, .. } => check_alarm(alarm, *change),
            Record::BackupAlarm { is_overdue, .. } => {
                let text = match is_overdue {
                    true => "the backup is overdue",
                    false => "the backup is no longer overdue",
                };
                event("backup-alarm", Webhook, text.into(), json!({ "overdue": is_overdue }))
            }
            Record::DrillAlarm { is_overdue, .. } => {
                let text = match is_overdue {
                    true => "the restore drill has failed or is overdue",
                    false => "the alarm of the restore drill has ended",
                };
                event("drill-alarm", Webhook, text.into(), json!({ "overdue": is_overdue }))
            }
            Record::DutyChanged { change, .. } => from_parts(super::duty_events::parts(change)),
            Record::BackupUnscheduled { schedule, .. } => {
                let text = format!(
                    "schedule {schedule} was the last that made complete backups; without one, \
                     an old backup raises no alarm"
                );
                event("backup-unscheduled", Webhook, text, json!({ "schedule": schedule }))
            }
            Record::Blind { is_blind, pool } => {
                let of = pool.as_ref().map(|pool| format!(" of pool {pool}")).unwrap_or_default();
                let text = match is_blind {
                    true => format!("most clusters{of} do not answer; check the server's network"),
                    false => format!("most clusters{of} answer again"),
                };
                let pool = pool.as_deref().unwrap_or(DEFAULT_POOL);
                event("blind", Webhook, text, json!({ "blind": is_blind, "pool": pool }))
            }
            Record::TokenCreated(it) => {
                let text = format!("token {} is created as {}", it.name, it.role.as_str());
                let owner = it.owner.person.as_ref().map(|person| format!(" for {person}"));
                plain("token-created", Audit, &(text + &owner.unwrap_or_default()))
            }
            Record::TokenRevoked { token } => {
                plain("token-revoked", Audit, &format!("token {token} is revoked"))
            }
            Record::Person(record) => {
                let (name, text) = super::person_events::describe(record);
                plain(name, Audit, &text)
            }
            Record::LoggedIn(it) => {
                plain("logged-in", Audit, &format!("logged in to the dashboard from {}", it.peer))
            }
            Record::LoggedOut { .. } => plain("logged-out", Audit, "logged out of the dashboard"),
            Record::Archived { until, hash, .. } => {
                let text = format!("the audit log is archived up to {until}:{hash}");
                event("audit-archived", Webhook, text, json!({ "until": until, "hash": hash }))
            }
            Record::RefusedAgain { code, count, since, examples } => {
                let text = format!(
                    "refused {} since {} UTC: {code}, such as {}",
                    counted(*count as usize, "more request"),
                    date_time(*since),
                    examples.join(", ")
                );
                event("refused", Audit, text, json!({ "count": count, "since": timestamp(*since) }))
            }
            Record::BlobStored { digest, bytes } => {
                plain("blob-stored", Audit, &format!("blob {digest} of {bytes} bytes is stored"))
            }
            Record::CqlRequested { keyspace, statements, .. } => {
                let details = json!({ "keyspace": keyspace, "statements": statements });
                event("cql", Audit, format!("cql: {}", one_line(statements)), details)
            }
            Record::StressRequested { remove: true, .. } => {
                plain("stress-remove", Log, "the keyspace of stress is to be dropped")
            }
            Record::StressRequested { rate, duration_ms, .. } => {
                let text =
                    format!("stress at {rate} requests a second, for {}", duration(*duration_ms));
                event("stress", Log, text, json!({ "rate": rate, "duration_ms": duration_ms }))
            }
            Record::StressStopped { .. } => plain("stress-stopped", Log, "the stress is stopped"),
            Record::Refused { method, route, status, code, peer } => {
                let text = format!("refused {method} {route} from {peer}: {status} {code}");
                plain("refused", Audit, &text)
            }
        }
    }

    /// Returns the event's JSON, for the entry that it was made from.
    pub(crate) fn into_json(self, entry: &EntryBody) -> rest::Event {
        rest::Event {
            seq: entry.seq,
            time: Timestamp::new(entry.at),
            event: self.name.into(),
            by: entry.by.clone(),
            cluster: entry.record.cluster().map(String::from),
            text: self.text,
            details: if let Value::Object(details) = self.details { details } else { Map::new() },
        }
    }

    /// Returns the sentence with the cluster and the operator, for a reader without context.
    pub(crate) fn line(&self, entry: &EntryBody) -> String {
        let cluster = entry.record.cluster().map(|name| format!("{name}: ")).unwrap_or_default();
        let by = entry.by.as_ref().map(|name| format!(" (by {name})")).unwrap_or_default();
        format!("{cluster}{}{by}", self.text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A record without the member gives `false`, so a webhook always finds the key.
    #[test]
    fn ended_task_says_whether_nodes_were_skipped() {
        let partial =
            json!({ "result": "done", "error": null, "is_partial": true, "has_findings": true });
        let mut skipped = partial.clone();
        skipped["has_skipped_nodes"] = json!(true);
        for (ended, has_skipped_nodes) in [(partial, false), (skipped, true)] {
            let change = json!({ "task": "t1", "cluster": "prod", "change": { "ended": ended } });
            let record = serde_json::from_value(json!({ "task-changed": change })).unwrap();
            let entry = EntryBody { seq: 1, at: 1, by: None, record };
            let event = json!(Event::new(&entry.record).into_json(&entry));
            assert_eq!(event["event"], "task-ended");
            assert_eq!(event["is_partial"], true);
            assert_eq!(event["text"], "task t1 is done (partial, findings)");
            assert_eq!(event["has_skipped_nodes"], has_skipped_nodes);
        }
    }
}
