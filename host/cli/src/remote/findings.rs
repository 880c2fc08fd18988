//! `findings`: lists the faults that a server or its checks have found, and decides about one.
use super::{
    api_client::{ApiClient, encoded, with_query},
    listing::{cell, print_as, print_text, time_cell, titled_table},
    received::Received,
    task::task_path,
};
use crate::args::{FindingArg, FindingsArgs, FindingsVerb};
use quorate_engine::EngineError;
use quorate_fleet::FINDING_STATES;
use quorate_rest::{Choice, Cluster, Decision, Finding, Healing, Reset};
use quorate_views::counted;
use serde::de::IgnoredAny;
use serde_json::json;
use std::collections::BTreeMap;

pub(super) fn run(args: FindingsArgs, client: &ApiClient) -> Result<(), EngineError> {
    let path = |it: &FindingArg| format!("/findings/{}", encoded(&it.finding));
    let decide = |it: &FindingArg, decision: Choice, diagnosed: Option<&String>| {
        let body = Decision { decision, diagnosed: diagnosed.cloned() };
        client.post(&format!("{}/decision", path(it)), &body)
    };
    let (format, finding, describe): (_, Received<Finding>, fn(&Finding) -> String) =
        match &args.verb {
            None => return list(&args, client),
            Some(FindingsVerb::Reset { name }) => return reset(name.as_deref(), client),
            Some(FindingsVerb::Dismiss { task }) => return dismiss(task, client),
            Some(FindingsVerb::Show(it)) => (it.format, client.get(&path(it))?, details_text),
            Some(FindingsVerb::Accept { finding: it, diagnosed }) => {
                (it.format, decide(it, Choice::Accept, diagnosed.as_ref())?, accepted_text)
            }
            Some(FindingsVerb::Decline(it)) => {
                (it.format, decide(it, Choice::Decline, None)?, declined_text)
            }
        };
    crate::hint_cluster::remember_name(&finding.cluster);
    print_as(
        format,
        &crate::hint_cluster::with_cluster(&describe(&finding)),
        json!({ "finding": finding }),
    );
    Ok(())
}

fn reset(cluster: Option<&str>, client: &ApiClient) -> Result<(), EngineError> {
    client.post::<IgnoredAny>("/healing/reset", &Reset { cluster: cluster.map(String::from) })?;
    print_text(&match cluster {
        Some(name) => format!("the rules of {name} may act again"),
        None => "the breaker is reset, and the server may act again; see `quorate findings`".into(),
    });
    Ok(())
}

fn dismiss(task: &str, client: &ApiClient) -> Result<(), EngineError> {
    client.call("DELETE", &task_path(task, "/alarm"), &[], None)?;
    print_text("the alarm is dismissed; the check's next finding raises it again");
    Ok(())
}

fn list(args: &FindingsArgs, client: &ApiClient) -> Result<(), EngineError> {
    let mut clusters: Vec<Received<Cluster>> = match &args.cluster {
        // A wrong name must not look like a healthy cluster.
        Some(name) => vec![client.get(&format!("/clusters/{}", encoded(name)))?],
        None => client.list("/clusters")?,
    };
    clusters.retain(|cluster| !cluster.check_alarms.is_empty());
    let states = FINDING_STATES.into_iter().filter(|state| args.all || *state != "ended");
    let query = states.map(|state| ("state", state.to_owned()));
    let path = with_query("/findings", query.chain(args.cluster.clone().map(|it| ("cluster", it))));
    let (findings, mut json) = (client.list(&path)?, client.get::<Healing>("/healing")?.json);
    // The JSON is filtered, so that the output keeps the keys of a newer server.
    if let (Some(name), Some(demoted)) = (&args.cluster, json["demoted"].as_array_mut()) {
        demoted.retain(|rule| rule["cluster"] == **name);
    }
    let mut status = Received::<Healing>::read(json)?;
    status.json["findings"] = json!(findings);
    let alarms = clusters.iter().map(|cluster| (&cluster.name, &cluster.json["check_alarms"]));
    status.json["check_alarms"] = json!(BTreeMap::from_iter(alarms));
    let alarm_lines = Vec::from_iter(clusters.iter().flat_map(|cluster| alarm_lines(cluster)));
    print_as(args.format, &list_text(&findings, &status, &alarm_lines), status.json);
    Ok(())
}

