//! The JSON of findings, machines and join tokens.
use quorate_fleet::{Cluster, Finding, Fleet, Hold, JoinToken, KeyUse, Machine, Token};
use quorate_rest as rest;
use quorate_spec::HealRule;
use quorate_views::{Timestamp, date_time};
use serde_json::json;

/// Returns the reason not to act as a sentence, with the time of its end.
pub(crate) fn hold_text(Hold { text, until, .. }: &Hold) -> String {
    match until {
        Some(until) => format!("{text} (until {} UTC)", date_time(*until)),
        None => text.clone(),
    }
}

fn hold_json(hold: &Hold) -> rest::Hold {
    rest::Hold {
        kind: rest::word(hold.kind),
        text: hold_text(hold),
        until: hold.until.map(Timestamp::new),
    }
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
    let diagnosis = &finding.diagnosis;
    let line = diagnosis.request.as_ref()?.command_line_for(diagnosis.spellings.as_ref());
    let (command, flags) = line.split_once(' ').unwrap_or((&line, ""));
    Some(format!("{command} -c {} {flags}", finding.cluster).trim_end().to_owned())
}

pub(crate) fn finding_json(fleet: &Fleet, finding: &Finding, now: u64) -> rest::Finding {
    let task = finding.task.as_ref();
    rest::Finding {
        id: finding.id(),
        cluster: finding.cluster.clone(),
        rule: rest::word(finding.rule),
        node: finding.node.clone(),
        state: finding.state().into(),
        summary: finding.summary(),
        evidence: finding.diagnosis.evidence.clone(),
        request: json!(finding.diagnosis.request),
        line: repair_line(finding),
        holds: Vec::from_iter(holds_of(fleet, finding, now).iter().map(hold_json)),
        since: Timestamp::new(finding.since),
        opened: Timestamp::new(finding.opened_at),
        diagnosed: Timestamp::new(finding.diagnosed_at),
        task: task.map(|task| task.id.clone()),
        accepted_by: task.and_then(|task| task.accepted_by.clone()),
        failed_task: finding.failed_task.clone(),
        end: finding.end.map(|(end, _)| rest::word(end)),
        ended: finding.end.map(|(_, at)| Timestamp::new(at)),
    }
}

/// Returns the rules in the caller's scope that only propose, because their tasks have failed.
pub(crate) fn demoted_rules<'a>(fleet: &'a Fleet, caller: &Token) -> Vec<(&'a str, HealRule)> {
    let visible = fleet.clusters.values().filter(|cluster| caller.may_see(cluster));
    let rules = visible.flat_map(|it| HealRule::ALL.map(|rule| (it.name.as_str(), rule)));
    rules.filter(|(cluster, rule)| fleet.healing.is_demoted(cluster, *rule)).collect()
}

pub(crate) fn healing_json(fleet: &Fleet, caller: &Token) -> rest::Healing {
    let demoted = demoted_rules(fleet, caller).into_iter();
    rest::Healing {
        breaker: fleet.breaker().map(|hold| hold.text),
        demoted: Vec::from_iter(demoted.map(|(cluster, rule)| rest::DemotedRule {
            cluster: cluster.into(),
            rule: rest::word(rule),
        })),
    }
}

pub(crate) fn machine_json(fleet: &Fleet, cluster: &Cluster, machine: &Machine) -> rest::Machine {
    let (report, known) =
        (&machine.report, |text: &str| (!text.is_empty()).then(|| text.to_owned()));
    rest::Machine {
        id: machine.id.clone(),
        cluster: machine.cluster.clone(),
        state: rest::word(fleet.role_of(cluster, machine)),
        answer: rest::word(machine.answer),
        address: machine.address.clone(),
        addresses: report.addresses.iter().map(ToString::to_string).collect(),
        host_id: machine.host_id.clone(),
        host_keys: report.host_keys.clone(),
        host_keys_used: machine.key_use != KeyUse::Unused,
        data_center: machine.data_center.clone(),
        rack: machine.rack().map(String::from),
        release: known(&report.release),
        boot_id: known(&report.boot_id),
        has_data: report.has_data,
        join_token: machine.join_token.clone(),
        since: Timestamp::new(machine.since),
        changed: Timestamp::new(machine.changed_at),
    }
}

pub(crate) fn join_token_json(token: &JoinToken) -> rest::JoinToken {
    rest::JoinToken {
        name: token.name.clone(),
        cluster: token.cluster.clone(),
        data_center: token.data_center.clone(),
        uses: token.max_uses,
        used: token.uses,
        created: Timestamp::new(token.created_at),
        expires: Timestamp::new(token.expires_at),
        secret: None,
    }
}
