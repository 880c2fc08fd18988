//! The JSON of findings, machines and join tokens.
use quorate_fleet::{Cluster, Finding, Fleet, Hold, JoinToken, KeyUse, Machine, Token};
use quorate_spec::HealRule;
use quorate_views::{date_time, timestamp};
use serde_json::{Value, json};

/// Returns the reason not to act as a sentence, with the time of its end.
pub(crate) fn hold_text(Hold { text, until, .. }: &Hold) -> String {
    match until {
        Some(until) => format!("{text} (until {} UTC)", date_time(*until)),
        None => text.clone(),
    }
}

fn hold_json(hold: &Hold) -> Value {
    json!({ "kind": hold.kind, "text": hold_text(hold), "until": hold.until.map(timestamp) })
}

/// Returns the reasons why a finding has no task; none if it has one, or has ended.
pub(crate) fn holds_of(fleet: &Fleet, finding: &Finding, now: u64) -> Vec<Hold> {
    match finding.task.is_none() && finding.end.is_none() {
        true => fleet.holds(finding, now),
        false => Vec::new(),
    }
}

/// Returns the command that repairs a finding, as an operator would type it after `quorate`.
pub(crate) fn repair_line(finding: &Finding) -> Option<String> {
    let line = finding.diagnosis.request.as_ref()?.command_line();
    let (command, flags) = line.split_once(' ').unwrap_or((&line, ""));
    Some(format!("{command} -c {} {flags}", finding.cluster).trim_end().to_owned())
}

pub(crate) fn finding_json(fleet: &Fleet, finding: &Finding, now: u64) -> Value {
    let task = finding.task.as_ref();
    json!({
        "id": finding.id(),
        "cluster": finding.cluster,
        "rule": finding.rule,
        "node": finding.node,
        "state": finding.state(),
        "summary": finding.summary(),
        "evidence": finding.diagnosis.evidence,
        "request": finding.diagnosis.request,
        "line": repair_line(finding),
        "holds": Vec::from_iter(holds_of(fleet, finding, now).iter().map(hold_json)),
        "since": timestamp(finding.since),
        "opened": timestamp(finding.opened_at),
        "diagnosed": timestamp(finding.diagnosed_at),
        "task": task.map(|task| &task.id),
        "accepted_by": task.and_then(|task| task.accepted_by.as_ref()),
        "failed_task": finding.failed_task,
        "end": finding.end.map(|(end, _)| end),
        "ended": finding.end.map(|(_, at)| timestamp(at)),
    })
}

/// Returns the rules in the caller's scope that only propose, because their tasks have failed.
pub(crate) fn demoted_rules<'a>(fleet: &'a Fleet, caller: &Token) -> Vec<(&'a str, HealRule)> {
    let visible = fleet.clusters.values().filter(|cluster| caller.may_see(cluster));
    let rules = visible.flat_map(|it| HealRule::ALL.map(|rule| (it.name.as_str(), rule)));
    rules.filter(|(cluster, rule)| fleet.healing.is_demoted(cluster, *rule)).collect()
}

pub(crate) fn healing_json(fleet: &Fleet, caller: &Token) -> Value {
    let demoted = demoted_rules(fleet, caller).into_iter();
    json!({
        "breaker": fleet.breaker().map(|hold| hold.text),
        "demoted": Vec::from_iter(demoted.map(|it| json!({ "cluster": it.0, "rule": it.1 }))),
    })
}

pub(crate) fn machine_json(fleet: &Fleet, cluster: &Cluster, machine: &Machine) -> Value {
    let (report, known) = (&machine.report, |text: &str| json!((!text.is_empty()).then_some(text)));
    json!({
        "id": machine.id,
        "cluster": machine.cluster,
        "state": fleet.role_of(cluster, machine),
        "answer": machine.answer,
        "address": machine.address,
        "addresses": report.addresses,
        "host_id": machine.host_id,
        "host_keys": report.host_keys,
        "host_keys_used": machine.key_use != KeyUse::Unused,
        "data_center": machine.data_center,
        "rack": machine.rack(),
        "release": known(&report.release),
        "boot_id": known(&report.boot_id),
        "has_data": report.has_data,
        "join_token": machine.join_token,
        "since": timestamp(machine.since),
        "changed": timestamp(machine.changed_at),
    })
}

pub(crate) fn join_token_json(token: &JoinToken) -> Value {
    json!({
        "name": token.name,
        "cluster": token.cluster,
        "data_center": token.data_center,
        "uses": token.max_uses,
        "used": token.uses,
        "created": timestamp(token.created_at),
        "expires": timestamp(token.expires_at),
    })
}