/// Describes the alarms of a cluster's checks.
fn alarm_lines(cluster: &Cluster) -> Vec<String> {
    let mut lines = Vec::new();
    for alarm in &cluster.check_alarms {
        let (name, check, task) = (cell(&cluster.name), cell(&alarm.check), cell(&alarm.task));
        let (count, time) = (counted(alarm.findings, "finding"), time_cell(&alarm.reported));
        lines.push(format!("{name}: `{check}` reported {count} at {time} UTC"));
        lines.extend(alarm.texts.iter().map(|text| format!("  {}", cell(text))));
        lines.push(format!("  for the report, run `quorate logs {task}`"));
        lines.push(format!("  a clean run ends this alarm, or `quorate findings dismiss {task}`"));
    }
    lines
}

/// Returns the state, or for an ended finding the reason of its end.
fn state(finding: &Finding) -> String {
    cell(finding.end.as_ref().unwrap_or(&finding.state))
}

fn list_text(findings: &[Received<Finding>], status: &Healing, alarm_lines: &[String]) -> String {
    let breaker = status.breaker.as_ref().map(|why| format!("self-healing is stopped: {why}"));
    let demoted = status.demoted.iter().map(|it| {
        let (rule, cluster) = (cell(&it.rule), cell(&it.cluster));
        format!("{rule} only proposes in {cluster} until `quorate findings reset -c {cluster}`")
    });
    let mut lines = Vec::from_iter(breaker.into_iter().chain(demoted));
    lines.extend_from_slice(alarm_lines);
    if findings.is_empty() && !alarm_lines.is_empty() {
        return lines.join("\n");
    }
    lines.extend((!lines.is_empty()).then(String::new));
    let Some(first) = findings.first() else {
        lines.push(
            "no findings; `quorate cluster set NAME --heal all=propose` turns rules on".into(),
        );
        return lines.join("\n");
    };
    let row = |finding: &Received<Finding>| {
        let Finding { id, cluster, rule, since, summary, .. } = &**finding;
        [cell(id), cell(cluster), cell(rule), state(finding), time_cell(since), cell(summary)]
    };
    let titles = ["FINDING", "CLUSTER", "RULE", "STATE", "SINCE (UTC)", "FAULT"];
    let table = titled_table(titles, findings.iter().map(row));
    let mut rows = table.lines().map(String::from);
    lines.extend(rows.next());
    for (row, finding) in rows.zip(findings) {
        lines.push(row);
        // A reason is too long for a column.
        let hold = finding.holds.first().map(|it| cell(&it.text));
        let task = finding.task.as_ref().map(|id| format!("  task {id}"));
        lines.extend(hold.map(|why| format!("  not acted on: {why}")).or(task));
    }
    lines.push(format!("\nfor the evidence, run `quorate findings show {}`", cell(&first.id)));
    lines.join("\n")
}

fn details_text(finding: &Finding) -> String {
    let Finding { id, cluster, rule, summary, diagnosed, .. } = finding;
    let [id, cluster, rule, summary, at] = [id, cluster, rule, summary, &diagnosed.0].map(cell);
    let mut lines = vec![
        format!("finding {id} in {cluster}: {summary}"),
        format!("rule {rule}, {}; first seen {} UTC", state(finding), time_cell(&finding.since)),
        format!("\nEvidence of {} UTC:", time_cell(&finding.diagnosed)),
    ];
    lines.extend(finding.evidence.iter().map(|fact| format!("  {}", cell(fact))));
    lines.extend(finding.line.as_ref().map(|line| format!("\nCommand:\n  quorate {line}")));
    let holds = &finding.holds;
    lines.extend((!holds.is_empty()).then(|| "\nWhy the server does not act:".into()));
    lines.extend(holds.iter().map(|hold| format!("  {}", cell(&hold.text))));
    let failed = finding.failed_task.as_ref();
    lines.extend(failed.map(|task| format!("\ntask {task} has failed; see `quorate show {task}`")));
    let is_open = finding.state == "open";
    let steps = [
        finding.task.as_ref().map(|task| format!("its task is {task}; see `quorate show {task}`")),
        (is_open && holds.is_empty())
            .then(|| "the server acts after its next reading of the cluster".into()),
        (finding.line.is_some() && finding.task.is_none() && finding.end.is_none()).then(|| {
            format!("to queue the command, run `quorate findings accept {id} --diagnosed {at}`")
        }),
        is_open.then(|| {
            format!("to keep the server from acting, run `quorate findings decline {id}`")
        }),
    ];
    lines.push(String::new());
    lines.extend(steps.into_iter().flatten());
    lines.join("\n").trim_end().into()
}

fn accepted_text(finding: &Finding) -> String {
    let [task, line] = [cell(&finding.task), cell(&finding.line)];
    format!("task {task} is queued: {line}\nfollow it with `quorate watch {task}`")
}

fn declined_text(finding: &Finding) -> String {
    format!("finding {} is declined, and ends when its fault is gone", cell(&finding.id))
}
